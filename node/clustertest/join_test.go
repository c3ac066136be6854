package clustertest

import (
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/nodetest/machine"
)

func withoutDirectory(c *node.Config) { c.Directory = nil }

func joining(addrs ...string) func(*node.Config) {
	return func(c *node.Config) { c.Directory, c.Join = nil, addrs }
}

// A member must refuse a joiner whose name is taken, even if the name's owner isn't listed in the runtime directory.
func TestNameTakenByUnlistedNode(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		larry := l.start("larry", withoutDirectory)
		gary := l.start("gary", func(c *node.Config) { c.Join = []string{larry.Addr()} })
		l.settled(3 * time.Second)
		epochs := l.gateEpochs()
		gary.clearEvents()
		const want = "a node called larry already"
		if err := l.awaitRefusal(l.launch("larry")); !strings.Contains(err.Error(), want) {
			t.Errorf("starting a second larry: got %v, want an error containing %q", err, want)
		}
		time.Sleep(10 * time.Second)
		l.wantUndisturbed(epochs, gary)
	})
}

// Two clusters that each contain a larry must not merge when a third node finds both.
func TestClustersWithCommonName(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		larry := l.start("larry", withoutDirectory)
		second := l.start("larry") // gary will find this larry through the runtime directory
		gary := l.start("gary", func(c *node.Config) { c.Join = []string{larry.Addr()} })
		if events := gary.received(node.Notice); len(events) != 1 || !strings.Contains(events[0].Reason, "is called larry, as is the one at") {
			t.Errorf("gary announced the second larry: %+v", events)
		}
		epochs := larry.gateEpochs()
		time.Sleep(time.Minute)
		if events := gary.received(node.Notice); len(events) != 1 {
			t.Errorf("gary still reports the second larry: %+v", events)
		}
		if now := larry.gateEpochs(); now != epochs {
			t.Errorf("gates moved: epochs %s, then %s", epochs, now)
		}
		if events := gary.received(node.NodeJoined, node.NodeFailed, node.GatesRun, node.GatesSplit); len(events) > 0 {
			t.Errorf("gary announced %+v", events)
		}
		if len(second.Members()) != 1 || len(second.RunsHere()) != 4 {
			t.Errorf("the second larry lists %v and runs %v", second.Members(), second.RunsHere())
		}
	})
}

// If two nodes with the same name join through different members simultaneously, exactly one must stay and the other
// must exit.
func TestTwoNodesJoinWithOneName(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		c := l.cluster("larry", "gary", "harry")
		a := l.launch("bob", joining(c[1].Addr()))
		b := l.launch("bob", joining(c[2].Addr()))
		time.Sleep(20 * time.Second)
		in := 0
		for _, n := range []*testNode{a, b} {
			select {
			case err := <-n.Result:
				n.Result <- err
				if err == nil || !strings.Contains(err.Error(), "called bob already") {
					t.Errorf("bob ended: %v", err)
				}
				l.markDead(n)
			default:
				in++
			}
		}
		if in != 1 {
			t.Errorf("%d nodes called bob go on, want 1", in)
		}
		l.settled(3 * time.Second)
	})
}

// If a joiner's seed is itself still searching for a cluster, both must end up in the existing one. Neither may
// bootstrap its own, which could move gates or overwrite settings.
func TestJoinStartingNode(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		larry := l.start("larry", withoutDirectory, func(c *node.Config) { c.Spaces.Value = 77 })
		if l.rand.IntN(2) == 0 {
			l.start("gary", joining(larry.Addr()))
		}
		time.Sleep(time.Minute)
		epochs := l.gateEpochs()
		silent, err := l.Net.Host("10.0.0.9", 9000) // accepts connections but never responds
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Shutdown()
		carl := l.launch("carl", joining(silent.Addr(), larry.Addr()))
		zed := l.launch("zed", joining(carl.Host.Addr()), func(c *node.Config) {
			if slow := l.rand.IntN(2) == 0; slow {
				c.Now = func() time.Time { return time.Now().Add(-time.Hour) }
			}
		})
		l.await(carl)
		l.await(zed)
		l.settled(8 * time.Second)
		time.Sleep(5 * time.Second)
		l.settled(0)
		if now := l.gateEpochs(); now != epochs {
			t.Errorf("the newcomers moved gates: epochs %s, then %s", epochs, now)
		}
		if n := larry.Spaces().Total; n != 77 {
			t.Errorf("the newcomers changed the spaces to %d", n)
		}
	})
}

// If one seed is reachable but a second refuses the joiner, the joiner must exit without ever appearing in the first
// seed's cluster. With MustJoin, the same applies if the second is unreachable.
func TestRefusedBySecondSeed(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		c := l.cluster("larry", "gary")
		other := l.start("loner", withoutDirectory, func(c *node.Config) { c.Keys = machine.KeysOf("x") })
		other.dead = true
		epochs := l.gateEpochs()
		c[1].clearEvents()
		err := l.awaitRefusal(l.launch("bob", joining(c[0].Addr(), other.Addr())))
		if want := "another cookie"; !strings.Contains(err.Error(), want) {
			t.Errorf("starting bob with a second seed that has a different cookie: got %v, want an error containing %q", err, want)
		}
		err = l.awaitRefusal(l.launch("bob", joining(c[0].Addr(), "10.0.0.1:9999"), func(c *node.Config) { c.MustJoin = true }))
		if want := "cannot reach"; !strings.Contains(err.Error(), want) {
			t.Errorf("starting bob with MustJoin and an unreachable second seed: got %v, want an error containing %q", err, want)
		}
		l.wantUndisturbed(epochs, c[1])
	})
}

// wantUndisturbed fails the test if witness has announced a change of members or gate owners, or if a gate has moved
// since the caller recorded gateEpochs.
func (l *lab) wantUndisturbed(epochs string, witness *testNode) {
	l.t.Helper()
	time.Sleep(3 * time.Second)
	l.settled(0)
	if now := l.gateEpochs(); now != epochs {
		l.t.Errorf("gates moved: epochs %s, then %s", epochs, now)
	}
	if events := witness.received(node.NodeJoined, node.NodeLeft, node.NodeFailed, node.GatesRun); len(events) > 0 {
		l.t.Errorf("%s announced %+v", witness.Name(), events)
	}
}
