package verdict

import (
	"testing"
	"time"

	"parking/lot"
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

func TestTotalOfOverlappingAnomalies(t *testing.T) {
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	between := func(from, to int) episode { return episode{period: period{from: at(from), to: at(to)}} }
	if got, _ := summarize([]episode{between(1, 4), between(2, 3), between(3, 6), between(9, 10)}); got != 6*time.Second {
		t.Errorf("the anomalies last %v, want 6s", got)
	}
}
