package exercise

import (
	"maps"
	"slices"
	"time"

	"github.com/tidwall/gjson"
)

// longDelay is the shortest link delay that counts as blocking a message, because it outlasts a session's next few steps.
const longDelay = 100 * time.Millisecond

// A network is a snapshot of a session's nodes and active faults.
type network struct {
	running []string       // in start order; includes paused nodes
	started map[string]int // script line of each node's latest start, even if it has since exited
	paused  map[string]bool
	links   []link // a pair of nodes appears once per fault that affects it
}

// A link is one fault's effect on messages in one direction.
type link struct {
	from, to    string
	isCut       bool
	isSlow      bool // every message is delayed by at least longDelay
	dropsPushes bool
}

// parseLinks parses the JSON output of "faults".
func parseLinks(faults gjson.Result) (all []link) {
	for _, l := range faults.Get("faults.#.links|@flatten").Array() {
		minDelay := l.Get("delay_seconds").Float() - l.Get("jitter_seconds").Float()
		all = append(all, link{
			from:        l.Get("from").String(),
			to:          l.Get("to").String(),
			isCut:       l.Get("cut").Bool(),
			isSlow:      minDelay >= longDelay.Seconds(),
			dropsPushes: l.Get("drop_pushes").Bool(),
		})
	}
	return all
}

func (n network) isRunning(node string) bool { return slices.Contains(n.running, node) }

// hasSameProcess reports whether node is running in n and wasn't restarted between the two snapshots.
func (n network) hasSameProcess(node string, other network) bool {
	return n.isRunning(node) && n.started[node] == other.started[node]
}

// allNodes returns every node started so far, sorted by name.
func (n network) allNodes() []string { return slices.Sorted(maps.Keys(n.started)) }

// awake returns the running nodes that aren't paused.
func (n network) awake() []string {
	return slices.DeleteFunc(slices.Clone(n.running), func(name string) bool { return n.paused[name] })
}

// firstUnpaused picks a node to query, settling for a paused one if it must. At least one node must be running.
func (n network) firstUnpaused() string {
	if awake := n.awake(); len(awake) > 0 {
		return awake[0]
	}
	return n.running[0]
}

// has reports whether any fault on the given link satisfies effect.
func (n network) has(from, to string, effect func(link) bool) bool {
	return slices.ContainsFunc(n.links, func(l link) bool { return l.from == from && l.to == to && effect(l) })
}

func (n network) isCut(from, to string) bool {
	return n.has(from, to, func(l link) bool { return l.isCut })
}

func (n network) dropsPushes(from, to string) bool {
	return n.has(from, to, func(l link) bool { return l.dropsPushes })
}

// hasLeakyFault reports whether any fault only holds changes up: a delayed message arrives in the end, and a pull makes up
// for a dropped push.
func (n network) hasLeakyFault() bool {
	return slices.ContainsFunc(n.links, func(l link) bool { return l.isSlow || l.dropsPushes })
}

// pushReaches reports whether one node's pushes can promptly reach another, directly or by gossip. It is a breadth-first
// search in which cuts and delays apply per hop, but dropped pushes depend on the change's origin.
func (n network) pushReaches(from, to string) bool {
	reached := []string{from}
	for i := 0; i < len(reached); i++ {
		for _, next := range n.running {
			isStopped := n.paused[next] || n.dropsPushes(from, next) ||
				n.has(reached[i], next, func(l link) bool { return l.isCut || l.isSlow })
			if !isStopped && !slices.Contains(reached, next) {
				reached = append(reached, next)
			}
		}
	}
	return slices.Contains(reached, to)
}
