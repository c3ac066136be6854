package join

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/lifecycle"
	"parking/node/member"
)

// mark sets a node's status in the member list of every other node that knows it.
func (l *lab) mark(who *node, status member.Status) {
	l.set(func() {
		for _, n := range l.nodes {
			if m, ok := n.members[who.Self.Node]; ok && n != who {
				m.Status = status
				n.list(m)
			}
		}
	})
	l.sleep(time.Millisecond)
}

// A live member that is wrongly listed as failed must soon count as alive again, however often that happens. If it is
// wrongly listed as leaving, RefuteLeave must be called after leaveTimeout.
func TestLiveMembersReturn(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := gary.join(); err != nil {
			t.Fatal(err)
		}
		l.sleep(5 * time.Second)
		for range 2 {
			larry.takeLog()
			l.mark(gary, member.Failed)
			l.sleep(2 * reconnectInterval)
			l.want("gary had failed, larry sees", larry.sees(), "gary.2 alive, larry.1 alive")
			l.want("larry joins gary", larry.takeLog(), "join 127.0.0.2:7000")

			l.mark(gary, member.Leaving)
			l.sleep(leaveTimeout - reconnectInterval)
			l.want("gary has just begun to leave", larry.takeLog(), "")
			l.sleep(3 * reconnectInterval)
			if log := larry.takeLog(); !strings.HasPrefix(log, "stays gary") {
				t.Errorf("gary answers long after it began to leave, and larry did this: %q", log)
			}
			l.mark(gary, member.Alive)

			larry.View.MarkFailed(gary.Self, "connection refused")
			synctest.Wait()
			l.want("larry has marked gary, and sees", larry.sees(), "gary.2 failed, larry.1 alive")
			l.sleep(2 * reconnectInterval)
			l.want("gary answers, and larry sees", larry.sees(), "gary.2 alive, larry.1 alive")
			l.want("larry need not join gary", larry.takeLog(), "")
		}
	})
}

// In a large cluster, a node must wait one extra round before redialling a failed member, so that the member can refute
// the failure by gossip. Calling Reconnect, as "heal" does, must skip that wait.
func TestReconnectWaitsForRefutation(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		var last *node
		for i := range uint64(cluster.MaxWatchAll) {
			last = l.start(fmt.Sprint("node", i), 2+i, func(c *Config) { c.Join = []string{addr(1)} })
			if err := last.join(); err != nil {
				t.Fatal(err)
			}
		}
		l.sleep(5 * time.Second)
		// fail marks the last node as failed, but only in larry's member list, so that no other node reconnects first.
		fail := func() {
			larry.takeLog()
			l.set(func() {
				m := larry.members[last.Self.Node]
				m.Status = member.Failed
				larry.list(m)
			})
			synctest.Wait()
		}
		larry.Reconnect() // start a reconnect round now, so that the next ones come at known times
		synctest.Wait()
		fail()
		l.sleep(reconnectInterval * 3 / 2)
		l.want("after one round", larry.takeLog(), "")
		l.sleep(reconnectInterval)
		l.want("after two rounds", larry.takeLog(), "join "+last.host.Addr())

		l.sleep(reconnectInterval)
		fail()
		larry.Reconnect()
		l.sleep(reconnectInterval / 2)
		l.want("after a heal", larry.takeLog(), "join "+last.host.Addr())
	})
}

