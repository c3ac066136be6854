package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/node"
)

// Serf forgets failed members after an hour. After a longer partition, the sides must still find each other, through
// --join or by redialling.
func TestPartitionOutlastsSerfMemory(t *testing.T) {
	skipUnderRace(t, "an hour of four nodes")
	inLab(t, func(t *testing.T, l *lab) {
		// An hour with the default intervals would take too long to simulate.
		l.configure = func(c *node.Config) { c.Gossip, c.Pull = time.Second, time.Minute }
		first := l.start("node-1", func(c *node.Config) { c.Directory = nil })
		for _, name := range []string{"node-2", "node-3", "node-4"} {
			l.start(name, func(c *node.Config) {
				c.Directory, c.Join = nil, []string{first.Addr()}
			})
		}
		l.settled(5 * time.Second)
		left, right := []string{"node-1", "node-2"}, []string{"node-3", "node-4"}
		l.cut(left, right)
		time.Sleep(65 * time.Minute)
		if n := len(first.Members()); n != 2 {
			t.Fatalf("node-1 still knows of %d members: the cut was too short for this test", n)
		}
		l.heal(left, right)
		t.Logf("together %v after the heal", l.eventually(20*time.Second, "each to see each", func() bool { return l.allListAlive(4) }))
		l.settled(3 * time.Second)
	})
}

// Above cluster.MaxWatchAll members, each node watches only some of its peers for crashes. Nodes that have left must
// not count towards that limit, or a crash could take seconds to detect.
func TestCrashNoticedAfterManyLeaves(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary")
		for i := range 33 {
			name := fmt.Sprintf("guest-%d", i)
			l.start(name)
			l.leave(name)
		}
		l.start("harry")
		l.settled(5 * time.Second)
		l.crash("larry")
		took := l.eventually(5*time.Second, "the crash to be noticed", func() bool { return l.allListAlive(2) })
		if took > 200*time.Millisecond {
			t.Errorf("noticed after %v", took)
		}
	})
}
