package clustertest

import (
	"testing"
	"time"

	"parking/node"
)

// Spread returns the route of a change to each node: with gossip it leads over other nodes, and with direct pushes it
// does not.
func TestSpread(t *testing.T) {
	for _, push := range []node.Push{node.Gossip, node.Fanout} {
		t.Run(string(push), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.configure = func(c *node.Config) { c.Push, c.Pull = push, time.Hour }
				nodes := l.cluster("larry", "gary", "harry", "moe", "joe", "ann", "bob")
				time.Sleep(5 * time.Second)
				nodes[0].track(t, false, "ABC")
				time.Sleep(5 * time.Second)
				latest, all, err := nodes[3].Spread(t.Context(), "ABC")
				if err != nil || latest.Dot.Replica.Node() != "larry" || len(all) != 7 {
					t.Fatalf("%+v, %+v, %v", latest, all, err)
				}
				hops, longest, messages := make(map[string]int), 0, 0
				for _, a := range all {
					hops[a.Node] = a.Hops
					longest, messages = max(longest, a.Hops), messages+a.Copies
				}
				for _, a := range all {
					if a.Node != "larry" && (a.From == "" || a.Hops != hops[a.From]+1) {
						t.Errorf("%s has the change from %q after %d hops, and %q after %d", a.Node, a.From, a.Hops, a.From, hops[a.From])
					}
				}
				// Each node sends an event four times. So with gossip, larry itself reaches at most four of the six others.
				if push == node.Gossip && (longest < 2 || messages != 4*7) || push == node.Fanout && (longest != 1 || messages != 6) {
					t.Errorf("%d hops, %d messages: %+v", longest, messages, all)
				}
			})
		})
	}
}
