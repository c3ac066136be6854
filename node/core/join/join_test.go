package join

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/event"
	"parking/node/member"
)

func (l *lab) want(what, got, want string) {
	l.t.Helper()
	if got != want {
		l.t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// A joining node must pull the full state only once, and then only the missing changes from each member.
func TestJoinOneAfterAnother(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		l.want("larry bootstraps a cluster", larry.takeLog(), "open")
		gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := gary.join(); err != nil {
			t.Fatal(err)
		}
		l.want("gary joins larry", gary.takeLog(), "first pull larry, open, adopt, join 127.0.0.1:7000, join 127.0.0.1:7000, catch up larry, open")
		if gary.Welcomed().IsZero() || !larry.Welcomed().IsZero() {
			t.Errorf("another node has accepted larry at %v, and gary at %v", larry.Welcomed(), gary.Welcomed())
		}
		moe := l.start("moe", 3, func(c *Config) { c.Join = []string{addr(2), addr(1)} })
		if err := moe.join(); err != nil {
			t.Fatal(err)
		}
		l.sleep(20 * time.Second)
		for _, n := range l.nodes {
			l.want(n.Self.Node+" sees", n.sees(), "gary.2 alive, larry.1 alive, moe.3 alive")
			l.want(n.Self.Node+" has trouble", n.Life.State().Reason(), "")
			l.want(n.Self.Node+" reports", n.read(), "")
		}
		if log := moe.takeLog(); strings.Count(log, "first pull") != 1 || strings.Count(log, "catch up") != 2 {
			t.Errorf("moe made these calls: %s", log)
		}
	})
}

// A new node must pull from every member before it is ready, even if its view hasn't yet caught up with Serf's member list.
func TestJoinWithALateView(t *testing.T) {
	inLab(t, func(l *lab) {
		joinLarry := func(c *Config) { c.Join = []string{addr(1)} }
		larry := l.bootstrap("larry", 1)
		if err := l.start("gary", 2, joinLarry).join(); err != nil {
			t.Fatal(err)
		}
		moe := l.start("moe", 3, joinLarry)
		l.set(func() { moe.list(larry.members["larry"]) })
		synctest.Wait()
		// Stall the view for a second while it announces nora, so that it can't reread the member list.
		moe.Bus.Member.Attach(func(event.MemberChanged) { time.Sleep(time.Second) })
		l.set(func() { moe.list(member.Member{Name: "nora", Addr: addr(4), Incarnation: 4, Status: member.Left}) })
		synctest.Wait()
		if err := moe.join(); err != nil {
			t.Fatal(err)
		}
		if log := moe.takeLog(); !strings.Contains(log, "catch up gary") {
			t.Errorf("moe is ready without a pull from gary: %s", log)
		}
	})
}

var errPull = errors.New("no state")

// With MustJoin, a failed join must be fatal. Otherwise the node must report the problem once and keep trying until it
// succeeds.
func TestJoinFailsAtFirst(t *testing.T) {
	for name, c := range map[string]struct {
		harm, repair func(l *lab, larry, gary *node)
		notice       string
	}{
		"no state": {
			func(_ *lab, larry, gary *node) { gary.pullErrs["larry"], larry.pullErrs["gary"] = errPull, errPull },
			func(_ *lab, larry, gary *node) { gary.pullErrs["larry"], larry.pullErrs["gary"] = nil, nil }, "no state from the node at 127.0.0.1:7000",
		},
		"no exchange of members": {
			func(_ *lab, larry, gary *node) {
				gary.joinErr, larry.joinErr = errors.New("no exchange"), errors.New("no exchange")
			},
			func(_ *lab, larry, gary *node) { gary.joinErr, larry.joinErr = nil, nil }, "no exchange; trying again",
		},
		"no answer": {
			func(l *lab, larry, gary *node) {
				l.network.Cut(larry.host, gary.host)
				l.network.Cut(gary.host, larry.host)
			},
			func(l *lab, larry, gary *node) {
				l.network.Heal(larry.host, gary.host)
				l.network.Heal(gary.host, larry.host)
			},
			"cannot reach a node at 127.0.0.1:7000",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				larry := l.bootstrap("larry", 1)
				strict := l.start("strict", 9, func(c *Config) { c.Join, c.MustJoin = []string{addr(1)}, true })
				strict.pullErrs["larry"] = errPull
				if _, unreachable := errors.AsType[*UnreachableError](strict.join()); !unreachable {
					t.Error("a node that must join has started without joining")
				}
				strict.stop()
				gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
				l.set(func() { c.harm(l, larry, gary) })
				if err := gary.join(); err != nil {
					t.Fatal(err)
				}
				l.sleep(10 * time.Second)
				l.want("gary sees", gary.sees(), "gary.2 alive")
				if text := gary.read(); strings.Count(text, c.notice) != 1 {
					t.Errorf("gary reports %q, want %q once", text, c.notice)
				}
				l.set(func() { c.repair(l, larry, gary) })
				l.sleep(time.Minute)
				l.want("gary sees later", gary.sees(), "gary.2 alive, larry.1 alive")
				l.want("larry sees later", larry.sees(), "gary.2 alive, larry.1 alive")
				if phase := gary.Life.State().Phase(); phase != lifecycle.Ready {
					t.Errorf("gary is in the phase %v", phase)
				}
				if log := gary.takeLog(); !strings.HasSuffix(log, "joined") {
					t.Errorf("gary did not announce the settings of its new cluster: %s", log)
				}
			})
		})
	}
}

