package event_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"parking/lot"
	"parking/node/event"
)

// Emit must call only its own topic's listeners, in the order they were attached.
func TestEmit(t *testing.T) {
	var bus event.Bus
	var got []int
	bus.Merged.Emit(event.Merged{New: 1}) // no listener yet
	if bus.Merged.HasListeners() {
		t.Error("HasListeners is true before a function is attached")
	}
	bus.Merged.Attach(func(e event.Merged) { got = append(got, e.New) })
	bus.Merged.Emit(event.Merged{New: 2})
	bus.Merged.Attach(func(e event.Merged) { got = append(got, 10*e.New) })
	bus.Merged.Emit(event.Merged{New: 3})
	bus.Announced.Emit(event.Announced{})
	if !bus.Merged.HasListeners() || bus.Announced.HasListeners() {
		t.Errorf("HasListeners: merged %v, announced %v", bus.Merged.HasListeners(), bus.Announced.HasListeners())
	}
	if want := []int{2, 3, 30}; !slices.Equal(got, want) {
		t.Errorf("received %v, want %v", got, want)
	}
}

// No event may be lost when Emit races with Attach.
func TestConcurrentEmit(t *testing.T) {
	var bus event.Bus
	var mu sync.Mutex
	total := 0
	bus.Merged.Attach(func(e event.Merged) {
		mu.Lock()
		defer mu.Unlock()
		total += e.New
	})
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for range 1000 {
				bus.Merged.Emit(event.Merged{New: 1})
			}
		})
		group.Go(func() { bus.Merged.Attach(func(event.Merged) {}) })
	}
	group.Wait()
	if total != 8000 {
		t.Errorf("received %d events, want 8000", total)
	}
}

// Every change must signal Changed, but only those that can affect gate placement may signal LayoutChanged.
func TestChangesWakeWaiters(t *testing.T) {
	bus := event.NewBus(lot.Host{Node: "larry", Incarnation: 1})
	check := func(name string, emit func(), wantLayout bool) {
		for range 2 { // each signal must fire again for a second event
			changed, layout := bus.Changed.Next(), bus.LayoutChanged.Next()
			emit()
			for i, c := range []struct {
				woken <-chan struct{}
				want  bool
			}{{changed, true}, {layout, wantLayout}} {
				isWoken := false
				select {
				case <-c.woken:
					isWoken = true
				default:
				}
				if isWoken != c.want {
					t.Errorf("%s: signal %d: %v, want %v", name, i, isWoken, c.want)
				}
			}
		}
	}
	for kind, wantLayout := range map[lot.ChangeKind]bool{
		lot.Entered: false, lot.Exited: false, lot.Counted: false, lot.SettingChanged: true, lot.Claimed: true,
	} {
		changes := []lot.Change{{Kind: lot.Counted}, {Kind: kind}}
		check(fmt.Sprint("change ", kind), func() { bus.Applied.Emit(event.Applied{Changes: changes}) }, wantLayout)
	}
	check("state", func() { bus.Applied.Emit(event.Applied{IsFullState: true}) }, true)
	check("member", func() { bus.Member.Emit(event.MemberChanged{}) }, true)
}
