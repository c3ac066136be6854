package verdict

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

type scenario struct {
	name     string
	play     func(w *cluster, larry, gary, harry *node)
	want     map[string]Level
	outcome  Level
	check    string
	contains []string
}

func run(t *testing.T, spaces int, all []scenario) {
	for _, c := range all {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				larry, gary, harry := w.startThree(spaces)
				time.Sleep(time.Second)
				c.play(w, larry, gary, harry)
				r := w.check(c.want)
				if r.Outcome != c.outcome {
					t.Errorf("outcome %s, want %s", r.Outcome, c.outcome)
				}
				for _, text := range c.contains {
					checkContains(t, r, c.check, text)
				}
			})
		})
	}
}

func TestGates(t *testing.T) {
	const cut = "partition larry | gary harry"
	split := func(d time.Duration) func(w *cluster, l, g, h *node) {
		return func(_ *cluster, l, g, _ *node) {
			g.startGates(1)
			time.Sleep(d)
			g.stopGates(1)
			time.Sleep(time.Minute)
		}
	}
	run(t, 100, []scenario{
		{"one owner for each gate", func(*cluster, *node, *node, *node) { time.Sleep(time.Minute) }, map[string]Level{"gates": ""}, Kept, "gates", []string{"one each: each gate always ran on one node"}},
		{"two owners during a fault", func(w *cluster, l, g, h *node) {
			for _, n := range []*node{l, g, h} {
				n.injectFault(1, cut)
			}
			time.Sleep(20 * time.Second)
			g.startGates(1)
			time.Sleep(100 * time.Second)
			for _, n := range []*node{l, g, h} {
				n.heal(1)
			}
			time.Sleep(time.Second)
			g.stopGates(1)
			time.Sleep(time.Minute)
		}, map[string]Level{"gates": Allowed}, Kept, "gates", []string{"split: gate 1 ran on two nodes for 101 s, during " + cut, "gary gate 1 started", "gary gate 1 stopped"}},
		{"ran on two nodes for long after the heal", func(w *cluster, l, g, h *node) {
			l.injectFault(1, cut)
			g.startGates(1)
			time.Sleep(20 * time.Second)
			l.heal(1)
			time.Sleep(11 * time.Second)
			g.stopGates(1)
			time.Sleep(time.Minute)
		}, map[string]Level{"gates": Broken}, Broken, "gates", []string{"ran on two nodes for 31 s, beginning during " + cut}},
		{"two owners without a fault", split(20 * time.Second), map[string]Level{"gates": Broken}, Broken, "gates", []string{"split: gate 1 ran on two nodes for 20 s"}},
		{"ran on two nodes for a moment", split(time.Second), map[string]Level{"gates": Allowed}, Kept, "gates", []string{"ran on two nodes for 1 s"}},
		{"two owners, and a damaged history", func(w *cluster, l, g, h *node) {
			split(20*time.Second)(w, l, g, h)
			h.damaged = true
		}, map[string]Level{"gates": Inconclusive, "lost": Inconclusive, "resurrected": Inconclusive, "capacity": Inconclusive, "refusals": Inconclusive}, Inconclusive, "gates", nil},
		{"hand-overs of 4 ms", func(_ *cluster, l, g, _ *node) {
			l.stopGates(1)
			time.Sleep(4 * time.Millisecond)
			g.startGates(1)
			time.Sleep(time.Second)
			l.startGates(1)
			time.Sleep(4 * time.Millisecond)
			g.stopGates(1)
			time.Sleep(time.Second)
		}, map[string]Level{"gates": ""}, Kept, "gates", []string{"one each"}},
		{"ran on no node for a moment after a death", func(_ *cluster, l, g, h *node) {
			l.crash()
			time.Sleep(1500 * time.Millisecond)
			g.startGates(1)
			time.Sleep(time.Second)
		}, map[string]Level{"gates": Allowed}, Kept, "gates", []string{"gap: gate 1 ran on no node for 1.5 s after larry died", "gate 1 ran on no node for 1.5 s after larry died"}},
		{"ran on no node for long after a death", func(_ *cluster, l, g, h *node) {
			l.crash()
			time.Sleep(21 * time.Second)
			g.startGates(1)
			time.Sleep(time.Second)
		}, map[string]Level{"gates": Broken}, Broken, "gates", []string{"ran on no node for 21 s after larry died"}},
		{"the number of gates is lost with the node that set it", func(_ *cluster, l, g, h *node) {
			g.set("gates", 3, false)
			g.startGates(2)
			g.startGates(3)
			time.Sleep(time.Second)
			g.crash()
			time.Sleep(time.Minute)
		}, map[string]Level{"gates": ""}, Kept, "gates", []string{"one each"}},
		{"the number of gates survives the node that set it", func(_ *cluster, l, g, h *node) {
			l.receive(g.set("gates", 3, false))
			g.startGates(2)
			g.startGates(3)
			time.Sleep(time.Second)
			g.crash()
			time.Sleep(time.Minute)
			h.merge(l)
			l.startGates(2)
			l.startGates(3)
		}, map[string]Level{"gates": Broken}, Broken, "gates", []string{"ran on no node for 60 s after gary died"}},
		{"ran on no node for long, but a node without a history may have run the gate", func(_ *cluster, l, g, h *node) {
			l.stopGates(1)
			n := h.cluster.start("curly")
			n.hidden = true
			g.receive(n.makeChange(history.Record{Kind: history.Other})) // stands for curly's claim to the gate
			n.crash()
			time.Sleep(30 * time.Second)
			l.merge(g)
			h.merge(g)
			g.startGates(1)
		}, map[string]Level{"gates": Inconclusive, "lost": Inconclusive, "resurrected": Inconclusive, "capacity": Inconclusive, "refusals": Inconclusive}, Inconclusive, "gates", []string{"the history of curly is incomplete"}},
		{"no node lives for an hour", func(w *cluster, l, g, h *node) {
			l.crash()
			g.crash()
			h.crash()
			time.Sleep(time.Hour)
			n := w.start("larry")
			n.set("spaces", 100, true)
			n.set("gates", 1, true)
			n.startGates(1)
			time.Sleep(time.Second)
		}, map[string]Level{"gates": ""}, Kept, "gates", nil},
		{"gates are removed and added", func(_ *cluster, l, g, h *node) {
			all := []*mutation{l.set("gates", 3, false)}
			l.startGates(2, 3)
			time.Sleep(time.Second)
			all = append(all, l.set("gates", 2, false))
			l.stopGates(3)
			time.Sleep(time.Minute)
			all = append(all, l.set("gates", 4, false))
			g.startGates(3, 4)
			time.Sleep(time.Second)
			g.receive(all...)
			h.receive(all...)
		}, map[string]Level{"gates": ""}, Kept, "gates", []string{"one each"}},
		{"an added gate never starts", func(_ *cluster, l, g, h *node) {
			s := l.set("gates", 2, false)
			g.receive(s)
			h.receive(s)
			time.Sleep(time.Second)
			w := l.cluster
			w.e.Waited = true
		}, map[string]Level{"gates": Broken}, Broken, "gates", []string{"gate 2 runs on no node, although no fault is active"}},
		{"two owners at the end", func(w *cluster, l, g, h *node) {
			g.startGates(1)
			time.Sleep(time.Second)
		}, map[string]Level{"gates": Inconclusive}, Inconclusive, "gates", []string{"gate 1 runs on larry gary at the same time"}},
		{"two owners at the end for long", func(w *cluster, l, g, h *node) {
			g.startGates(1)
			time.Sleep(time.Second)
			w.e.Waited = true
		}, map[string]Level{"gates": Broken}, Broken, "gates", []string{"split: gate 1 runs on larry gary at the same time, although no fault is active"}},
		{"two owners at the end during a fault", func(w *cluster, l, g, h *node) {
			l.injectFault(1, cut)
			g.startGates(1)
			time.Sleep(time.Hour)
			w.e.Waited = true
		}, map[string]Level{"gates": Allowed}, Kept, "gates", []string{"ran on two nodes for 3600 s", cut}},
	})
}

