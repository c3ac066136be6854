package consensus

import (
	"fmt"
	"slices"
	"time"

	"parking/lot/raft"
)

// maxAckInterval is the longest time between two answers of a voter that this node reaches. Each description gets an
// answer, so this node notices a partition before it loses its leader, and seconds before Serf does.
const maxAckInterval = describeInterval + 200*time.Millisecond

// A voterStatus says what has become of some voters, as far as this node knows. The lists have sorted names.
type voterStatus struct {
	voters        int
	reachable     int      // this node counts, too
	ended         []string // these have lost their logs, or their nodes run with other logs now
	restarted     []string // those of ended whose nodes run with other logs now
	down          []string // this node has seen their processes end, or has not met them since it started
	inMemory      []string // those of ended and down that ran without a disk
	isDiskUnknown bool     // this node can't tell whether all of ended and down had a disk
	silent        []string // these may run behind a partition
	unknown       int      // this node knows not even the names of these, because it has joined after their end
	informant     string   // a voter that answers, and may know more; if possible, one that lists other voters
	disagrees     bool     // informant lists other voters than this node
	qualifier     string   // completes the rule, if these voters count only for a while
}

func (vs voterStatus) quorum() int { return vs.voters/2 + 1 }

// quorumLost reports whether the voters that still have their logs are no majority.
func (vs voterStatus) quorumLost() bool { return vs.voters-len(vs.ended) < vs.quorum() }

// without returns the names that are not in except.
func without(names, except []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(except, name) })
}

func (vs voterStatus) rule() string {
	return fmt.Sprintf("%d of %d voters must agree%s", vs.quorum(), vs.voters, vs.qualifier)
}

// classifyVoters returns what has become of the voters.
func (t *transport) classifyVoters(voters []raft.ID) voterStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	vs := voterStatus{voters: len(voters)}
	for _, id := range voters {
		name := t.memberNames[id]
		switch p := t.nodes[name]; {
		case id == t.self.ID:
			vs.reachable++
		case p != nil && p.peer.ID == id && time.Since(p.ackedAt) <= maxAckInterval:
			vs.reachable++
			if !vs.disagrees {
				vs.informant = name
				vs.disagrees = p.peer.Voters != 0 && p.peer.Voters != t.self.Voters
			}
		case name == "":
			vs.unknown++
		case t.isReplaced(id):
			vs.ended = append(vs.ended, name)
			vs.restarted = append(vs.restarted, name)
		case t.endedMembers[id]:
			vs.ended = append(vs.ended, name)
		case p != nil, t.silentNodes[name]:
			vs.silent = append(vs.silent, name)
		default:
			vs.down = append(vs.down, name)
		}
		if slices.Contains(vs.ended, name) || slices.Contains(vs.down, name) {
			if hasDisk, isKnown := t.hasDisk[id]; !isKnown {
				vs.isDiskUnknown = true
			} else if !hasDisk {
				vs.inMemory = append(vs.inMemory, name)
			}
		}
	}
	for _, names := range [][]string{vs.ended, vs.restarted, vs.down, vs.inMemory, vs.silent} {
		slices.Sort(names)
	}
	return vs
}

// unheard returns the members that may run, but have not told this node whether they have a group.
func (t *transport) unheard() []string {
	names := append(t.View.Silent(), t.View.Others()...)
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool { return t.nodes[name] != nil && t.nodes[name].peer.ID != 0 })
}

// isReplaced reports whether the node of a member runs with another log now. The caller must hold t.mu.
func (t *transport) isReplaced(id raft.ID) bool {
	name := t.memberNames[id]
	current := t.self.ID
	if p := t.nodes[name]; p != nil {
		current = p.peer.ID
	} else if name != t.Self.Node {
		return false
	}
	return current != 0 && current != id
}

// currentNames is like names, but leaves out the members that are replaced. So a name stands for the node that runs now.
func (t *transport) currentNames(ids []raft.ID) []string {
	t.mu.Lock()
	ids = slices.DeleteFunc(slices.Clone(ids), t.isReplaced)
	t.mu.Unlock()
	return t.names(ids)
}