func TestHello(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := gary.join(); err != nil {
			t.Fatal(err)
		}
		for id, c := range []struct {
			what, name string
			change     func(*Config)
			rotating   string
			refusal    string
			members    int // expected number of members in the NameTakenError
		}{
			{what: "welcome", name: "moe"},
			{what: "another ledger", name: "moe", change: func(c *Config) { c.Kind = "raft" }, refusal: "this cluster runs --ledger crdt, not raft"},
			{what: "a rotation", name: "moe", rotating: "gary", refusal: "the cluster's cookie is being rotated by gary"},
			{what: "the name of a member", name: "gary", refusal: "the cluster has a node called gary already, at 127.0.0.2:7000", members: 2},
			{what: "the name of the called node", name: "larry", refusal: "the cluster has a node called larry already, at 127.0.0.1:7000", members: 2},
			{what: "the other IP version", name: "moe", change: func(c *Config) { c.Addr = netip.MustParseAddrPort("[::1]:7000") },
				refusal: "gossip does not pass between IPv4 and IPv6"},
			{what: "an address without a node", name: "moe", change: func(c *Config) { c.Addr = netip.MustParseAddrPort(addr(99)) },
				refusal: "larry cannot connect to moe at 127.0.0.99:7000"},
		} {
			caller := l.start(c.name, uint64(10+id), c.change)
			l.set(func() { larry.rotating = c.rotating })
			g, err := caller.greet(caller.ctx, addr(1))
			if err == nil {
				g.Close()
			}
			if c.refusal == "" != (err == nil) || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: the error is %v, want %q", c.what, err, c.refusal)
			}
			if taken, ok := errors.AsType[*NameTakenError](err); ok != (c.members > 0) || ok && len(taken.Members) != c.members {
				t.Errorf("%s: the taken name gives %+v", c.what, taken)
			}
			if c.rotating != "" != errors.Is(err, errRotating) {
				t.Errorf("%s: the caller should wait for the rotation: %v", c.what, errors.Is(err, errRotating))
			}
			caller.stop()
		}
		// Existing members must still be accepted during a rotation.
		l.set(func() { larry.rotating = "gary" })
		if g, err := gary.greet(gary.ctx, addr(1)); err != nil {
			t.Errorf("larry refuses a member during the rotation: %v", err)
		} else {
			g.Close()
		}
	})
}

// Whichever side dials, the newer node must refuse a peer that is more than one schema behind, and accept any other.
func TestSchemaCheck(t *testing.T) {
	for name, c := range map[string]struct {
		larry, gary uint32
		want        string
	}{
		"same schema":            {2, 2, ""},
		"caller one behind":      {3, 2, ""},
		"callee one behind":      {2, 3, ""},
		"caller two behind":      {4, 2, "gary's version of parking is too old to work with larry's"},
		"callee two behind":      {2, 4, "larry's version of parking is too old to work with gary's"},
		"missing and one behind": {0, 2, ""},
		"missing and two behind": {0, 3, "larry's version of parking is too old to work with gary's"},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				larry := l.bootstrap("larry", 1)
				gary := l.start("gary", 2, func(c *Config) { c.Join = []string{addr(1)} })
				larry.schema = c.larry
				gary.schema = c.gary

				err := gary.join()

				if c.want == "" && err != nil {
					l.t.Errorf("joining schema %d with schema %d: got %v, want no error", c.larry, c.gary, err)
				}
				if c.want != "" && (!isFinalRefusal(err) || !strings.Contains(err.Error(), c.want)) {
					l.t.Errorf("joining schema %d with schema %d: got %v, want a refusal that says %q", c.larry, c.gary, err, c.want)
				}
			})
		})
	}
}

