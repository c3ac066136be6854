package news_test

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
)

// A subscription made with Follow(false) is shown to a person, so it must omit routine events, the local user's own
// changes, and changes to the lot from before the node was ready.
func TestFeedForPeople(t *testing.T) {
	larry, gary := lot.Host{Node: "larry", Incarnation: 1}, lot.Host{Node: "gary", Incarnation: 1}
	applied := func(via event.Mechanism, c lot.Change) func(*event.Bus) {
		c.Host = gary
		if via.IsLocal() {
			c.Host = larry
		}
		return func(b *event.Bus) { b.Applied.Emit(event.Applied{Via: via, Changes: []lot.Change{c}}) }
	}
	entry := lot.Change{Kind: lot.Entered, Plate: "A", Gate: 2}
	for _, test := range []struct {
		name string
		emit func(*event.Bus)
		want news.Event // At is ignored; the zero value means no event
	}{
		{"an entry at another node", applied(event.Gossip, entry),
			news.Event{Kind: news.VehicleCame, Node: "gary", Plate: "A", Gate: 2}},
		{"an entry of this node's user", applied(event.Own, entry), news.Event{}},
		{"a gate's answer to this node's user", applied(event.Answer, entry), news.Event{}},
		{"a member without a reason", func(b *event.Bus) {
			b.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Lost, Status: "failed", Alive: 1})
		}, news.Event{Kind: news.NodeFailed, Node: "gary", Reason: "no answer", Count: 1}},
		{"a member while this node joins", func(b *event.Bus) {
			b.Member.Emit(event.MemberChanged{Host: gary, Status: "alive", Alive: 2})
		}, news.Event{}},
		{"a member that joins", func(b *event.Bus) {
			b.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Joined, Alive: 2})
		}, news.Event{Kind: news.NodeJoined, Node: "gary", Count: 2}},
		{"a member that leaves", func(b *event.Bus) {
			b.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Left, Alive: 1})
		}, news.Event{Kind: news.NodeLeft, Node: "gary", Count: 1}},
		{"a member that was killed", func(b *event.Bus) {
			b.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Lost, Reason: "killed", Alive: 1})
		}, news.Event{Kind: news.NodeFailed, Node: "gary", Reason: "killed", Count: 1}},
		{"a gate that starts", func(b *event.Bus) { b.Gate.Emit(event.Gate{Gate: 12, Transition: event.Started}) }, news.Event{}},
		{"a gate that crashes", func(b *event.Bus) {
			b.Gate.Emit(event.Gate{Gate: 12, Transition: event.Crashed, Reason: "a bug"})
		}, news.Event{Kind: news.GateCrashed, Gate: 12, Node: "larry", Here: true, Reason: "a bug"}},
		{"an exit", applied(event.Fanout, lot.Change{Kind: lot.Exited, Plate: "A"}),
			news.Event{Kind: news.VehicleLeft, Node: "gary", Plate: "A"}},
		{"an exit of an unknown plate", applied(event.Gossip, lot.Change{Kind: lot.Exited}), news.Event{}},
		{"a change that was overtaken", applied(event.Gossip, lot.Change{Kind: lot.Entered, Plate: "A", Overtaken: true}), news.Event{}},
		{"a change for another node's user", applied(event.Served, entry),
			news.Event{Kind: news.VehicleCame, Node: "larry", Here: true, Plate: "A", Gate: 2}},
		{"a setting", applied(event.Gossip, lot.Change{Kind: lot.SettingChanged, Setting: lot.Setting{Name: "gates", Value: 12}}),
			news.Event{Kind: news.SettingSet, Node: "gary", Reason: "gates", Count: 12}},
		{"a setting of the first node", applied(event.Gossip, lot.Change{Kind: lot.SettingChanged, Setting: lot.Setting{Name: "gates", Value: 12, Initial: true}}),
			news.Event{}},
		{"a claim", applied(event.Gossip, lot.Change{Kind: lot.Claimed, Gate: 1}), news.Event{}},
		{"a merge that adds vehicles", func(b *event.Bus) { b.Applied.Emit(event.Applied{Via: event.State, IsFullState: true, Added: 3}) },
			news.Event{Kind: news.StateJoined, Count: 3}},
		{"a merge that removes vehicles", func(b *event.Bus) { b.Applied.Emit(event.Applied{Via: event.State, IsFullState: true, Removed: 4}) },
			news.Event{Kind: news.StateJoined, Gone: 4}},
		{"a merge without vehicles", func(b *event.Bus) { b.Applied.Emit(event.Applied{Via: event.State, IsFullState: true}) }, news.Event{}},
		{"a notice", func(b *event.Bus) { b.Notice("%d gates", 12) }, news.Event{Kind: news.Notice, Reason: "12 gates"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			bus := event.NewBus(larry)
			feed := news.NewFeed(bus)
			reader := feed.Follow(false)
			applied(event.Gossip, entry)(bus) // must be dropped, since the node isn't ready
			bus.SetReady()
			test.emit(bus)
			feed.Close()
			events, _ := reader.Next(context.Background())
			var got news.Event
			if len(events) > 0 {
				got = events[0]
				got.At = test.want.At
			}
			if len(events) > 1 || len(events) > 0 && events[0].At.IsZero() || !reflect.DeepEqual(got, test.want) {
				t.Errorf("the feed has %+v, want %+v", events, test.want)
			}
		})
	}
}

