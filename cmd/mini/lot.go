package main

import (
	"fmt"
	"maps"
	"slices"
)

// A Dot is the unique ID of a change.
type Dot struct {
	Node string // the ID of the node that made the change
	Seq  int    // each node numbers its changes 1, 2, 3, ...
}

// A Change is the entry or the exit of a vehicle. It supersedes the entries of that plate which its node has seen, and
// no others. So an entry survives a concurrent exit, one that has not seen it: add wins.
type Change struct {
	Dot
	Plate      string
	Gate       int
	IsExit     bool
	Supersedes []Dot
}

func (c Change) String() string {
	if c.IsExit {
		return fmt.Sprintf("%s left at gate %d", c.Plate, c.Gate)
	}
	return fmt.Sprintf("%s entered at gate %d", c.Plate, c.Gate)
}

// A Lot is one node's replica of the parking lot: an add-wins set, a conflict-free replicated data type (CRDT).
// It only collects changes, by Node and Seq, and computes the vehicles from them. So replicas with the same changes show
// the same vehicles, in whatever order and however often the changes have arrived.
type Lot map[string]map[int]Change

// Record completes a change that the given node makes, adds it, and returns it for the other replicas.
func (l Lot) Record(node string, c Change) Change {
	c.Dot = Dot{node, len(l[node]) + 1}
	for _, entry := range l.entries() {
		if entry.Plate == c.Plate {
			c.Supersedes = append(c.Supersedes, entry.Dot)
		}
	}
	l.Merge(c)
	return c
}

// Merge adds a change. It counts as soon as the replica also has all earlier changes of the same node.
func (l Lot) Merge(c Change) {
	if l[c.Node] == nil {
		l[c.Node] = map[int]Change{}
	}
	l[c.Node][c.Seq] = c
}

// Vehicles returns the entry of each plate in the lot. Of concurrent entries, all replicas choose the same one.
func (l Lot) Vehicles() map[string]Change {
	vehicles := map[string]Change{}
	for _, entry := range l.entries() {
		vehicles[entry.Plate] = entry
	}
	return vehicles
}

// entries returns the entries of vehicles that no change supersedes.
func (l Lot) entries() []Change {
	counted := l.Since(Version{})
	isSuperseded := map[Dot]bool{}
	for _, c := range counted {
		for _, dot := range c.Supersedes {
			isSuperseded[dot] = true
		}
	}
	return slices.DeleteFunc(counted, func(c Change) bool { return c.IsExit || isSuperseded[c.Dot] })
}

// A Version is a version vector. It maps the ID of each node to the Seq of its last change that counts.
type Version map[string]int

// Version returns the version vector of this replica.
func (l Lot) Version() Version {
	v := Version{}
	for _, c := range l.Since(Version{}) {
		v[c.Node] = c.Seq
	}
	return v
}

// Since returns the changes that count and that v lacks, sorted by their dots.
func (l Lot) Since(v Version) (delta []Change) {
	for _, node := range slices.Sorted(maps.Keys(l)) {
		for c, ok := l[node][v[node]+1]; ok; c, ok = l[node][c.Seq+1] { // stops at the first gap
			delta = append(delta, c)
		}
	}
	return delta
}
