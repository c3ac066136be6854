package verdict

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

// A lineCase is a three-node session, its expected outcome, and the exact summary lines of some checks.
type lineCase struct {
	name, ledger string
	play         func(w *cluster, larry, gary, harry *node)
	outcome      Level
	lines        map[string]string
}

func checkLines(t *testing.T, all []lineCase) {
	for _, c := range all {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				w.e.Ledger, w.e.HasMajority = c.ledger, c.ledger == "raft"
				larry, gary, harry := w.startThree(2)
				time.Sleep(time.Minute)
				c.play(w, larry, gary, harry)
				r := Judge(w.evidence())
				if r.Outcome != c.outcome {
					t.Errorf("the outcome is %s, want %s: %+v", r.Outcome, c.outcome, r.Checks)
				}
				for _, k := range r.Checks {
					if want, ok := c.lines[k.Name]; ok && k.Word+": "+k.Text != want {
						t.Errorf("the line of %s is\n%s: %s, want\n%s", k.Name, k.Word, k.Text, want)
					}
				}
			})
		})
	}
}

func (w *cluster) share(all ...*mutation) {
	for _, n := range w.nodes {
		if n.finalHistory == nil {
			n.receive(all...)
		}
	}
}

// These clusters all behave correctly, so gaps in the evidence must not make the verdict Broken.
func TestMissingEvidence(t *testing.T) {
	const noHistories, noGary = "the history of gary harry larry is incomplete", "the history of gary is incomplete"
	checkLines(t, []lineCase{
		{"no node has a history", "raft", func(w *cluster, l, g, h *node) {
			w.share(l.acknowledge(l.enter("A"), 0))
			l.hidden, g.hidden, h.hidden = true, true, true
		}, Inconclusive, map[string]string{
			"lost": "open: " + noHistories + "; 1 entry cannot be checked", "resurrected": "open: " + noHistories,
			"capacity": "open: 1 of 2 spaces taken now; " + noHistories, "gates": "open: " + noHistories,
			"refusals": "open: " + noHistories, "order": "open: " + noHistories,
		}},
		{"a node without changes has no history", "crdt", func(w *cluster, l, g, _ *node) {
			w.share(l.acknowledge(l.enter("A"), 0))
			g.hidden = true
		}, Inconclusive, map[string]string{
			"lost":  "open: the nodes have 1 acknowledged change, as far as the histories show; " + noGary,
			"gates": "open: each gate always ran on one node, as far as the histories show; " + noGary, "refusals": "open: " + noGary,
		}},
		{"the exits are in a missing history", "crdt", func(w *cluster, l, g, _ *node) {
			for _, p := range []lot.Plate{"A", "B", "C"} {
				w.share(l.enter(p))
				w.share(g.exit(p))
			}
			g.hidden = true
		}, Inconclusive, map[string]string{"capacity": "open: 0 of 2 spaces taken now; " + noGary}},
		{"the history of a dead node has lost its end", "crdt", func(w *cluster, l, g, _ *node) {
			w.share(l.enter("A"))
			g.crash()
			w.share(g.exit("A"), g.enter("B"))
		}, Inconclusive, map[string]string{"resurrected": "open: " + noGary}},
		{"an unreachable node has not learned of its own exit", "raft", func(w *cluster, l, g, h *node) {
			w.share(l.enter("A"), l.enter("B"))
			g.crash().unreached = true
			w.share(g.exit("A"))
			w.share(h.enter("C"))
		}, Inconclusive, map[string]string{"capacity": "open: 2 of 2 spaces taken now; " + noGary}},
		{"a loaded vehicle has left, and nothing has its plate", "raft", func(w *cluster, l, _, _ *node) {
			author := w.start("moe")
			author.loadedBy = l
			entry := author.makeChange(history.Record{Kind: history.Other})
			author.crash()
			entry.Kind, entry.Plate = history.Entered, "A"
			w.share(entry)
			l.refuse(lot.Present, "A")
			w.share(l.acknowledge(l.exit("A"), 0))
		}, Inconclusive, map[string]string{"order": "open: the plates of some loaded vehicles are unknown"}},
		{"the node that confirmed an entry has died on another computer", "crdt", func(_ *cluster, l, g, h *node) {
			l.note(h, "alive")
			h.receive(g.acknowledge(g.enter("A"), 1))
			g.crash()
			h.crash().hidden = true
		}, Inconclusive, nil},
		{"the node that confirmed an entry has died before it recorded the arrival", "crdt", func(_ *cluster, _, g, h *node) {
			h.apply(g.acknowledge(g.enter("A"), 1))
			g.crash()
			h.crash()
		}, Inconclusive, nil},
		{"the only reachable node lags behind", "raft", func(_ *cluster, _, g, h *node) {
			h.receive(g.acknowledge(g.enter("A"), 0))
			g.crash()
			h.unreached = true
		}, Inconclusive, map[string]string{"lost": "1: gary acknowledged track_entry A, but no reachable node has the change"}},
		{"the majority dies with an exit and the next entry", "raft", func(w *cluster, l, g, h *node) {
			w.share(l.enter("A"), l.enter("B"))
			h.receive(g.exit("A"), g.enter("C"))
			time.Sleep(time.Second)
			g.crash()
			h.crash()
			w.e.HasMajority = false
		}, Kept, map[string]string{"capacity": "kept: at most 2 of 2 spaces taken"}},
		{"new nodes have opened another lot", "raft", func(w *cluster, l, g, h *node) {
			w.share(l.acknowledge(l.enter("A"), 0))
			l.crash()
			g.crash()
			h.crash()
			n := w.start("moe")
			n.set("gates", 1, true)
			n.acknowledge(n.enter("A"), 0)
			n.startGates(1)
		}, Inconclusive, map[string]string{"order": "open: the histories belong to 2 lots"}},
		{"new nodes have opened another lot, and the history that opened the first is gone", "raft", func(w *cluster, l, g, h *node) {
			w.share(g.acknowledge(g.enter("A"), 0))
			l.crash().hidden = true
			g.crash()
			h.crash()
			n := w.start("moe")
			n.set("gates", 1, true)
			n.startGates(1)
		}, Inconclusive, nil},
		{"the times of another computer contradict the order", "raft", func(_ *cluster, l, g, h *node) {
			l.answerSince(time.Now(), l.spread("A", g, h), "")
			time.Sleep(time.Millisecond)
			g.answerSince(time.Now(), nil, lot.Absent)
			g.remote = true
		}, Inconclusive, map[string]string{"order": "open: the answers about A contradict each other, unless the computers' clocks differ"}},
	})
}