// A node that restarts at a new address must be able to reclaim its name once the previous process stops responding.
func TestMovedNodeGetsItsName(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		for id := uint64(2); id < 6; id++ {
			gary := l.start("gary", id, func(c *Config) { c.Join = []string{addr(1)} })
			if err := gary.join(); err != nil {
				t.Fatal(err)
			}
			l.sleep(time.Second)
			l.want("larry sees", larry.sees(), fmt.Sprintf("gary.%d alive, larry.1 alive", id))
			gary.stop()
		}
	})
}

// A node that joins during a cookie rotation must say that it is waiting and join afterwards, or give up if the
// rotation takes too long.
func TestJoinAfterRotation(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		for id := uint64(2); id < 4; id++ {
			larry.set("harry")
			gary := l.start(fmt.Sprint("gary", id), id, func(c *Config) { c.Join = []string{addr(1)} })
			joined := make(chan error, 1)
			go func() { joined <- gary.join() }()
			l.sleep(20 * time.Second)
			l.want("gary waits", gary.Life.State().Reason(), awaitingRotation)
			larry.set("")
			l.sleep(searchInterval)
			select {
			case err := <-joined:
				if err != nil {
					t.Errorf("after the rotation: %v", err)
				}
			default:
				t.Error("gary still waits after the rotation")
			}
		}
		larry.set("harry")
		moe := l.start("moe", 9, func(c *Config) { c.Join = []string{addr(1)} })
		if err := moe.join(); !errors.Is(err, errRotating) {
			t.Errorf("after a minute, moe ends with %v", err)
		}
		moe.stop()
	})
}

// set fakes a cookie rotation coordinated by the named node. An empty name ends the rotation.
func (n *node) set(rotating string) { n.lab.set(func() { n.rotating = rotating }) }

// When a host name resolves to several addresses, a node must try each, its own IP version first, and report the most
// useful error.
func TestHostNames(t *testing.T) {
	inLab(t, func(l *lab) {
		l.bootstrap("larry", 1)
		l.bootstrap("moe", 3)
		other := l.otherCookie("harry", 4)
		for id, c := range []struct{ found, want, err string }{
			{found: "::1 127.0.0.99 127.0.0.1 127.0.0.4", want: "larry"},
			{found: "::ffff:127.0.0.3", want: "moe"},
			{found: "::1 127.0.0.99", err: "cannot reach a node at lot.test:7000 (127.0.0.99)"},
			{found: "127.0.0.99 127.0.0.4", err: "the node at lot.test:7000 (127.0.0.4) has another cookie; give this node the same --cookie"},
			{found: "127.0.0.99 self", err: "this node itself has answered"},
			{found: "127.0.0.4 self 127.0.0.99", err: "has another cookie"},
			{found: "", err: "no such host"},
		} {
			gary := l.start("gary", uint64(10+id), func(cfg *Config) {
				cfg.Lookup = func(_ context.Context, host string) (all []netip.Addr, err error) {
					if host != "lot.test" {
						t.Errorf("looked up %q", host)
					}
					for _, a := range strings.Fields(strings.Replace(c.found, "self", cfg.Addr.Addr().String(), 1)) {
						all = append(all, netip.MustParseAddr(a))
					}
					if all == nil {
						err = errors.New("no such host")
					}
					return all, err
				}
			})
			g, err := gary.greet(gary.ctx, "lot.test:7000")
			if c.err == "" != (err == nil) || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: the error is %v, want %q", c.found, err, c.err)
			} else if err == nil {
				if g.host.Node != c.want {
					t.Errorf("%s: %s answers, want %s", c.found, g.host.Node, c.want)
				}
				g.Close()
			}
			for _, bad := range []string{"lot.test", "lot.test:-1"} {
				if _, err := gary.greet(gary.ctx, bad); !errors.Is(err, errUnreachable) {
					t.Errorf("greeting the malformed address %q: got %v, want errUnreachable", bad, err)
				}
			}
			gary.stop()
		}
		other.stop()
	})
}