// A change that overfills the lot must be followed by a LotOver event. For the local user's own changes, Follow(false)
// hides both. If a remote gate admitted the user's vehicle, though, LotOver must still be delivered.
func TestFullLotIsReportedEachTime(t *testing.T) {
	larry := lot.Host{Node: "larry", Incarnation: 1}
	bus := event.NewBus(larry)
	bus.SetReady()
	feed := news.NewFeed(bus)
	others, all := feed.Follow(false), feed.Follow(true)
	defer all.Stop()
	for over, via := range []event.Mechanism{event.Gossip, event.Answer, event.Own, event.Served} {
		bus.Applied.Emit(event.Applied{Via: via, Changes: []lot.Change{{Kind: lot.Entered, Plate: "A"}}, Over: over + 1})
	}
	feed.Close()
	kinds := func(events []news.Event) (all []news.Kind) {
		for _, e := range events {
			all = append(all, e.Kind, news.Kind(e.Count))
		}
		return all
	}
	events, _ := others.Next(t.Context())
	if got, want := kinds(events), []news.Kind{news.VehicleCame, 0, news.LotOver, 1, news.LotOver, 2, news.VehicleCame, 0, news.LotOver, 4}; !slices.Equal(got, want) {
		t.Errorf("the feed has the kinds and counts %v, want %v", got, want)
	}
	events, _ = all.Next(t.Context())
	if got, want := kinds(events), []news.Kind{
		news.VehicleCame, 0, news.LotOver, 1, news.VehicleCame, 0, news.LotOver, 2, news.VehicleCame, 0, news.LotOver, 3, news.VehicleCame, 0, news.LotOver, 4,
	}; !slices.Equal(got, want) {
		t.Errorf("the follower has the kinds and counts %v, want %v", got, want)
	}
}

// When the local user calls a remote gate, gossip can deliver the resulting change before the gate replies. The feed
// must mark the change as Own while any call for that plate is outstanding.
func TestChangeArrivesBeforeAnswer(t *testing.T) {
	bus := event.NewBus(lot.Host{Node: "larry", Incarnation: 1})
	bus.SetReady()
	feed := news.NewFeed(bus)
	all := feed.Follow(true)
	defer all.Stop()
	arrive := func(want bool) {
		t.Helper()
		bus.Applied.Emit(event.Applied{Via: event.Gossip, Changes: []lot.Change{{Kind: lot.Entered, Plate: "A"}, {Kind: lot.Entered, Plate: "B"}}})
		if events, _ := all.Next(t.Context()); len(events) != 2 || events[0].Own != want || events[1].Own {
			t.Errorf("the events are %+v, want that the first is own: %v", events, want)
		}
	}
	for range 3 {
		arrive(false)
		first, second := feed.AwaitAnswer("A"), feed.AwaitAnswer("A")
		arrive(true)
		first()
		arrive(true)
		second()
		arrive(false)
	}
}
