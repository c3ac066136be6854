package exercise

import (
	"maps"
	"slices"
	"time"

	"github.com/tidwall/gjson"
)

// longDelay is the shortest delay that counts as stopping a message. The next steps of a session take less time.
const longDelay = 100 * time.Millisecond

// A network says which nodes run at one moment of a session, and which faults are active between them.
type network struct {
	running []string        // in the order of their start
	started map[string]int  // for each node that the session has started, the line of its latest start
	paused  map[string]bool // running nodes whose processes are paused
	links   []link          // one for each fault and each link that this fault affects
}

// A link is the effect of one fault on the messages from one node to another.
type link struct {
	from, to    string
	isCut       bool
	isSlow      bool // messages need at least longDelay
	dropsPushes bool
}

// parseLinks returns the links in an answer of the command faults.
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

// hasSameProcess reports whether a node runs, and has the same process as at another moment.
func (n network) hasSameProcess(node string, other network) bool {
	return n.isRunning(node) && n.started[node] == other.started[node]
}

// allNodes returns the sorted names of all nodes that the session has started so far.
func (n network) allNodes() []string { return slices.Sorted(maps.Keys(n.started)) }

// firstUnpaused returns the first running node that is not paused, or else the first node. At least one node must run.
func (n network) firstUnpaused() string {
	for _, name := range n.running {
		if !n.paused[name] {
			return name
		}
	}
	return n.running[0]
}

// has reports whether a fault has some effect on the messages from one node to another.
func (n network) has(from, to string, effect func(link) bool) bool {
	return slices.ContainsFunc(n.links, func(l link) bool { return l.from == from && l.to == to && effect(l) })
}

func (n network) isCut(from, to string) bool {
	return n.has(from, to, func(l link) bool { return l.isCut })
}

func (n network) dropsPushes(from, to string) bool {
	return n.has(from, to, func(l link) bool { return l.dropsPushes })
}

// pushReaches reports whether the changes that one node pushes can reach another node at once, directly or through others.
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
