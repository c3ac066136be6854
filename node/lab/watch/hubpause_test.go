package watch

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/event/news"
)

// When the hub's own process resumes, its ticker may fire before it has read what the other nodes sent meanwhile.
func TestHubKeepsTimesAcrossOwnPause(t *testing.T) {
	paused := time.Unix(1_800_000_000, 0)
	resumed := paused.Add(5 * time.Second)
	gary := lot.Host{Node: "gary", Incarnation: 1}
	h := new(Hub)
	h.reset(paused.Add(-time.Minute))
	h.awaitSnapshot(gary)
	h.releaseEvents(paused.Add(-time.Second)) // opens the log
	tick := func(from time.Time, count int) {
		for i := range count {
			h.releaseEvents(from.Add(time.Duration(i) * releaseInterval))
		}
	}
	tick(paused.Add(-time.Second), int(time.Second/releaseInterval))

	tick(resumed, 2)
	h.addEvents(gary, []*Event{{Kind: KindGate, Node: "gary", At: millis(paused)}}, resumed.Add(releaseInterval))
	tick(resumed.Add(2*releaseInterval), 10)

	if len(h.merger.log) != 1 {
		t.Fatalf("after the pause, the log has %d events, want 1", len(h.merger.log))
	}
	var got Event
	if err := json.Unmarshal(h.merger.log[0].JSON, &got); err != nil {
		t.Fatal(err)
	}
	if got.At != millis(paused) {
		t.Errorf("an event from the start of the pause was moved by %.0f ms, want 0", got.At-millis(paused))
	}
}

// A hub that is running knows that its own node has resumed, even if nobody reports it. That says nothing about other nodes.
func TestHubEndsOwnPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pauser := newTestNode("larry")
		larry, _ := pauser.source()
		gary, _ := newTestNode("gary").source()
		moe, _ := newTestNode("moe").source()
		h := newTestHub(t, larry, gary, moe)
		h.next()

		pauser.emit(news.FaultChanged{Transition: news.Injected, ID: 1, Pauses: "gary"})
		pauser.emit(news.FaultChanged{Transition: news.Injected, ID: 2, Pauses: "moe"})

		if got, want := lives(h.next()), []string{"gary paused", "moe paused", "moe resumed"}; !slices.Equal(got, want) {
			t.Errorf("pausing gary and moe, which has the hub: got %q, want %q", got, want)
		}
	})
}
