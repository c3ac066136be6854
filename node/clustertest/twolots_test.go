package clustertest

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/verdict"
)

// If the network is partitioned at startup, each side bootstraps its own Raft group. The younger one dissolves after
// the heal, provided that no user has changed its lot. All five nodes must end up as voters in one group, and the
// verdict must pass.
func TestUnusedLotDissolves(t *testing.T) {
	inLabs(t, 20, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		names := []string{"larry", "gary", "harry", "moe", "joe"}
		for _, name := range names {
			// Use --join, because nodes that saw each other in the directory would wait rather than start a second lot.
			l.launch(name, joining(addrs(7001, len(names))...))
		}
		l.cut(names[:2], names[2:])
		l.eventually(20*time.Second, "two lots", func() bool {
			lots := make(map[string]bool)
			for _, n := range l.living() {
				lots[n.Status().Group.Leader] = true
			}
			return len(lots) == 2 && !lots[""]
		})
		time.Sleep(time.Duration(l.rand.IntN(3000)) * time.Millisecond)
		l.heal(names[:2], names[2:])
		l.eventually(60*time.Second, "one lot with five voters", func() bool {
			for _, n := range l.living() {
				if g := n.Status().Group; len(g.Voters) != 5 || !g.IsVoter || g.Leader == "" || n.countAlive() != 5 {
					return false
				}
			}
			return len(l.living()) == 5
		})
		for i, n := range l.living() {
			if _, err := n.TrackEntry(t.Context(), []lot.Plate{"A", "B", "C", "D", "E"}[i], 1); err != nil {
				t.Errorf("%s refuses a vehicle: %v", n.Name(), err)
			}
		}
		r, err := l.living()[0].Verdict(t.Context())
		if err != nil || r.Outcome != verdict.Kept {
			t.Errorf("the verdict is %+v, %v", r, err)
		}
	})
}
