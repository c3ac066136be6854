package main

import (
	"fmt"
	"maps"
	"slices"
)

// A Dot is the unique ID of a change.
type Dot struct {
	Node string // ID of the node that made the change
	Seq  int    // each node numbers its changes 1, 2, 3, ...
}

// A Change is a vehicle's entry or exit. It supersedes only the entries for that plate that its node had already seen.
// An exit therefore can't remove a concurrent entry, one that it didn't know about: the add wins.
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

// A Lot is one node's copy, or replica, of the parking lot. It is an add-wins set, a conflict-free replicated data type
// (CRDT). It just collects changes, indexed by Node and Seq, and derives the vehicles from them. Replicas with the same
// changes always agree, even if the changes arrived twice or out of order.
type Lot map[string]map[int]Change

// Record gives a local change its dot and the entries it supersedes, adds it, and returns it for sending to peers.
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

// Merge adds a change, which takes effect once all earlier changes from the same node have arrived.
func (l Lot) Merge(c Change) {
	if l[c.Node] == nil {
		l[c.Node] = map[int]Change{}
	}
	l[c.Node][c.Seq] = c
}

// Vehicles returns the parked vehicles by plate. If a plate has concurrent entries, every replica picks the same one.
func (l Lot) Vehicles() map[string]Change {
	vehicles := map[string]Change{}
	for _, entry := range l.entries() {
		vehicles[entry.Plate] = entry
	}
	return vehicles
}

// entries returns the entries that have not been superseded, sorted by dot.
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

// A Version is a version vector: for each node ID, how many of that node's changes have taken effect.
type Version map[string]int

// Version summarises which changes this replica has.
func (l Lot) Version() Version {
	v := Version{}
	for _, c := range l.Since(Version{}) {
		v[c.Node] = c.Seq
	}
	return v
}

// Since returns the changes that a replica at version v is missing, sorted by dot.
func (l Lot) Since(v Version) (delta []Change) {
	for _, node := range slices.Sorted(maps.Keys(l)) {
		for c, ok := l[node][v[node]+1]; ok; c, ok = l[node][c.Seq+1] { // stops at the first gap
			delta = append(delta, c)
		}
	}
	return delta
}
