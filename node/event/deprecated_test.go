package event

import "testing"

// received emits an event and returns it as a listener sees it.
func received[E any](topic *Topic[E], emitted E) (got E) {
	defer topic.Attach(func(e E) { got = e })()
	topic.Emit(emitted)
	return got
}

// Programs written for release 1d11378 read the deprecated fields Lane and Served. Emitters set only Way, so the bus
// must derive both from it.
func TestLaneAndServed(t *testing.T) {
	var bus Bus
	for _, way := range []Way{Gossip, Fanout, Pull, State, Log, Answer} {
		sent, merged := received(&bus.Sent, Sent{Way: way}), received(&bus.Merged, Merged{Way: way})
		applied := received(&bus.Applied, Applied{Way: way})
		if sent.Lane != way || merged.Lane != way || applied.Lane != way || applied.Served {
			t.Errorf("%s: the lanes are %q, %q and %q; Served is %v", way, sent.Lane, merged.Lane, applied.Lane, applied.Served)
		}
	}
	for way, isServed := range map[Way]bool{Own: false, Served: true} {
		if e := received(&bus.Applied, Applied{Way: way}); e.Lane != "" || e.Served != isServed {
			t.Errorf("%s: Lane is %q, and Served is %v", way, e.Lane, e.Served)
		}
	}
	if e := received(&bus.Applied, Applied{Lane: Pull}); e.Lane != Pull {
		t.Errorf("a program has emitted the lane pull, and receives %q", e.Lane)
	}
}

// Emit must not allocate, because every change to the lot goes through it.
func TestEmitDoesNotAllocate(t *testing.T) {
	var bus Bus
	bus.Applied.Attach(func(Applied) {})
	if n := testing.AllocsPerRun(100, func() { bus.Applied.Emit(Applied{Way: Gossip}) }); n > 0 {
		t.Errorf("Emit allocates %v times", n)
	}
}

// Depending on the release it was written for, a program gets a topic from a Bus field or by calling On. Both must give
// the same topic.
func TestOnFindsFields(t *testing.T) {
	if bus := new(Bus); On[Fault](bus) != &bus.Fault || On[Typed](bus) != &bus.Typed {
		t.Error("On has made a second topic")
	}
}
