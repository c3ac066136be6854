package clustertest

import (
	"testing"
	"time"

	"parking/node"
)

// useLAN gives the nodes the settings for a local network.
func useLAN(c *node.Config) { c.Profile, c.Gossip = node.LAN, 0 }

// With the settings for a local network, changes still reach all nodes within a second. The nodes
// notice a silent node, though later than on one host, and accept it again when it answers.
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
		if took := time.Since(begin); took < 4900*time.Millisecond { // the documentation says 5 to 15 seconds
			t.Errorf("a silent node was listed as failed after only %v", took)
		} else {
			t.Logf("a silent node was listed as failed after %v", took)
		}
		l.heal([]string{"larry"}, rest)
		begin = time.Now()
		l.eventually(30*time.Second, "five members", func() bool { return l.allListAlive(5) })
		l.settled(5 * time.Second)
		t.Logf("it was back after %v", time.Since(begin))

		// The other nodes notice a crash at once, and do not list the crashed node as alive again.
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