func TestCapacity(t *testing.T) {
	firstMinute := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Local().Format("15:04:") // the minute in which synctest's clock starts
	enter := func(n *node, all ...lot.Plate) (out []*mutation) {
		for _, p := range all {
			out = append(out, n.enter(p))
		}
		return out
	}
	run(t, 2, []scenario{
		{"a full lot", func(w *cluster, l, g, h *node) {
			all := enter(l, "A", "B")
			time.Sleep(time.Second)
			all = append(all, l.exit("A"))
			all = append(all, enter(l, "C")...) // no time passes after A's exit, but the lot must not count as overfull
			g.receive(all...)
			h.receive(all...)
		}, map[string]Level{"capacity": ""}, Kept, "capacity", []string{"kept: at most 2 of 2 spaces taken"}},
		{"the lot stays too full after a fault", func(w *cluster, l, g, h *node) {
			l.injectFault(1, "partition larry | gary harry")
			all := append(enter(l, "A", "B"), enter(g, "C")...)
			time.Sleep(8 * time.Second)
			l.heal(1)
			for _, n := range []*node{l, g, h} {
				n.receive(all...)
			}
			time.Sleep(time.Millisecond)
		}, map[string]Level{"capacity": Allowed}, Kept, "capacity", []string{"over: up to 3 vehicles in 2 spaces for 8 s, since partition larry | gary harry"}},
		{"both sides of a partition fill the lot", func(w *cluster, l, g, h *node) {
			l.injectFault(1, "partition larry | gary harry")
			a, b := enter(l, "A", "B"), enter(g, "C", "D")
			time.Sleep(8 * time.Second)
			c := append(a, b...)
			c = append(c, l.exit("A"), g.exit("C"))
			l.heal(1)
			for _, n := range []*node{l, g, h} {
				n.receive(c...)
			}
			time.Sleep(time.Minute)
		}, map[string]Level{"capacity": Allowed}, Kept, "capacity", []string{"over: up to 4 vehicles in 2 spaces for 8 s", "partition larry | gary harry", "up to 4 vehicles in 2 spaces for 8 s (" + firstMinute, "gary D came in"}},
		{"two entries of one plate are one vehicle", func(w *cluster, l, g, h *node) {
			all := append(enter(l, "A", "B"), enter(g, "A", "B")...)
			for _, n := range []*node{l, g, h} {
				n.receive(all...)
			}
		}, map[string]Level{"capacity": ""}, Kept, "capacity", []string{"kept: at most 2 of 2 spaces taken"}},
		{"too many vehicles twice, and still at the end", func(w *cluster, l, g, h *node) {
			all := enter(l, "A", "B", "C")
			time.Sleep(2 * time.Second)
			all = append(all, l.exit("C"))
			time.Sleep(2 * time.Second)
			all = append(all, enter(g, "D", "E")...)
			time.Sleep(3 * time.Second)
			g.receive(all...)
			l.receive(all...)
			h.receive(all...)
		}, map[string]Level{"capacity": Allowed}, Kept, "capacity", []string{"4 vehicles in 2 spaces for a total of 5 s"}},
		{"too many vehicles after the number of spaces is reduced", func(w *cluster, l, g, h *node) {
			all := enter(l, "A", "B")
			time.Sleep(time.Second)
			all = append(all, l.set("spaces", 1, false))
			time.Sleep(time.Second)
			all = append(all, l.set("spaces", 3, false))
			time.Sleep(time.Second)
			g.receive(all...)
			h.receive(all...)
		}, map[string]Level{"capacity": Allowed}, Kept, "capacity", []string{"over: up to 2 vehicles in 1 space for 1 s", "larry set spaces"}},
		{"entries are lost with their node", func(w *cluster, l, g, h *node) {
			enter(g, "A", "B")
			time.Sleep(time.Second)
			g.crash()
			time.Sleep(time.Second)
			h.receive(enter(l, "C", "D")...)
			time.Sleep(time.Second)
		}, map[string]Level{"capacity": ""}, Kept, "capacity", []string{"kept: at most 2 of 2 spaces taken"}},
		{"an exit is lost with its node", func(w *cluster, l, g, h *node) {
			all := enter(l, "A", "B")
			g.receive(all...)
			g.exit("A")
			g.crash()
			time.Sleep(time.Second)
			all = append(all, enter(l, "C")...)
			time.Sleep(time.Second)
			h.receive(all...)
		}, map[string]Level{"capacity": Allowed}, Kept, "capacity", []string{"over: up to 3 vehicles in 2 spaces for 1 s"}},
	})
}

