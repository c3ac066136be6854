package verdict

import (
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

// checkContains fails the test unless the given text appears in the named check's result or findings.
func checkContains(t *testing.T, r Report, check, text string) {
	t.Helper()
	for _, c := range r.Checks {
		if c.Name != check {
			continue
		}
		all := c.Word + ": " + c.Text
		for _, f := range c.Findings {
			all += "\n" + f.Text
			for _, e := range f.Events {
				all += "\n  " + e.Node + " " + e.Text
			}
		}
		if !strings.Contains(all, text) {
			t.Errorf("%s is\n%s\nwithout %q", check, all, text)
		}
	}
}

// The verdict must detect lost changes, resurrected vehicles and diverged replicas, and classify each as broken,
// allowed or inconclusive. Every case starts with three nodes and one gate, which runs on larry.
func TestChanges(t *testing.T) {
	for _, c := range []struct {
		name  string
		play  func(w *cluster, larry, gary, harry *node)
		want  map[string]Level
		check string // name of the check whose output must contain the text below
		text  string
	}{
		{"every node has the entry", func(_ *cluster, l, g, h *node) {
			e := l.acknowledge(l.enter("A"), 0)
			g.receive(e)
			h.receive(e)
		}, map[string]Level{"converged": "", "lost": "", "resurrected": "", "capacity": "", "gates": "", "refusals": ""}, "lost", "none: the nodes have 1 acknowledged change"},
		{"a node loses its own entry", func(_ *cluster, l, _, _ *node) {
			e := l.acknowledge(l.enter("A"), 0)
			delete(l.all, e.dot)
		}, map[string]Level{"lost": Broken}, "lost", "larry has lost the change"},
		{"an acknowledged entry was never recorded", func(_ *cluster, l, _, _ *node) {
			l.log.Add(history.Record{Kind: history.Answered, Text: "track_entry", Plate: "A", Gate: 1, Stamp: l.stamp})
		}, map[string]Level{"lost": Broken}, "lost", "1: larry acknowledged track_entry A, but recorded nothing"},
		{"a node takes the answer to another request for its own", func(_ *cluster, l, g, h *node) {
			e := l.acknowledge(l.enter("A"), 0)
			g.receive(e)
			h.receive(e)
			g.log.Add(history.Record{Kind: history.Answered, Text: "track_entry", Plate: "B", Host: e.host, First: e.seq, Last: e.seq})
		}, map[string]Level{"lost": Broken}, "lost", "gary acknowledged track_entry B, but the answer belongs to another change"},
		{"a node dies before another node has its entry", func(_ *cluster, _, g, _ *node) {
			g.acknowledge(g.enter("A"), 0)
			g.crash()
		}, map[string]Level{"lost": Allowed}, "lost", "gary died before another node had the change"},
		{"a node dies although another node confirmed its entry", func(_ *cluster, _, g, _ *node) {
			g.acknowledge(g.enter("A"), 1)
			g.crash()
		}, map[string]Level{"lost": Broken}, "lost", "when 1 other node had the change"},
		{"all nodes die that had an entry", func(_ *cluster, _, g, h *node) {
			h.receive(g.acknowledge(g.enter("A"), 1))
			g.crash()
			h.crash()
		}, map[string]Level{"lost": Allowed}, "lost", "only gary harry had the change, and they have died"},
		{"a live node loses the entry of a dead one", func(w *cluster, _, g, h *node) {
			e := g.acknowledge(g.enter("A"), 0)
			h.receive(e)
			g.crash()
			delete(h.all, e.dot)
			time.Sleep(time.Minute)
		}, map[string]Level{"lost": Broken}, "lost", "harry had the change and has lost it"},
		{"only an unreached node has the entry", func(_ *cluster, _, g, _ *node) {
			g.acknowledge(g.enter("A"), 0)
			g.unreached = true
		}, map[string]Level{"lost": Inconclusive, "converged": Inconclusive}, "lost", "only an unreachable node has the change"},
		{"only the node of the gate has the entry, and it is not reached", func(_ *cluster, _, g, h *node) {
			h.acknowledge(g.enter("A"), 0)
			h.crash()
			g.unreached = true
		}, map[string]Level{"lost": Inconclusive, "converged": Inconclusive}, "lost", "only an unreachable node has the change"},
		{"a node has seen an entry but does not hold it", func(_ *cluster, l, g, _ *node) {
			e := l.enter("A")
			g.receive(e)
			g.removed[e.dot] = true
		}, map[string]Level{"lost": Broken, "converged": Inconclusive}, "lost", "gary has seen that A came in on larry, but lacks the vehicle"},
		{"a node undoes an exit", func(_ *cluster, l, g, _ *node) {
			e := l.enter("A")
			g.receive(e)
			l.receive(g.exit("A"))
			delete(l.removed, e.dot)
		}, map[string]Level{"resurrected": Broken, "converged": Inconclusive}, "resurrected", "larry still has an entry of A that gary removed when A went out"},
		{"a node holds an entry that it has not seen", func(w *cluster, l, _, _ *node) {
			l.enter("A")
			w.e.States = []NodeState{{Host: l.host}}
			w.e.States[0].AddEntries(entry(l.host, 3, "A"))
			l.crash()
		}, map[string]Level{"resurrected": Broken, "converged": Inconclusive}, "resurrected", "reports that it has not seen this entry"},
		{"an exit keeps a concurrent entry", func(_ *cluster, l, g, h *node) {
			a := l.enter("A")
			g.receive(a)
			b := h.enter("A")
			x := g.exit("A")
			for _, n := range []*node{l, g, h} {
				n.receive(x, b, a)
			}
		}, map[string]Level{"lost": "", "resurrected": "", "converged": ""}, "resurrected", "1 exit, and no vehicle came back without a new entry"},
		{"an exit removes a concurrent entry", func(_ *cluster, l, g, h *node) {
			a := l.enter("A")
			g.receive(a)
			b := h.enter("A")
			x := g.exit("A")
			for _, n := range []*node{l, g, h} {
				n.receive(x, b, a)
				n.removed[b.dot] = true
			}
		}, map[string]Level{"lost": Broken, "converged": ""}, "lost", "came in on harry, but lacks the vehicle"},
		{"an exit dies with its node, but not the entry after it", func(_ *cluster, l, g, h *node) {
			a := l.enter("A")
			for _, n := range []*node{g, h} {
				n.receive(a)
			}
			g.exit("A")
			b := g.enter("A")
			l.receive(b)
			h.receive(b)
			g.crash()
		}, map[string]Level{"lost": "", "resurrected": "", "converged": ""}, "", ""},
		{"no node made the entry", func(_ *cluster, l, g, h *node) {
			c := &mutation{dot: dot{l.host, 9}, Record: history.Record{Kind: history.Entered, Plate: "GHOST"}}
			for _, n := range []*node{l, g, h} {
				n.apply(c)
			}
		}, map[string]Level{"lost": Broken, "converged": ""}, "lost", "GHOST"},
		{"a node holds an entry with another plate", func(_ *cluster, l, g, h *node) {
			c := l.enter("A")
			g.receive(c)
			other := *c
			other.Plate = "B"
			h.receive(&other)
		}, map[string]Level{"lost": Broken, "converged": Broken}, "lost", "A"},
		{"the earlier initial settings win", func(w *cluster, l, g, h *node) {
			time.Sleep(time.Second)
			n := w.start("curly")
			c, d := n.set("spaces", 7, true), n.set("gates", 2, true)
			for _, o := range []*node{l, g, h} {
				o.receive(c, d)
			}
			n.merge(l)
		}, map[string]Level{"lost": "", "converged": ""}, "", ""},
		{"two nodes bootstrap the lot at once", func(w *cluster, l, g, h *node) {
			n, m := w.start("curly"), w.start("moe")
			all := []*mutation{n.set("spaces", 7, true), m.set("spaces", 8, true)}
			for _, o := range w.nodes {
				o.receive(all...)
				o.merge(l)
			}
		}, map[string]Level{"lost": "", "converged": ""}, "", ""},
		{"a later setting wins over the initial one", func(w *cluster, l, g, h *node) {
			s := g.set("spaces", 7, false)
			time.Sleep(time.Second)
			n := w.start("curly")
			c, d := n.set("spaces", 9, true), n.set("gates", 1, true)
			for _, o := range w.nodes {
				o.receive(s, c, d)
			}
			n.merge(l)
		}, map[string]Level{"lost": "", "converged": ""}, "", ""},
		{"no node applies a setting", func(_ *cluster, l, g, h *node) {
			s := l.set("spaces", 7, false)
			g.receive(s)
			h.receive(s)
			s.Kind = history.Other // all replicas share s, so this hides the setting from them
			for _, n := range []*node{l, g, h} {
				for d := range n.removed {
					delete(n.removed, d)
				}
			}
		}, map[string]Level{"lost": Broken, "converged": ""}, "lost", "has the setting spaces 100, but the changes that it has seen set it to 7"},
		{"the beginning of a history is missing", func(_ *cluster, l, g, h *node) {
			for _, p := range []lot.Plate{"A", "B", "C"} {
				c := l.enter(p)
				g.receive(c)
				h.receive(c)
			}
			l.missing = 4
		}, map[string]Level{"lost": Inconclusive, "gates": Inconclusive, "resurrected": Inconclusive, "refusals": Inconclusive, "capacity": Inconclusive}, "lost", "the history of larry is incomplete"},
		{"a history is damaged", func(_ *cluster, l, g, h *node) {
			c := l.enter("A")
			g.receive(c)
			h.receive(c)
			g.damaged = true
		}, map[string]Level{"lost": Inconclusive, "gates": Inconclusive, "resurrected": Inconclusive, "refusals": Inconclusive, "capacity": Inconclusive}, "lost", "the history of gary is incomplete"},
		{"a dead node has no history", func(_ *cluster, l, g, h *node) {
			c := g.enter("A")
			l.receive(c)
			h.receive(c)
			g.crash().hidden = true
		}, map[string]Level{"lost": Inconclusive, "gates": Inconclusive, "resurrected": Inconclusive, "refusals": Inconclusive, "capacity": Inconclusive}, "lost", "the history of gary is incomplete"},
		{"a live node has no history", func(_ *cluster, _, g, _ *node) {
			g.enter("A")
			g.hidden = true
		}, map[string]Level{"lost": Inconclusive, "gates": Inconclusive, "resurrected": Inconclusive, "refusals": Inconclusive, "capacity": Inconclusive, "converged": Inconclusive}, "lost", "the history of gary is incomplete"},
		{"states differ during a fault", func(_ *cluster, l, _, _ *node) {
			l.enter("A")
			l.injectFault(1, "partition larry | gary harry")
		}, map[string]Level{"converged": Allowed}, "converged", "while faults are active"},
		{"states differ for long", func(w *cluster, l, _, _ *node) {
			l.enter("A")
			w.e.Waited = true
		}, map[string]Level{"converged": Broken}, "converged", "still have different states, although no fault is active"},
		{"states differ while they change", func(w *cluster, l, _, _ *node) {
			l.enter("A")
			w.e.Waited, w.e.Writing = true, true
		}, map[string]Level{"converged": Inconclusive}, "", ""},
		{"states differ although the nodes have seen the same changes", func(_ *cluster, l, g, h *node) {
			e := l.enter("A")
			g.receive(e)
			h.receive(e)
			g.removed[e.dot] = true
		}, map[string]Level{"converged": Broken, "lost": Broken}, "converged", "although they have seen the same changes"},
		{"a node is not reached", func(_ *cluster, _, g, _ *node) { g.unreached = true }, map[string]Level{"converged": Inconclusive}, "converged", "cannot reach gary"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				larry, gary, harry := w.startThree(100)
				time.Sleep(time.Second)
				c.play(w, larry, gary, harry)
				r := w.check(c.want)
				want := Kept
				for _, l := range c.want {
					switch {
					case l == Broken:
						want = Broken
					case l == Inconclusive && want != Broken:
						want = Inconclusive
					}
				}
				if r.Outcome != want {
					t.Errorf("outcome %s, want %s", r.Outcome, want)
				}
				if c.text != "" {
					checkContains(t, r, c.check, c.text)
				}
			})
		})
	}
}
