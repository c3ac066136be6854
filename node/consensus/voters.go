package consensus

import (
	"fmt"
	"slices"
	"time"

	"parking/node/consensus/raft"
)

// maxAckInterval is how recently a voter must have acknowledged a message to count as reachable. Descriptions are
// acknowledged regularly, so this detects a partition before the node loses its leader, and seconds before Serf does.
const maxAckInterval = describeInterval + 200*time.Millisecond

// A voterStatus classifies a set of voters by what this node knows about them, in order to explain why there is no
// quorum. The lists hold sorted node names.
type voterStatus struct {
	voters        int
	reachable     int      // includes this node, if it is a voter
	ended         []string // lost their logs, or restarted with different ones
	restarted     []string // subset of ended that is running with a different log
	down          []string // seen to exit, or not seen since this node started
	inMemory      []string // subset of ended and down that had no disk
	isDiskUnknown bool     // for some of ended and down, we can't tell whether they had a disk
	silent        []string // not responding, but possibly just partitioned
	unknown       int      // voters whose names we never learned, because they were gone before we joined
	informant     string   // a reachable voter that may know more, preferably one that disagrees
	disagrees     bool     // informant has a different set of voters
	qualifier     string   // appended to the rule if these are the outgoing voters
}

func (vs voterStatus) quorum() int { return vs.voters/2 + 1 }

// quorumLost reports whether too few voters still have their logs to form a quorum.
func (vs voterStatus) quorumLost() bool { return vs.voters-len(vs.ended) < vs.quorum() }

func without(names, except []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(except, name) })
}

func (vs voterStatus) rule() string {
	return fmt.Sprintf("%d of %d voters must agree%s", vs.quorum(), vs.voters, vs.qualifier)
}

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

// unheard returns the members that may be running but haven't described themselves, and so may belong to a group that
// this node doesn't know about.
func (t *transport) unheard() []string {
	names := append(t.View.Silent(), t.View.Others()...)
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool { return t.nodes[name] != nil && t.nodes[name].peer.ID != 0 })
}

// keepsLog reports whether member id is known to have a disk.
func (t *transport) keepsLog(id raft.ID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hasDisk[id]
}

// isReplaced reports whether the node that was member id is now running with a different ID and log. The caller must
// hold t.mu.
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

// currentNames is like names but omits replaced members, so that each name refers to the node's current process.
func (t *transport) currentNames(ids []raft.ID) []string {
	t.mu.Lock()
	ids = slices.DeleteFunc(slices.Clone(ids), t.isReplaced)
	t.mu.Unlock()
	return t.names(ids)
}
