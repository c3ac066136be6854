package clustertest

import (
	"testing"
	"time"

	"parking/node"
)

func useLAN(c *node.Config) { c.Profile, c.Gossip = node.LAN, 0 }

// With the LAN profile, changes must still reach every node within a second. An unreachable node must be detected,
// though more slowly than with the laptop profile, and readmitted when it returns.
func TestLANProfile(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = useLAN
		nodes := l.cluster("larry", "gary", "harry", "moe", "curly")
		for i := range 200 {
			if _, err := nodes[i%5].TrackEntry(t.Context(), plate(i), 1); err != nil {
				t.Fatal(err)
			}
		}
		begin := time.Now()
		l.settled(time.Second)
		t.Logf("200 entries were everywhere after %v", time.Since(begin))

		rest := []string{"gary", "harry", "moe", "curly"}
		l.cut([]string{"larry"}, rest)
		begin = time.Now()
		l.eventually(15*time.Second, "four members", func() bool {
			for _, name := range rest {
				if l.get(name).countAlive() != 4 {
					return false
				}
			}
			return true
		})
		if took := time.Since(begin); took < 4900*time.Millisecond { // the manual says 5 to 15 seconds
			t.Errorf("a silent node was listed as failed after only %v", took)
		} else {
			t.Logf("a silent node was listed as failed after %v", took)
		}
		l.heal([]string{"larry"}, rest)
		begin = time.Now()
		l.eventually(30*time.Second, "five members", func() bool { return l.allListAlive(5) })
		l.settled(5 * time.Second)
		t.Logf("it was back after %v", time.Since(begin))

		// A crash must still be detected quickly, and the dead node must not reappear as alive.
		l.crash("curly")
		begin = time.Now()
		took := l.eventually(3*time.Second, "four members", func() bool { return l.allListAlive(4) })
		t.Logf("a death was noticed after %v", took)
		time.Sleep(2 * time.Minute)
		for _, name := range []string{"larry", "gary", "harry", "moe"} {
			for _, e := range l.get(name).received(node.NodeJoined) {
				if e.Node == "curly" && e.At.After(begin) {
					t.Errorf("%s announced that dead curly joined after %v", name, e.At.Sub(begin))
				}
			}
		}
	})
}
