package verdict

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/testkit"
)

var seedFlag = flag.Uint64("verdict.seed", 0, "replay the random session of that seed")

// enterByGate admits p as a gate would. It returns nil if p is refused.
func (n *node) enterByGate(p lot.Plate) *mutation {
	switch {
	case len(n.entries(p)) > 0:
		n.log.Add(history.Record{Kind: history.Refused, Text: gateEnter, Plate: p, Code: lot.Present})
		return nil
	case n.countVehicles() >= n.setting("spaces") && !n.cluster.bug.overfillLot:
		n.log.Add(history.Record{Kind: history.Refused, Text: gateEnter, Plate: p, Code: lot.Full})
		return nil
	}
	c := n.enter(p)
	n.answer(c, gateEnter, 0)
	return c
}

func (n *node) runCommand(r *rand.Rand, plates int) {
	p := lot.Plate(fmt.Sprint("P", r.IntN(plates)))
	var c *mutation
	in, k := len(n.entries(p)) > 0, r.IntN(20)
	switch {
	case k == 0:
		c = n.set("spaces", 1+r.IntN(plates), false)
		n.answer(c, "set", 0)
		return
	case k < 5:
		c = n.enterByGate(p)
	case k < 12 && in:
		n.refuse(lot.Present, p)
	case k < 12:
		c = n.acknowledge(n.enter(p), 0)
	case !in:
		n.log.Add(history.Record{Kind: history.Refused, Text: "track_exit", Plate: p, Code: lot.Absent})
	default:
		c = n.acknowledge(n.exit(p), 0)
	}
	if c != nil && n.cluster.bug.loseAcknowledged && r.IntN(8) == 0 {
		delete(n.all, c.dot)
	}
}

// runRandomSession simulates crashes, restarts, and changes that arrive late, out of order or never. At the end, the
// survivors merge their states.
func (w *cluster) runRandomSession(r *rand.Rand) {
	nodes, plates := 2+r.IntN(4), 2+r.IntN(8)
	bootstrappers := 1 + r.IntN(2)
	for i := range nodes {
		n := w.start(fmt.Sprint("n", i))
		if i < bootstrappers {
			n.set("spaces", 1+r.IntN(plates), true)
			n.set("gates", 1, true)
			time.Sleep(time.Duration(r.IntN(2)) * time.Millisecond)
		}
	}
	living := func() (out []*node) {
		for _, n := range w.nodes {
			if n.finalHistory == nil {
				out = append(out, n)
			}
		}
		return out
	}
	for range 50 + r.IntN(250) {
		all := living()
		n, o := all[r.IntN(len(all))], all[r.IntN(len(all))]
		switch k := r.IntN(100); {
		case k < 50:
			n.runCommand(r, plates)
		case k < 85: // deliver a random subset of o's changes, out of order
			cs := o.sorted()
			r.Shuffle(len(cs), func(i, j int) { cs[i], cs[j] = cs[j], cs[i] })
			n.receive(cs[:r.IntN(len(cs)+1)]...)
		case k < 93:
			n.merge(o)
		case k < 95 && len(all) > 1:
			n.crash()
			w.start(n.host.Node).merge(o)
		default:
			time.Sleep(time.Duration(r.IntN(3000)) * time.Microsecond)
		}
	}
	for range 2 {
		for _, n := range living() {
			for _, o := range living() {
				n.merge(o)
			}
		}
	}
	for _, n := range living() {
		if r.IntN(15) == 0 {
			n.unreached = true
			break
		}
	}
	living()[0].startGates(1)
	w.e.Waited = true
}

func repeatSessions(t *testing.T, n int, planted bug, judge func(w *cluster, seed uint64)) {
	t.Helper()
	seed := *seedFlag
	if seed != 0 {
		n = 1
	} else {
		seed = testkit.Seed(t)
	}
	t.Logf("-verdict.seed=%d, and %d after it", seed, n-1)
	for i := range uint64(n) {
		synctest.Test(t, func(t *testing.T) {
			w := &cluster{t: t, e: Evidence{Ledger: "crdt"}, bug: planted}
			w.runRandomSession(rand.New(rand.NewPCG(seed+i, 0)))
			judge(w, seed+i)
		})
	}
}

func TestCorrectReplicasBreakNoPromise(t *testing.T) {
	n := 600
	if !testkit.Long {
		n = 100
	}
	kept := 0
	repeatSessions(t, n, bug{}, func(w *cluster, seed uint64) {
		r := Judge(w.evidence())
		if r.Outcome == Kept {
			kept++
		}
		for _, c := range r.Checks {
			if worstLevel(c) == Broken {
				w.t.Errorf("-verdict.seed=%d: %s: %s\n%+v", seed, c.Name, c.Text, c.Findings)
			}
		}
	})
	t.Logf("%d kept", kept)
}

// Judge must catch each planted bug in at least one of many random sessions.
func TestBugsAreFound(t *testing.T) {
	for _, c := range []struct {
		name string
		bug
		checks []string
	}{
		{"a replica forgets an entry of another one", bug{forgetEntry: true}, []string{"lost"}},
		{"a replica ignores an exit of another one", bug{ignoreExit: true}, []string{"resurrected"}},
		{"an exit removes an entry that its node had not seen", bug{removeUnseen: true}, []string{"lost"}},
		{"a replica ignores a setting", bug{ignoreSetting: true}, []string{"lost"}},
		{"a replica loses an acknowledged change", bug{loseAcknowledged: true}, []string{"lost"}},
		{"a state leaves out changes that were seen", bug{forgetSeen: true}, []string{"lost", "resurrected"}},
		{"a replica restores a removed entry", bug{restoreRemoved: true}, []string{"resurrected"}},
		{"a gate lets vehicles into a full lot", bug{overfillLot: true}, []string{"refusals"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := 0
			n := 100
			repeatSessions(t, n, c.bug, func(w *cluster, _ uint64) {
				for _, k := range Judge(w.evidence()).Checks {
					for _, name := range c.checks {
						if k.Name == name && worstLevel(k) == Broken {
							found++
							return
						}
					}
				}
			})
			if t.Logf("found in %d of %d sessions", found, n); found == 0 {
				t.Errorf("not found by %v", c.checks)
			}
		})
	}
}