// A directory is a fake registry of the nodes on this host.
type directory struct {
	neighbours []cluster.Neighbour
	published  string
	err        error
}

func (d *directory) Publish(addr string, incarnation uint64) error {
	d.published = fmt.Sprint(addr, " ", incarnation)
	return nil
}

func (d *directory) Neighbours() ([]cluster.Neighbour, error) { return d.neighbours, d.err }

// Unless Apart is set, a node must join the other nodes on its host. It must skip those with a different cookie, and
// not wait indefinitely for a frozen one.
func TestNeighbours(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.bootstrap("larry", 1)
		stranger, frozen := l.otherCookie("harry", 4), l.bootstrap("moe", 3)
		frozen.host.Freeze(true)
		all := []cluster.Neighbour{{Name: "moe", Addr: addr(3), Incarnation: 3}, {Name: "harry", Addr: addr(4), Incarnation: 4}, {Name: "larry", Addr: addr(1), Incarnation: 1}}

		apart := &directory{neighbours: all}
		gary := l.start("gary", 5, func(c *Config) { c.Directory, c.Apart = apart, true })
		if err := gary.join(); err != nil {
			t.Fatal(err)
		}
		l.sleep(time.Minute)
		l.want("gary stays apart and sees", gary.sees(), "gary.5 alive")
		l.want("published", apart.published, addr(5)+" 5")

		nora := l.start("nora", 6, func(c *Config) { c.Directory = &directory{neighbours: all} })
		if err := nora.join(); err != nil {
			t.Fatal(err)
		}
		l.want("nora sees", nora.sees(), "larry.1 alive, nora.6 alive")
		synctest.Wait()
		l.want("nora reports", nora.read(), "refused: the node at 127.0.0.4:7000 has another cookie; give this node the same --cookie; it is left alone")
		frozen.host.Freeze(false)
		l.sleep(time.Minute)
		l.want("moe answers again, nora sees", nora.sees(), "larry.1 alive, moe.3 alive, nora.6 alive")
		l.want("larry sees", larry.sees(), "larry.1 alive, moe.3 alive, nora.6 alive")

		taken := l.start("larry", 7, func(c *Config) { c.Directory = &directory{neighbours: all[2:]} })
		if _, ok := errors.AsType[*NameTakenError](taken.join()); !ok {
			t.Error("a second larry has started on this host")
		}
		taken.stop()
		broken := l.start("olga", 8, func(c *Config) { c.Directory = &directory{err: errors.New("no directory")} })
		if err := broken.join(); err == nil || err.Error() != "no directory" {
			t.Errorf("without a directory: %v", err)
		}
		stranger.stop()
	})
}

// When two single-node clusters meet, gary must pull larry's state, and adopt larry's settings exactly once. In the
// first case, gary yields because it is the joiner. In the second, Serf merges the member lists, and gary yields
// because it is younger.
func TestClustersMerge(t *testing.T) {
	for what, meet := range map[string]func(larry, gary *node){
		"larry has called gary": func(_, gary *node) { gary.search.callers <- addr(1) },
		"Serf has merged the lists of members": func(larry, gary *node) {
			if err := larry.Join(addr(2)); err != nil {
				t.Error(err)
			}
		},
	} {
		inLab(t, func(l *lab) {
			larry := l.bootstrap("larry", 1)
			l.sleep(10 * time.Second)
			gary := l.bootstrap("gary", 2)
			l.sleep(time.Second)
			gary.takeLog()
			meet(larry, gary)
			l.sleep(10 * time.Second)
			l.want(what+", gary sees", gary.sees(), "gary.2 alive, larry.1 alive")
			if log := gary.takeLog(); !strings.Contains(log, "pull larry") || strings.Count(log, "adopt") != 1 || strings.Count(log, "joined") != 1 {
				t.Errorf("%s, and gary did this: %s", what, log)
			}
			for _, n := range l.nodes {
				if n.IsJoining() {
					t.Errorf("%s, and %s still joins", what, n.Self.Node)
				}
			}
		})
	}
}
