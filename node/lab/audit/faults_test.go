package audit

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// historyOf returns the history that an Auditor records for the events published by emit.
func historyOf(t *testing.T, emit func(*event.Bus)) history.History {
	self := lot.Host{Node: "larry", Incarnation: 1}
	bus := event.NewBus(self)
	a := &Auditor{Archive: new(history.Memory), Self: self, Kind: "crdt", Log: slog.New(slog.DiscardHandler)}
	a.OpenHistory(bus)
	defer a.Close()
	emit(bus)
	h, ok := history.Read(a.History.Segments())
	if !ok {
		t.Fatal("the history can't be read")
	}
	return h
}

func TestPartlyHealedFaultGetsNoShape(t *testing.T) {
	links := map[fault.Link]fault.Effect{{From: "larry", To: "gary"}: {Cut: true}}
	for isHealed, want := range map[bool]int{false: 1, true: 0} {
		h := historyOf(t, func(bus *event.Bus) {
			event.On[fault.Fault](bus).Emit(fault.Fault{ID: 7, Links: links, Healed: isHealed})
		})

		if got := len(shape.NewIndex([]history.History{h})); got != want {
			t.Errorf("recording a fault with Healed = %t: got %d shapes, want %d", isHealed, got, want)
		}
	}
}

func TestConcurrentHealsKeepTheirTargets(t *testing.T) {
	const targetsPerHeal = 40_000 // large enough that the concurrent heals overlap
	want := []string{"a", "b", "c", "d"}
	h := historyOf(t, func(bus *event.Bus) {
		var heals sync.WaitGroup
		for _, name := range want {
			targets := slices.Repeat([]string{name}, targetsPerHeal)
			typed := news.FaultTyped{Command: "heal " + strings.Join(targets, " "), Targets: targets}
			heals.Go(func() { event.On[news.FaultTyped](bus).Emit(typed) })
		}
		heals.Wait()
	})

	var reader shape.HealReader
	var got []string
	for _, r := range h.Records.All() {
		if heal, ok := reader.Next(r); ok {
			got = append(got, slices.Compact(heal.Targets)...)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("recording concurrent heals: got the targets %q, want %q", got, want)
	}
}
