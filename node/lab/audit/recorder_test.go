package audit

import (
	"log/slog"
	"reflect"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/history"
)

// The history must record exactly the events that a verdict needs, with their details.
func TestEventsAreRecorded(t *testing.T) {
	larry, gary := lot.Host{Node: "larry", Incarnation: 1}, lot.Host{Node: "gary", Incarnation: 2}
	start := time.Unix(1_800_000_000, 0)
	bus := event.NewBus(larry)
	a := &Auditor{Archive: history.NewDir(t.TempDir(), "test"), Self: larry, Kind: "crdt", Log: slog.New(slog.DiscardHandler)}
	a.OpenHistory(bus)
	var want []history.Record
	record := func(r history.Record) {
		r.Last = max(r.First, r.Last) // a single sequence number is stored as a range
		want = append(want, r)
	}
	apply := func(c lot.Change) { bus.Applied.Emit(event.Applied{Changes: []lot.Change{c}}) }
	for first := uint64(1); first < 20; first += 10 { // emit the events twice, with different sequence numbers
		bus.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Lost, Status: "failed", Reason: "killed"})
		record(history.Record{Kind: history.Member, Host: gary, Text: "failed (killed)"})
		bus.Member.Emit(event.MemberChanged{Host: gary, Transition: event.Joined, Status: "alive"})
		record(history.Record{Kind: history.Member, Host: gary, Text: "alive"})
		bus.Gate.Emit(event.Gate{Gate: 12, Transition: event.Started})
		record(history.Record{Kind: history.GateStarted, Gate: 12})
		bus.Gate.Emit(event.Gate{Gate: 12, Transition: event.Crashed})
		bus.Gate.Emit(event.Gate{Gate: 12, Transition: event.Stopped})
		record(history.Record{Kind: history.GateStopped, Gate: 12})
		event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: news.Injected, ID: first, What: "isolate gary", Hinders: true})
		record(history.Record{Kind: history.FaultBegan, First: first, Text: "isolate gary"})
		event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: news.Healed, ID: first, What: "isolate gary", Part: "1 link"})
		event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: news.Healed, ID: first, What: "isolate gary"})
		record(history.Record{Kind: history.FaultEnded, First: first, Text: "isolate gary"})
		event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: news.Injected, ID: first + 1, What: "clock gary"})
		apply(lot.Change{ChangeID: lot.ChangeID{Host: larry, Seq: first}, Kind: lot.Entered, Stamp: 100 + first, Plate: "A", Gate: 12})
		record(history.Record{Kind: history.Entered, First: first, Stamp: 100 + first, Plate: "A", Gate: 12})
		apply(lot.Change{ChangeID: lot.ChangeID{Host: larry, Seq: first + 1}, Kind: lot.Exited, Stamp: 101 + first, Plate: "A", Gate: 11})
		record(history.Record{Kind: history.Exited, First: first + 1, Stamp: 101 + first, Plate: "A", Gate: 11})
		apply(lot.Change{ChangeID: lot.ChangeID{Host: larry, Seq: first + 2}, Kind: lot.SettingChanged, Stamp: 102 + first, Setting: lot.Setting{Name: "gates", Value: 12, Initial: true}})
		record(history.Record{Kind: history.Set, First: first + 2, Stamp: 102 + first, Setting: lot.Setting{Name: "gates", Value: 12, Initial: true}})
		bus.Command.Emit(event.Command{
			Name: "gate enter", Plate: "A", Gate: 12, Start: start, StartStamp: 100 + first, Stamp: 110 + first, Code: lot.Unknown, Host: gary, First: 3, Last: 4, Acks: 2,
		})
		record(history.Record{
			Kind: history.Answered, Received: start, ReceivedStamp: 100 + first, Stamp: 110 + first,
			Text: "gate enter", Plate: "A", Gate: 12, Code: lot.Unknown, Host: gary, First: 3, Last: 4, Need: 2,
		})
		for _, code := range []lot.Code{lot.Present, lot.Absent, lot.Full, lot.Unreachable} {
			bus.Refusal.Emit(event.Refusal{Command: "track_entry", Plate: "A", Gate: 12, Code: code, Spaces: lot.Spaces{Taken: 5, Total: 6}})
			if code != lot.Unreachable {
				record(history.Record{Kind: history.Refused, Text: "track_entry", Plate: "A", Gate: 12, Code: code, Count: 5, Need: 6})
			}
		}
		seen := func(yield func(lot.Host, spans.Span) bool) {
			_ = yield(gary, spans.Span{First: first, Last: first + 5}) && yield(lot.Host{Node: "moe"}, spans.Span{First: first, Last: first + 6})
		}
		bus.Applied.Emit(event.Applied{IsFullState: true, Seen: seen})
		record(history.Record{Kind: history.Saw, Host: gary, First: first, Last: first + 5})
		record(history.Record{Kind: history.Saw, Host: lot.Host{Node: "moe"}, First: first, Last: first + 6})
		apply(lot.Change{ChangeID: lot.ChangeID{Host: gary, Seq: first + 8}, Kind: lot.Entered})
		record(history.Record{Kind: history.Saw, Host: gary, First: first + 8, Last: first + 8})
	}
	bus.End.Emit(event.End{})
	record(history.Record{Kind: history.Ended, Text: "left"})
	bus.End.Emit(event.End{KilledBy: "gary"})
	record(history.Record{Kind: history.Ended, Text: "killed by gary"})
	h, ok := history.Read(a.History.Segments())
	if !ok {
		t.Fatal("the history cannot be read")
	}
	i := 0
	for _, r := range h.Records.All() {
		got := *r
		got.Real = time.Time{}
		if i < len(want) {
			if want[i].Received.Equal(got.Received) {
				got.Received = want[i].Received
			}
			if !reflect.DeepEqual(got, want[i]) {
				t.Errorf("record %d is\n%+v, want\n%+v", i, got, want[i])
			}
		}
		i++
	}
	if i != len(want) {
		t.Errorf("%d records, want %d", i, len(want))
	}
	a.Close()
}