// A node that couldn't pull a member's state must say so and keep retrying. Meanwhile it must put off claiming gates,
// but for no longer than maxClaimDelay.
func TestMissingStates(t *testing.T) {
	inLab(t, func(l *lab) {
		l.bootstrap("larry", 1)
		moe := l.start("moe", 3, func(c *Config) { c.Join = []string{addr(1)} })
		if err := moe.join(); err != nil {
			t.Fatal(err)
		}
		for id, c := range []struct {
			what         string
			harm, repair func(*node)
		}{
			{"moe sends no state for a while", func(n *node) { n.pullErrs["moe"] = errPull }, func(n *node) { n.pullErrs["moe"] = nil }},
			{"other nodes have sent the missing changes", func(n *node) { n.pullErrs["moe"], moe.digest = errPull, []byte("another") }, func(*node) { moe.digest = nil }},
		} {
			gary := l.start(fmt.Sprint("gary", id), uint64(10+id), func(c *Config) { c.Join = []string{addr(1)} })
			l.set(func() { moe.digest = []byte("another"); c.harm(gary) })
			if err := gary.join(); err != nil {
				t.Fatal(err)
			}
			held := func(what string, want int) {
				t.Helper()
				l.set(func() {
					if gary.held != want {
						t.Errorf("%s, %s: the gates are held %d times, want %d", c.what, what, gary.held, want)
					}
				})
			}
			l.sleep(maxClaimDelay - time.Second)
			l.want(c.what, gary.Life.State().Reason(), "catching up from moe")
			held("almost a minute later", 1)
			l.sleep(2 * time.Second)
			held("a minute later", 0)
			l.want(c.what, gary.Life.State().Reason(), "catching up from moe")
			l.set(func() { c.repair(gary) })
			l.sleep(maxPullBackoff)
			l.want(c.what+" and then does", gary.Life.State().Reason(), "")
			held("at the end", 0)
		}
		// If PullChanges reports that the node is too far behind, the node must pull the full state.
		harry := l.start("harry", 20, func(c *Config) { c.Join = []string{addr(1)} })
		harry.behind = true
		if err := harry.join(); err != nil {
			t.Fatal(err)
		}
		l.sleep(time.Second)
		if log := harry.takeLog(); !strings.Contains(log, "pull moe") || harry.Life.State().Reason() != "" {
			t.Errorf("harry was behind: %s; it is %q", log, harry.Life.State().Reason())
		}
	})
}

// otherCookie is like lab.bootstrap, but gives the node a different cookie.
func (l *lab) otherCookie(name string, at uint64) *node {
	l.t.Helper()
	own := l.keys
	defer func() { l.keys = own }()
	var err error
	if l.keys, err = credential.FromSecret([]byte(strings.Repeat("x", credential.SecretSize))); err != nil {
		l.t.Fatal(err)
	}
	return l.bootstrap(name, at)
}

// When two starting nodes claim the same name, the one with the lower incarnation must keep it.
func TestTwoNodesOfOneName(t *testing.T) {
	inLab(t, func(l *lab) {
		l.bootstrap("larry", 1)
		moe := l.start("moe", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := moe.join(); err != nil {
			t.Fatal(err)
		}
		first := l.start("gary", 3, nil)
		second := l.start("gary", 4, nil)
		for _, c := range []struct {
			n    *node
			addr string
			want bool
		}{{first, addr(4), true}, {second, addr(3), false}, {second, addr(99), true}, {first, addr(1), true}} {
			if keeps := c.n.keepsName(c.n.ctx, c.addr); keeps != c.want {
				t.Errorf("gary.%d keeps its name, although %s has it: %v", c.n.Self.Incarnation, c.addr, keeps)
			}
		}
		second.Life.Enter(lifecycle.Ready, "")
		if first.keepsName(first.ctx, addr(4)) || second.keepsName(second.ctx, addr(3)) {
			t.Error("a node does not give way to a ready one, or a ready one gives way")
		}
	})
}

// One warning must list all the new members that can't be reached. An unreachable member that appears later must get a
// separate warning.
func TestUnreachableMembers(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		for round, ids := range [][]uint64{{12, 11}, {13}} {
			var names []string
			for _, id := range ids {
				n := l.start(fmt.Sprint("n", id), id, nil)
				l.network.Cut(larry.host, n.host)
				l.set(func() { larry.list(n.members[n.Self.Node]) })
				names = append(names, fmt.Sprintf("n%d at 127.0.0.%d:7000 (no answer)", id, id))
			}
			slices.Sort(names)
			l.sleep(20 * time.Second)
			if text := larry.read(); strings.Count(text, "although both are members") != round+1 ||
				!strings.Contains(text, "larry cannot connect to "+strings.Join(names, ", ")+", although") {
				t.Errorf("round %d: larry reports %q, want a warning about %s", round, text, names)
			}
		}
	})
}

// OnOtherCookie must be called when a failed member's address answers with a different cookie.
func TestMemberWithOtherCookie(t *testing.T) {
	inLab(t, func(l *lab) {
		met := make(map[string]bool)
		larry := l.start("larry", 1, func(c *Config) {
			c.OnOtherCookie = func(m cluster.Member, err error) {
				l.set(func() { met[m.Name] = errors.Is(err, credential.ErrCookie) || errors.Is(err, credential.ErrRejected) })
			}
		})
		if err := larry.join(); err != nil {
			t.Fatal(err)
		}
		l.otherCookie("gary", 2)
		l.set(func() { larry.list(member.Member{Name: "gary", Addr: addr(2), Incarnation: 2, Status: member.Failed}) })
		l.sleep(time.Minute)
		l.set(func() {
			if !met["gary"] || len(met) != 1 {
				t.Errorf("larry has met these members with another cookie: %v", met)
			}
		})
	})
}