// Writes made while the histories are being collected must not cause false findings. Here larry's history is fetched
// just before a vehicle exits, and the other histories just after.
func TestChangesAfterTheStates(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		simulate(t, func(t *testing.T, w *cluster) {
			w.e.Ledger = ledger
			l, g, h := w.startThree(1)
			w.share(l.acknowledge(l.enter("A"), 0))
			time.Sleep(time.Minute)
			e := w.evidence()
			time.Sleep(time.Millisecond)
			w.share(l.exit("A"))
			g.refuse(lot.Absent, "A")
			g.answerSince(time.Now(), nil, lot.Absent)
			h.enterByGate("B")
			e.Histories[1], e.Histories[2], e.Now = g.history(), h.history(), time.Now()
			if r := Judge(e); r.Outcome != Kept {
				t.Errorf("%s: the verdict is %+v", ledger, r)
			}
		})
	}
}

// A write acknowledged just before the verdict was requested must be counted, even if the evidence takes a second to arrive.
func TestAnswerBeforeSlowVerdict(t *testing.T) {
	simulate(t, func(t *testing.T, w *cluster) {
		l, _, _ := w.startThree(1)
		l.remote = true
		w.share(l.acknowledge(l.enter("A"), 0))
		e := w.evidence()
		e.Now = e.Now.Add(time.Second)
		checkContains(t, Judge(e), "lost", "the nodes have 1 acknowledged change")
	})
}

// If a gate has no owner or two owners for too long, the verdict is normally Broken. It must be Inconclusive instead if
// there are signs of network, disk or clock trouble.
func TestDoubts(t *testing.T) {
	const cannot, slowGary = "; the verdict cannot judge this, because ", "gary may have lacked a majority with fast links and disks"
	// around uses f to give a gate no owner (gap) or two (split) for 30 seconds, then sleeps for a minute. Node n
	// records the given node's status at the start and end of those 30 seconds.
	around := func(n, about *node, first, second string, f func(wait func())) {
		f(func() {
			n.note(about, first)
			time.Sleep(30 * time.Second)
			n.note(about, second)
		})
		time.Sleep(time.Minute)
	}
	gap := func(n *node) func(func()) { return func(wait func()) { n.stopGates(1); wait(); n.startGates(1) } }
	split := func(n *node) func(func()) { return func(wait func()) { n.startGates(1); wait(); n.stopGates(1) } }
	checkLines(t, []lineCase{
		{"a gap in a healthy group", "raft", func(_ *cluster, l, g, _ *node) {
			around(g, g, history.Unhindered, history.Unhindered, gap(l))
		}, Broken, map[string]string{"gates": "gap: gate 1 ran on no node for 30 s"}},
		{"a gap while a node is hindered", "raft", func(_ *cluster, l, g, _ *node) {
			around(g, g, history.Hindered, history.Unhindered, gap(l))
		}, Inconclusive, map[string]string{"gates": "gap: gate 1 ran on no node for 30 s" + cannot + slowGary}},
		{"a gap until now while a node is hindered", "raft", func(w *cluster, l, g, _ *node) {
			g.note(g, history.Hindered)
			l.stopGates(1)
			l.enter("A")
			w.e.Waited = true
		}, Inconclusive, map[string]string{"gates": "gap: gate 1 runs on no node" + cannot + slowGary}},
		{"a gap until a death is noticed", "crdt", func(_ *cluster, l, g, _ *node) {
			l.crash()
			around(g, l, "alive", "failed", gap(g))
		}, Inconclusive, map[string]string{
			"gates": "gap: gate 1 ran on no node for 30 s after larry died" + cannot + "gary had not noticed the end of larry",
		}},
		{"a split while a cable is pulled", "crdt", func(_ *cluster, l, g, _ *node) {
			around(g, l, "failed", "alive", split(g))
		}, Inconclusive, map[string]string{"gates": "split: gate 1 ran on two nodes for 30 s" + cannot + "gary did not see larry"}},
		{"a split while the nodes see each other", "crdt", func(_ *cluster, l, g, _ *node) {
			around(g, l, "alive", "alive", split(g))
		}, Broken, nil},
		{"a split by the clock of another computer", "crdt", func(_ *cluster, l, g, _ *node) {
			around(g, l, "alive", "alive", split(g))
			g.remote, g.skew = true, -30*time.Second
		}, Inconclusive, map[string]string{
			"gates": "split: gate 1 ran on two nodes for 30 s" + cannot + "the clock of gary differs by 30 s",
		}},
	})
}

