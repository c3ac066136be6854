package clustertest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
)

// A faultModel says what the manual promises after a sequence of fault commands. It is one list in one place, so it
// needs no messages.
type faultModel struct {
	nodes        map[string]*modelNode // only those that run or are paused
	faults       []*modelFault
	isCatchingUp bool // an awake node may have missed something
}

// asleep is the pause of a node whose computer sleeps. No node lists it, and no command ends it.
const asleep = "asleep"

type modelNode struct {
	pause   string // the command that has stopped the process, or ""
	pauser  *modelNode
	until   time.Time // when the pause ends; zero if a user must end it
	clock   string    // the command that has set the clock wrong, or ""
	offset  time.Duration
	mayHave map[lot.Plate]bool // the entries for which there has been a way to this process
}

type modelFault struct {
	links    map[fault.Link]fault.Effect
	isKept   bool
	missedBy map[*modelNode]bool // the processes that may not have learned of the fault yet
}

// awake returns the sorted names of the nodes that take commands.
func (m *faultModel) awake() []string {
	names := slices.Sorted(maps.Keys(m.nodes))
	return filter(names, func(name string) bool { return m.nodes[name].pause == "" })
}

func (m *faultModel) isAnyPaused() bool { return len(m.awake()) < len(m.nodes) }

// isHealed reports whether no link fault or pause is active, and every node knows it.
func (m *faultModel) isHealed() bool {
	return len(m.faults) == 0 && !m.isAnyPaused() && !m.isCatchingUp
}

func (m *faultModel) inject(links map[fault.Link]fault.Effect, isKept bool, unplugged string) {
	m.propagate()
	f := &modelFault{links: maps.Clone(links), isKept: isKept, missedBy: make(map[*modelNode]bool)}
	for name, n := range m.nodes {
		f.missedBy[n] = n.pause != "" || name == unplugged
	}
	m.faults = append(m.faults, f)
}

func (f *modelFault) endpoints() (names []string) {
	for l := range f.links {
		names = append(names, l.From, l.To)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (m *faultModel) heal(isHealed func(*modelFault, fault.Link) bool) {
	m.faults = slices.DeleteFunc(m.faults, func(f *modelFault) bool {
		maps.DeleteFunc(f.links, func(l fault.Link, _ fault.Effect) bool { return isHealed(f, l) })
		return len(f.links) == 0
	})
}

// leaveOrRestart ends the faults that belong to the former process of a node.
func (m *faultModel) leaveOrRestart(name string) {
	m.heal(func(f *modelFault, l fault.Link) bool { return !f.isKept && (l.From == name || l.To == name) })
}

func (m *faultModel) healSelected(which node.Selection) {
	isSelected := func(name string) bool { return which.All || slices.Contains(which.Nodes, name) }
	m.propagate()
	m.heal(func(_ *modelFault, l fault.Link) bool {
		return isSelected(l.From) || isSelected(l.To) || slices.Contains(which.Links, l)
	})
	for name, n := range m.nodes {
		if isSelected(name) {
			n.clock = ""
			n.offset = 0
			if n.pause != asleep {
				n.pause = ""
			}
		}
	}
}

func (m *faultModel) start(name string) *modelNode {
	m.leaveOrRestart(name)
	m.nodes[name] = &modelNode{mayHave: make(map[lot.Plate]bool)}
	return m.nodes[name]
}

// leave also ends the pauses that the process n has begun.
func (m *faultModel) leave(name string, n *modelNode) {
	m.leaveOrRestart(name)
	for _, other := range m.nodes {
		if other.pause != "" && other.pauser == n {
			other.pause = ""
			m.isCatchingUp = true
		}
	}
}

// worst returns whether any link is cut, and the longest delay.
func (m *faultModel) worst() (worst fault.Effect) {
	for _, f := range m.faults {
		for l := range f.links {
			e, _ := m.effect(l)
			worst.Cut = worst.Cut || e.Cut
			worst.Delay = max(worst.Delay, e.Delay)
		}
	}
	return worst
}

// effect returns what all faults do to a link. isEnforced is false unless a node at one end knows of a cut.
func (m *faultModel) effect(l fault.Link) (e fault.Effect, isEnforced bool) {
	for _, f := range m.faults {
		own := f.links[l]
		e.Dup = max(e.Dup, own.Dup)
		e.Delay += own.Delay
		if own.Cut || own.Drop == 1 {
			e.Cut = true
			missedByBoth := f.missedBy[m.nodes[l.From]] && f.missedBy[m.nodes[l.To]]
			isEnforced = isEnforced || !missedByBoth
		}
	}
	return e, isEnforced
}

// propagate lets the entries travel over all links that no node cuts. A paused process gets them, too, in its sockets.
func (m *faultModel) propagate() {
	for range m.nodes {
		for from, a := range m.nodes {
			for to, b := range m.nodes {
				if _, isEnforced := m.effect(fault.Link{From: from, To: to}); !isEnforced {
					maps.Copy(b.mayHave, a.mayHave)
				}
			}
		}
	}
}

// list returns the faults that are in force, in the form of describeListed.
func (m *faultModel) list() (all []string) {
	for name, n := range m.nodes {
		for _, command := range []string{n.pause, n.clock} {
			if command != "" && command != asleep {
				all = append(all, command+" on "+name)
			}
		}
	}
	for _, f := range m.faults {
		hasLiveEndpoint := slices.ContainsFunc(f.endpoints(), func(name string) bool { return m.nodes[name] != nil })
		if f.isKept || hasLiveEndpoint {
			on := filter(f.endpoints(), func(name string) bool { return slices.Contains(m.awake(), name) })
			all = append(all, fmt.Sprint(f.links, " on ", on))
		}
	}
	slices.Sort(all)
	return all
}