// If a member listed as failed responds but refuses to let this node rejoin, the user must be told. A refusal during a
// cookie rotation is temporary, so the node must reconnect afterwards.
func TestFailedMemberRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		kind, rotating string
		notice, sees   string
	}{
		"another ledger": {"raft", "", "refused: this cluster runs --ledger raft, not crdt; start this node with --ledger raft, or gary with --ledger crdt; changes that were recorded here meanwhile exist only here", "gary.2 failed, larry.1 alive"},
		"a rotation":     {"crdt", "moe", "", "gary.2 alive, larry.1 alive"},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				larry := l.bootstrap("larry", 1)
				gary := l.start("gary", 2, func(c2 *Config) { c2.Kind = c.kind })
				if err := gary.join(); err != nil {
					t.Fatal(err)
				}
				l.set(func() {
					gary.rotating = c.rotating
					larry.list(member.Member{Name: "gary", Addr: addr(2), Incarnation: 2, Status: member.Failed})
				})
				l.sleep(20 * time.Second)
				l.want("after 20 s of refusals, larry reports", larry.read(), c.notice)
				gary.set("")
				l.sleep(20 * time.Second)
				l.want("later larry sees", larry.sees(), c.sees)
			})
		})
	}
}

// A node whose name was taken during a partition must report the conflict, and recover once the other process exits.
func TestNameIsTakenMeanwhile(t *testing.T) {
	inLab(t, func(l *lab) {
		larry, gary := l.bootstrap("larry", 1), l.bootstrap("gary", 2)
		for id := uint64(11); id < 13; id++ {
			second := l.start("larry", id, nil)
			l.set(func() {
				gary.list(second.members["larry"])
				larry.list(member.Member{Name: "gary", Addr: addr(2), Incarnation: 2, Status: member.Failed})
			})
			l.sleep(5 * time.Second)
			l.want("larry's problem", larry.Life.State().Reason(), "another node has its name, at "+addr(id))
			second.stop()
			l.set(func() {
				gone := second.members["larry"]
				gone.Status = member.Failed
				gary.list(gone)
			})
			l.sleep(20 * time.Second)
			l.want("when the other one has ended", larry.Life.State().Reason(), "")
		}
	})
}

// Two processes are called gary, and larry has only ever listed one of them. The unlisted gary must eventually be told
// to exit, and sooner if its incarnation is the higher of the two.
func TestTieOfNamesakes(t *testing.T) {
	for listed, mustEnd := range map[uint64]bool{2: true, 4: false} {
		t.Run(fmt.Sprint(listed), func(t *testing.T) {
			inLab(t, func(l *lab) {
				larry, other, gary := l.bootstrap("larry", 1), l.bootstrap("gary", listed), l.bootstrap("gary", 3)
				l.set(func() {
					larry.list(other.members["gary"])
					gary.list(larry.members["larry"])
				})
				if l.sleep(5 * time.Second); len(gary.Links.Conflict()) > 0 {
					t.Error("larry does not wait for the decision of other members")
				}
				if l.sleep(10 * time.Second); len(gary.Links.Conflict()) > 0 != mustEnd {
					t.Errorf("gary ends: %t", !mustEnd)
				}
				if l.sleep(10 * time.Second); len(gary.Links.Conflict()) == 0 {
					t.Error("both stay")
				}
			})
		})
	}
}

// When a second gary takes over the name, larry must tell the first gary to exit and report the second one's address,
// but not until the second is ready.
func TestOwnerOfName(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := gary.join(); err != nil {
			t.Fatal(err)
		}
		l.sleep(time.Second)
		second := l.start("gary", 3, nil)
		l.set(func() { larry.list(second.members["gary"]) })
		l.sleep(3 * time.Second)
		if len(gary.Links.Conflict()) > 0 {
			t.Error("larry tells gary to end, although the other process is still starting")
		}
		second.Life.Enter(lifecycle.Ready, "")
		l.sleep(1200 * time.Millisecond)
		select {
		case err := <-gary.Links.Conflict():
			if !strings.Contains(err.Error(), "larry knows another node called gary, at 127.0.0.3:7000") {
				t.Errorf("gary learns %v", err)
			}
		default:
			t.Error("gary does not learn that another process has its name")
		}
	})
}
