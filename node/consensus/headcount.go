package consensus

import (
	"fmt"
	"slices"
	"time"

	"parking/lot/raft"
)

// answerInterval is the longest time between two answers of a voter that this node reaches. Each description gets an
// answer, so this node notices a partition before it loses its leader, and seconds before Serf does.
const answerInterval = describeInterval + 200*time.Millisecond

// A headcount says what has become of some voters, as far as this node knows. The lists have sorted names.
type headcount struct {
	voters    int
	answering int      // this node counts, too
	ended     []string // these have lost their logs, or their nodes run with other logs now
	restarted []string // those of ended whose nodes run with other logs now
	down      []string // this node has seen their processes end, or has not met them since it started
	inMemory  []string // those of ended and down that ran without a disk
	isUnsure  bool     // this node can't tell whether all of ended and down had a disk
	silent    []string // these may run behind a partition
	unmet     int      // this node knows not even the names of these, because it has joined after their end
	informant string   // a voter that answers, and may know more; if possible, one that lists other voters
	disagrees bool     // informant lists other voters than this node
	when      string   // completes the rule, if these voters count only for a while
}

func (c headcount) quorum() int { return c.voters/2 + 1 }

// isHopeless reports whether the voters that still have their logs are no majority.
func (c headcount) isHopeless() bool { return c.voters-len(c.ended) < c.quorum() }

// without returns the names that are not in except.
func without(names, except []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(except, name) })
}

func (c headcount) rule() string {
	return fmt.Sprintf("%d of %d voters must agree%s", c.quorum(), c.voters, c.when)
}

// count returns what has become of the voters.
func (n *network) count(voters []raft.ID) headcount {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := headcount{voters: len(voters)}
	for _, id := range voters {
		name := n.memberNames[id]
		switch o := n.nodes[name]; {
		case id == n.self.ID:
			c.answering++
		case o != nil && o.peer.ID == id && time.Since(o.answeredAt) <= answerInterval:
			c.answering++
			if !c.disagrees {
				c.informant, c.disagrees = name, o.peer.Voters != 0 && o.peer.Voters != n.self.Voters
			}
		case name == "":
			c.unmet++
		case n.isReplaced(id):
			c.ended, c.restarted = append(c.ended, name), append(c.restarted, name)
		case n.endedMembers[id]:
			c.ended = append(c.ended, name)
		case o != nil, n.silentNodes[name]:
			c.silent = append(c.silent, name)
		default:
			c.down = append(c.down, name)
		}
		if slices.Contains(c.ended, name) || slices.Contains(c.down, name) {
			if hasDisk, isKnown := n.hasDisk[id]; !isKnown {
				c.isUnsure = true
			} else if !hasDisk {
				c.inMemory = append(c.inMemory, name)
			}
		}
	}
	for _, names := range [][]string{c.ended, c.restarted, c.down, c.inMemory, c.silent} {
		slices.Sort(names)
	}
	return c
}

// unheard returns the members that may run, but have not told this node whether they have a group.
func (n *network) unheard() []string {
	names := append(n.View.Silent(), n.View.Others()...)
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool { return n.nodes[name] != nil && n.nodes[name].peer.ID != 0 })
}

// isReplaced reports whether the node of a member runs with another log now. The caller must hold n.mu.
func (n *network) isReplaced(id raft.ID) bool {
	name, current := n.memberNames[id], n.self.ID
	if o := n.nodes[name]; o != nil {
		current = o.peer.ID
	} else if name != n.Self.Node {
		return false
	}
	return current != 0 && current != id
}

// currentNames is like names, but leaves out the members that are replaced. So a name stands for the node that runs now.
func (n *network) currentNames(ids []raft.ID) []string {
	n.mu.Lock()
	ids = slices.DeleteFunc(slices.Clone(ids), n.isReplaced)
	n.mu.Unlock()
	return n.names(ids)
}
