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

// A faultModel predicts which faults are active after each fault command, according to the manual.
type faultModel struct {
	nodes        map[string]*modelNode // running or paused
	faults       []*modelFault
	isCatchingUp bool // an awake node may have missed a fault command
}

// asleep is the value of modelNode.pause while the node's computer sleeps. Unlike a "pause", sleep can't be listed or
// ended by a command.
const asleep = "asleep"

type modelNode struct {
	pause   string // the "pause" command in force, or the constant asleep; empty if awake
	pauser  *modelNode
	until   time.Time // when the pause expires; zero if never
	clock   string    // the command that skewed the clock, or ""
	offset  time.Duration
	mayHave map[lot.Plate]bool // marker vehicles that could have reached this process; see checkMarkers
}

type modelFault struct {
	links    map[fault.Link]fault.Effect
	isKept   bool
	missedBy map[*modelNode]bool // processes that may not know of the fault yet
}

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

// leaveOrRestart clears a node's link faults, except those injected with --keep.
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

// leave models a graceful exit, which also resumes the nodes that n paused.
func (m *faultModel) leave(name string, n *modelNode) {
	m.leaveOrRestart(name)
	for _, other := range m.nodes {
		if other.pause != "" && other.pauser == n {
			other.pause = ""
			m.isCatchingUp = true
		}
	}
}

// worst summarizes all links: whether any is cut, and the longest delay.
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

// effect combines the faults on l. isEnforced reports whether there is a cut that at least one endpoint knows about.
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

// propagate models replication, spreading each node's marker vehicles to every node that it can reach. A cut blocks the
// way only if one of its endpoints knows about it. Paused nodes receive too, since their sockets buffer data.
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

// list returns the expected output of "faults", in describeListed's format.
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
