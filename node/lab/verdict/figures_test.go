package verdict

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

func TestFigures(t *testing.T) {
	simulate(t, func(t *testing.T, w *cluster) {
		l, g, h := w.startThree(1)
		answer := func(n *node, took time.Duration, c *mutation, code lot.Code) {
			begin := time.Now()
			time.Sleep(took)
			n.answerSince(begin, c, code)
		}
		answer(l, 10*time.Millisecond, l.spread("A", g, h), "")
		answer(g, 20*time.Millisecond, g.spread("B", l, h), "") // overfills the one-space lot
		answer(h, 30*time.Millisecond, nil, lot.Full)
		answer(h, 2*time.Second, nil, lot.Unknown)
		g.startGates(1)
		time.Sleep(5 * time.Second)
		l.stopGates(1)
		g.stopGates(1)
		time.Sleep(3 * time.Second)
		h.startGates(1)
		want := Figures{
			Accepted: 2, Refused: 1, Unknown: 1, Over: 1, TwoOwners: 5 * time.Second, NoOwner: 3 * time.Second,
			P50: 30 * time.Millisecond, P99: 2 * time.Second,
		}
		if got := Judge(w.evidence()).Figures; got != want {
			t.Errorf("the figures are %+v, want %+v", got, want)
		}
	})
}

func TestLostFigure(t *testing.T) {
	for name, c := range map[string]struct {
		play func(larry, gary, harry *node)
		want int
	}{
		"another node has it": {func(l, g, _ *node) {
			l.acknowledge(l.spread("A", g), 0)
			l.crash()
		}, 0},
		"its only node died": {func(l, _, _ *node) {
			l.acknowledge(l.enter("A"), 0)
			l.acknowledge(l.enter("B"), 0)
			l.enter("UNCONFIRMED")
			l.crash()
		}, 2},
		"an unreachable node may have it": {func(l, g, _ *node) {
			l.acknowledge(l.enter("A"), 0)
			l.crash()
			g.unreached = true
		}, 0},
		"another dead node's disk has it": {func(l, g, _ *node) {
			g.note(g, history.CreatedData)
			l.acknowledge(l.spread("A", g), 0)
			l.crash()
			g.crash()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				c.play(w.startThree(5))

				if got := Judge(w.evidence()).Figures.Lost; got != c.want {
					t.Errorf("Judge counts %d lost changes, want %d", got, c.want)
				}
			})
		})
	}
}

// An exit that was lost never made room, and that stays true after the entry has been lost too.
func TestPeakOutlastsTheLastNode(t *testing.T) {
	simulate(t, func(t *testing.T, w *cluster) {
		larry, gary, harry := w.startThree(1)
		larry.spread("A", gary, harry)
		for _, step := range []func(){
			func() { harry.exit("A") },
			func() { harry.crash() },
			func() { larry.spread("B", gary) },
			func() { larry.crash() },
			func() { gary.crash() },
		} {
			time.Sleep(time.Second)
			step()
		}

		got := Measure([]Evidence{w.evidence()}, time.Time{}, time.Now()).Over

		if got != 1 {
			t.Errorf("after all nodes of an overfull lot have died: got %d vehicles over capacity, want 1", got)
		}
	})
}

func TestRaftChangeBehindAFaultIsNotLost(t *testing.T) {
	simulate(t, func(t *testing.T, w *cluster) {
		w.e.Ledger = "raft"
		larry, gary, _ := w.startThree(5)
		gary.injectFault(1, "link gary<>harry cut")
		larry.acknowledge(larry.enter("A"), 0)
		larry.crash()

		r := w.check(map[string]Level{"lost": Inconclusive})

		if r.Figures.Lost != 0 {
			t.Errorf("the leader died while its followers were cut apart: got %d lost changes, want 0", r.Figures.Lost)
		}
	})
}

func TestLinesClaimOnlyWhatHappened(t *testing.T) {
	checkLines(t, []lineCase{
		{"the lot grows after it was full", "crdt", func(_ *cluster, l, g, h *node) {
			l.spread("A", g, h)
			l.spread("B", g, h)
			time.Sleep(time.Second)
			grown := l.set("spaces", 100, false)
			g.receive(grown)
			h.receive(grown)
		}, Kept, map[string]string{"capacity": "kept: at most 2 of 2 spaces taken"}},
		{"a gate runs twice during a stall", "crdt", func(_ *cluster, l, g, _ *node) {
			l.injectFault(1, "larry"+history.Stalled)
			g.startGates(1)
			time.Sleep(3 * time.Second)
			g.stopGates(1)
			l.heal(1)
		}, Kept, map[string]string{"gates": "split: gate 1 ran on two nodes for 3 s, while larry stood still"}},
	})
}

func TestReportSaysWhenTheLotBegan(t *testing.T) {
	simulate(t, func(t *testing.T, w *cluster) {
		began := time.Now()
		larry, _, _ := w.startThree(2)
		time.Sleep(time.Minute)
		larry.crash()
		w.start("mary")

		if r := Judge(w.evidence()); !r.Began.Equal(began) || r.MayBeOlder {
			t.Errorf("with all histories: Began = %v, MayBeOlder = %v; want %v, false", r.Began, r.MayBeOlder, began)
		}
		larry.hidden = true
		if !Judge(w.evidence()).MayBeOlder {
			t.Error("without the founder's history: MayBeOlder = false, want true")
		}
	})
}

func TestTotalOfOverlappingAnomalies(t *testing.T) {
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	between := func(from, to int) episode { return episode{period: period{from: at(from), to: at(to)}} }
	if got, _ := summarize([]episode{between(1, 4), between(2, 3), between(3, 6), between(9, 10)}); got != 6*time.Second {
		t.Errorf("the anomalies last %v, want 6s", got)
	}
}