// Without a Raft quorum, a gate may have no owner. A new node awaiting admission doesn't restore the quorum, so the
// verdict must keep excusing the ownerless gate until the quorum is really back.
func TestNewcomerWithoutMajority(t *testing.T) {
	// gapAfter kills two of three voters, starts a newcomer and runs the callback. The gate stays down for another 30
	// seconds.
	gapAfter := func(next func(w *cluster, moe *node)) func(w *cluster, l, g, h *node) {
		return func(w *cluster, l, g, h *node) {
			g.crash()
			h.crash()
			l.stopGates(1)
			time.Sleep(time.Second)
			moe := w.startAs("moe", history.Hindered)
			time.Sleep(time.Second)
			next(w, moe)
			time.Sleep(30 * time.Second)
			w.start("harry")
			l.startGates(1)
			w.share(l.sorted()...)
			time.Sleep(time.Minute)
		}
	}
	checkLines(t, []lineCase{
		{"it waits", "raft", gapAfter(func(*cluster, *node) {}), Kept, nil},
		{"it dies", "raft", gapAfter(func(_ *cluster, moe *node) { moe.crash() }), Kept, nil},
		{"it is admitted", "raft", gapAfter(func(_ *cluster, moe *node) { moe.note(moe, history.Unhindered) }), Broken, nil},
		{"a voter returns", "raft", gapAfter(func(w *cluster, _ *node) { w.startAs("gary", history.Hindered) }), Inconclusive, nil},
	})
}

