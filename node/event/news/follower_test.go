package news

import (
	"testing"

	"parking/lot"
	"parking/node/event"
)

// A Follower must queue a burst of events up to its capacity, and count the rest as missed. With Follow(false), it must
// skip the local user's changes.
func TestFollowerOfABurst(t *testing.T) {
	bus := event.NewBus(lot.Host{Node: "larry", Incarnation: 1})
	bus.SetReady()
	feed := NewFeed(bus)
	all, others := feed.Follow(true), feed.Follow(false)
	defer all.Stop()
	defer others.Stop()
	for i := range maxForPrograms + 7 {
		bus.Applied.Emit(event.Applied{Via: event.Own, Changes: []lot.Change{{Kind: lot.Entered, Plate: "A", Stamp: uint64(i)}}})
	}
	bus.Applied.Emit(event.Applied{Via: event.Gossip, Changes: []lot.Change{{Kind: lot.Exited, Plate: "B"}}})
	if events, missed := all.Next(t.Context()); len(events) != maxForPrograms || missed != 8 {
		t.Errorf("the follower of all events got %d and missed %d, want %d and 8", len(events), missed, maxForPrograms)
	}
	if events, _ := others.Next(t.Context()); len(events) != 1 || events[0].Plate != "B" {
		t.Errorf("the follower for prompts got %+v", events)
	}
	feed.Close()
	if events, missed := all.Next(t.Context()); events != nil || missed != 0 {
		t.Errorf("after the end, the follower got %+v and missed %d", events, missed)
	}
}

// When its queue overflows, a Follower must keep the earliest events. The slice that Next returns must stay intact
// until the next call, even as new events arrive.
func TestFollowerReusesItsQueue(t *testing.T) {
	feed := NewFeed(event.NewBus(lot.Host{Node: "larry", Incarnation: 1}))
	people := feed.Follow(false)
	defer people.Stop()
	for round := range 4 {
		for i := range maxForPeople + round {
			feed.Publish(Event{Kind: StateJoined, Count: i, Gone: round})
		}
		events, missed := people.Next(t.Context())
		feed.Publish(Event{Kind: StateJoined})
		if len(events) != maxForPeople || missed != round {
			t.Fatalf("round %d: got %d events and missed %d", round, len(events), missed)
		}
		for i, e := range events {
			if e.Count != i || e.Gone != round {
				t.Fatalf("round %d: event %d is %+v", round, i, e)
			}
		}
		if events, _ := people.Next(t.Context()); len(events) != 1 {
			t.Fatalf("round %d: got %d events after the burst", round, len(events))
		}
	}
}
