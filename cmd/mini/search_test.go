package main

import (
	"fmt"
	"slices"
	"strings"
)

// A step is one action in a story. The sentence field describes it in failure reports.
type step struct {
	sentence string
	do       func(*world)
}

// play replays a story in a fresh world, so that the search never has to copy a Lot.
func play(nodes []string, story []step) *world {
	w := newWorld(nodes...)
	for _, s := range story {
		s.do(w)
	}
	return w
}

// nextSteps returns everything that can happen next: a node records a change, receives an earlier one by gossip, or pulls.
func nextSteps(w *world) (steps []step) {
	add := func(do func(*world), format string, args ...any) {
		steps = append(steps, step{fmt.Sprintf(format, args...), do})
	}
	plates := []string{"TAXI", "BLUE"}[:min(len(w.changes)+1, 2)] // the plates are interchangeable, so always start with TAXI
	for _, node := range w.nodes {
		for _, plate := range plates {
			c := Change{Plate: plate, IsExit: slices.Contains(w.plates(node), plate)}
			add(func(w *world) { w.record(node, c) }, "%s records %s.", node, nameChange(c))
		}
		for i, c := range w.changes {
			if c.Node != node {
				add(func(w *world) { w.deliver(node, w.changes[i]) }, "Gossip brings %s %s (%s %d).", node, nameChange(c), c.Node, c.Seq)
			}
		}
		for _, from := range w.nodes {
			if from != node && len(w.changes) > 0 {
				add(func(w *world) { w.deliver(node, w.delta(from, node)...) }, "%s pulls from %s.", node, from)
			}
		}
	}
	return steps
}

func nameChange(c Change) string {
	if c.IsExit {
		return "the exit of " + c.Plate
	}
	return "the entry of " + c.Plate
}

// search tries every story up to the given length, and describes the first that fails. It returns "" if none does. The
// search is breadth-first, so it finds a shortest failure.
func search(length int, nodes ...string) string {
	for queue := [][]step{nil}; len(queue) > 0; queue = queue[1:] {
		story := queue[0]
		w := play(nodes, story)
		if err := w.check(); err != nil {
			return tell(story, w, err)
		}
		if len(story) < length {
			for _, next := range nextSteps(w) {
				queue = append(queue, append(slices.Clip(story), next))
			}
		}
	}
	return ""
}

// tell formats a failing story, and notes whether the replicas recover once they have all pulled.
func tell(story []step, w *world, failure error) string {
	var text strings.Builder
	for i, s := range story {
		fmt.Fprintf(&text, "%d. %s\n", i+1, s.sentence)
	}
	fmt.Fprintf(&text, "Now %v.\nAfter all nodes have pulled, ", failure)
	w.settle()
	first, right := w.plates(w.nodes[0]), w.made.plates()
	switch other := slices.IndexFunc(w.nodes, func(node string) bool { return !slices.Equal(w.plates(node), first) }); {
	case other >= 0:
		fmt.Fprintf(&text, "they differ: %s lists %v, and %s %v.", w.nodes[0], first, w.nodes[other], w.plates(w.nodes[other]))
	case slices.Equal(first, right):
		text.WriteString("they are right again.")
	case slices.ContainsFunc(right, func(plate string) bool { return !slices.Contains(first, plate) }):
		fmt.Fprintf(&text, "they agree on %v, but have lost a vehicle.", first)
	default:
		fmt.Fprintf(&text, "they agree on %v, but keep a vehicle that has left.", first)
	}
	return text.String()
}