// A check's summary line must cover the whole session, not just its worst episode.
func TestLinesSumUp(t *testing.T) {
	// splitDuring injects a fault and, while it lasts, runs the given gates on n as well as on larry.
	splitDuring := func(n *node, id uint64, fault string, seconds time.Duration, gates ...lot.GateID) {
		n.injectFault(id, fault)
		n.startGates(gates...)
		time.Sleep(seconds * time.Second)
		n.stopGates(gates...)
		n.heal(id)
		time.Sleep(time.Minute)
	}
	fourGates := func(w *cluster, l *node) {
		w.share(l.set("gates", 4, false))
		l.startGates(2, 3, 4)
	}
	checkLines(t, []lineCase{
		{"gates split at different moments of one fault", "crdt", func(w *cluster, l, g, h *node) {
			fourGates(w, l)
			g.startGates(2, 4)
			time.Sleep(time.Second)
			splitDuring(g, 1, "isolate gary", 2, 1, 3, 2, 4)
		}, Kept, map[string]string{"gates": "split: gates 1-4 ran on two nodes for 3 s, during isolate gary (not every gate for the whole time)"}},
		{"gates split in two faults", "crdt", func(w *cluster, l, g, h *node) {
			fourGates(w, l)
			splitDuring(g, 1, "isolate gary", 2, 1)
			splitDuring(h, 2, "isolate harry", 3, 2, 4)
		}, Kept, map[string]string{
			"gates": "split: gates 1, 2 and 4 ran on two nodes for a total of 5 s in 2 periods, " +
				"during isolate harry, and during isolate gary (not every gate for the whole time)",
		}},
		{"a gate on three nodes, and later on two without a fault", "crdt", func(_ *cluster, _, g, h *node) {
			h.startGates(1)
			g.injectFault(1, "isolate gary")
			g.startGates(1)
			time.Sleep(2 * time.Second)
			h.stopGates(1)
			splitDuring(g, 1, "isolate gary", 0, 1)
			g.startGates(1)
			time.Sleep(time.Second)
			g.stopGates(1)
		}, Kept, map[string]string{
			"gates": "split: gate 1 ran on up to 3 nodes for a total of 3 s in 2 periods, during isolate gary, and at other times",
		}},
		{"one owner leaves, and the next one dies", "crdt", func(_ *cluster, l, g, h *node) {
			l.log.Add(history.Record{Kind: history.Ended, Text: "left"})
			l.crash()
			time.Sleep(time.Second)
			g.startGates(1)
			time.Sleep(time.Minute)
			g.crash()
			time.Sleep(2 * time.Second)
			h.startGates(1)
		}, Kept, map[string]string{"gates": "gap: gate 1 ran on no node for a total of 3 s in 2 periods after gary died, and after larry left"}},
		{"users remove spaces after the peak", "crdt", func(w *cluster, l, _, _ *node) {
			w.share(l.enter("A"), l.enter("B"))
			time.Sleep(time.Second)
			w.share(l.exit("A"), l.set("spaces", 1, false))
		}, Kept, map[string]string{"capacity": "kept: at most 2 of 2 spaces taken"}},
		{"a vehicle leaves through a gate", "crdt", func(w *cluster, l, _, _ *node) {
			entry, exit := l.enter("A"), l.exit("A")
			w.share(entry, exit)
			l.answer(exit, gateExit, 0)
		}, Kept, map[string]string{"refusals": "none: no vehicle was refused as present, absent or full, and no gate let one in"}},
		{"two wrong refusals", "raft", func(_ *cluster, l, _, _ *node) {
			l.refuse(lot.Present, "A")
			l.answerSince(time.Now(), nil, lot.Present)
			l.refuse(lot.Present, "B")
		}, Broken, map[string]string{
			"refusals": "2: larry refused track_entry A, but by what the node had seen, the vehicle was not in the lot; and 1 more",
			"order":    "none: the answers about A contradict each other",
		}},
	})
}

// A gate must not count as ownerless just because its owner's history is missing.
func TestGateOwnerWithoutHistory(t *testing.T) {
	const noGary = ", as far as the histories show; the history of gary is incomplete"
	noGap := map[string]string{"gates": "open: a gate had no known owner for a while; the history of gary is incomplete"}
	shortGap := map[string]string{"gates": "gap: gate 1 ran on no node for 92 ms" + noGary}
	handOver := func(l, g *node) {
		l.note(g, "alive")
		l.stopGates(1)
		l.cluster.share(g.makeChange(history.Record{Kind: history.Other}))
		g.startGates(1)
		time.Sleep(20 * time.Second)
	}
	takeBack := func(l *node) {
		time.Sleep(92 * time.Millisecond)
		l.startGates(1)
	}
	checkLines(t, []lineCase{
		{"it is killed", "raft", func(_ *cluster, l, g, h *node) {
			handOver(l, g)
			g.crash().hidden = true
			l.note(g, "failed")
			takeBack(l)
			h.note(g, "failed") // must be ignored, because harry never saw gary alive
		}, Inconclusive, shortGap},
		{"it returns from a partition, and then leaves", "crdt", func(_ *cluster, l, g, _ *node) {
			handOver(l, g)
			l.note(g, "failed")
			time.Sleep(time.Second)
			l.note(g, "alive")
			g.crash().hidden = true
			l.note(g, "left")
			takeBack(l)
		}, Inconclusive, shortGap},
		{"it restarts before anyone misses it", "crdt", func(w *cluster, l, g, _ *node) {
			handOver(l, g)
			g.crash().hidden = true
			next := w.start("gary")
			next.merge(l)
			l.note(next, "alive")
			takeBack(l)
		}, Inconclusive, shortGap},
		{"it still runs", "crdt", func(_ *cluster, l, g, _ *node) {
			handOver(l, g)
			g.hidden = true
		}, Inconclusive, noGap},
		{"it joined after a gap", "crdt", func(_ *cluster, l, g, _ *node) {
			l.stopGates(1)
			takeBack(l)
			handOver(l, g)
			g.hidden = true
		}, Inconclusive, shortGap},
		{"its history has lost its beginning", "crdt", func(_ *cluster, l, g, _ *node) {
			handOver(l, g)
			h := g.history()
			g.missing = h.Records.Len()
			g.stopGates(1)
			takeBack(l)
		}, Inconclusive, shortGap},
		{"its history has lost its end", "crdt", func(_ *cluster, l, g, _ *node) {
			g.crash()
			handOver(l, g)
			l.note(g, "failed")
			takeBack(l)
		}, Inconclusive, shortGap},
	})
}