func TestRefusals(t *testing.T) {
	through := func(n *node, p lot.Plate) *mutation {
		c := n.enter(p)
		n.answer(c, gateEnter, 0)
		return c
	}
	run(t, 2, []scenario{
		{"right refusals", func(w *cluster, l, g, h *node) {
			a := through(l, "A")
			l.refuse(lot.Present, "A")
			g.refuse(lot.Absent, "A") // correct, because gary hasn't seen the entry yet
			g.receive(a)
			g.refuse(lot.Present, "A")
			b := through(g, "B")
			g.refuse(lot.Full, "C")
			x := g.exit("A")
			g.refuse(lot.Absent, "A")
			l.receive(b, x)
			h.receive(a, b, x)
		}, map[string]Level{"refusals": ""}, Kept, "refusals", []string{"fair: 7 vehicles admitted or refused correctly, given what each node knew"}},
		{"a node wrongly refuses a plate as present", func(w *cluster, l, g, h *node) {
			l.refuse(lot.Present, "A")
		}, map[string]Level{"refusals": Broken}, Broken, "refusals", []string{"larry refused track_entry A, but by what the node had seen, the vehicle was not in the lot"}},
		{"a node wrongly refuses a plate as absent", func(w *cluster, l, g, h *node) {
			a := l.enter("A")
			g.receive(a)
			h.receive(a)
			g.refuse(lot.Absent, "A")
		}, map[string]Level{"refusals": Broken}, Broken, "refusals", []string{"by what the node had seen, the vehicle was in the lot"}},
		{"a node wrongly refuses a plate as the lot is not full", func(w *cluster, l, g, h *node) {
			a := l.enter("A")
			g.receive(a)
			h.receive(a)
			l.refuse(lot.Full, "B")
		}, map[string]Level{"refusals": Broken}, Broken, "refusals", []string{"1 of 2 spaces were taken"}},
		{"the lot is full after the number of spaces is reduced", func(w *cluster, l, g, h *node) {
			a, s := l.enter("A"), h.set("spaces", 1, false)
			l.receive(s)
			g.receive(a, s)
			h.receive(a)
			l.refuse(lot.Full, "B")
		}, map[string]Level{"refusals": ""}, Kept, "refusals", nil},
		{"a gate lets a vehicle into a full lot", func(w *cluster, l, g, h *node) {
			all := []*mutation{through(l, "A"), through(l, "B"), through(l, "C")}
			g.receive(all...)
			h.receive(all...)
		}, map[string]Level{"refusals": Broken}, Broken, "refusals", []string{"gate 1 on larry let C in when 2 of 2 spaces were taken"}},
		{"gates on two nodes fill the lot at once", func(w *cluster, l, g, h *node) {
			a := []*mutation{through(l, "A"), through(l, "B")}
			b := []*mutation{through(g, "C"), through(g, "D")}
			for _, n := range []*node{l, g, h} {
				n.receive(a...)
				n.receive(b...)
			}
		}, map[string]Level{"refusals": "", "capacity": Allowed}, Kept, "refusals", nil},
		{"track_entry may overfill the lot", func(w *cluster, l, g, h *node) {
			all := []*mutation{l.enter("A"), l.enter("B"), l.acknowledge(l.enter("C"), 0)}
			g.receive(all...)
			h.receive(all...)
		}, map[string]Level{"refusals": "", "capacity": Allowed}, Kept, "refusals", nil},
		{"an exit removes only one of two concurrent entries", func(w *cluster, l, g, h *node) {
			a, b := l.enter("A"), g.enter("A")
			h.receive(a)
			x := h.exit("A")
			l.receive(b, x) // the exit removes larry's entry, but not gary's
			l.refuse(lot.Present, "A")
			g.receive(a, x)
			h.receive(b)
			h.refuse(lot.Present, "A")
		}, map[string]Level{"refusals": ""}, Kept, "refusals", nil},
	})
}
