package main

import (
	"fmt"
	"maps"
	"slices"
)

// A model is a naive add-wins set, the reference that Lot is checked against. It stores each of a replica's changes
// together with its causal history.
type model map[Dot]modelChange

type modelChange struct {
	Change
	hadSeen model
}

// plates returns the parked vehicles: those with an entry that no causally later entry or exit has superseded.
func (m model) plates() (plates []string) {
	for dot, entry := range m {
		isInside := !entry.IsExit
		for _, other := range m {
			if _, hasSeen := other.hadSeen[dot]; hasSeen && other.Plate == entry.Plate {
				isInside = false
			}
		}
		if isInside {
			plates = append(plates, entry.Plate)
		}
	}
	slices.Sort(plates)
	return slices.Compact(plates)
}

// withoutGaps returns the changes that have taken effect, dropping any that follow a gap in their node's sequence.
func (m model) withoutGaps() model {
	counted := maps.Clone(m)
	for dot := range m {
		for seq := 1; seq < dot.Seq; seq++ {
			if _, ok := m[Dot{dot.Node, seq}]; !ok {
				delete(counted, dot)
			}
		}
	}
	return counted
}

// hasAllCauses reports whether m holds every causal predecessor of its changes. While one is missing, a Lot may still
// list a superseded entry.
func (m model) hasAllCauses() bool {
	for _, c := range m {
		for dot := range c.hadSeen {
			if _, ok := m[dot]; !ok {
				return false
			}
		}
	}
	return true
}

// A world simulates a cluster without a network. Each node has a Lot, and a model to compare it with.
type world struct {
	nodes   []string
	lots    map[string]Lot
	models  map[string]model
	made    model    // every change made on any node
	changes []Change // the same changes as a list, oldest first
}

func newWorld(nodes ...string) *world {
	w := &world{nodes: nodes, lots: map[string]Lot{}, models: map[string]model{}, made: model{}}
	for _, node := range nodes {
		w.lots[node], w.models[node] = Lot{}, model{}
	}
	return w
}

func (w *world) record(node string, c Change) {
	c = w.lots[node].Record(node, c)
	w.made[c.Dot], w.changes = modelChange{c, w.models[node].withoutGaps()}, append(w.changes, c)
	w.models[node][c.Dot] = w.made[c.Dot]
}

func (w *world) deliver(to string, changes ...Change) {
	for _, c := range changes {
		w.lots[to].Merge(c)
		w.models[to][c.Dot] = w.made[c.Dot]
	}
}

// delta returns the changes that a pull would transfer.
func (w *world) delta(from, to string) []Change { return w.lots[from].Since(w.lots[to].Version()) }

func (w *world) settle() {
	for _, to := range w.nodes {
		for _, from := range w.nodes {
			w.deliver(to, w.delta(from, to)...)
		}
	}
}

func (w *world) plates(node string) []string {
	return slices.Sorted(maps.Keys(w.lots[node].Vehicles()))
}

// check compares each Lot with its model. It skips replicas that are still missing a causal dependency; see hasAllCauses.
func (w *world) check() error {
	for _, node := range w.nodes {
		if m := w.models[node].withoutGaps(); m.hasAllCauses() && !slices.Equal(w.plates(node), m.plates()) {
			return fmt.Errorf("%s lists %v, but should list %v", node, w.plates(node), m.plates())
		}
	}
	return nil
}
