package node

import (
	"encoding/binary"
	"strings"

	"parking/lot"
	"parking/node/core/join"
	"parking/node/core/lifecycle"
	"parking/node/member"
)

// Readiness answers readiness probes. A node is ready if it has joined the nodes that it found, has their state, and is
// not leaving. With the ledger "raft", it must also take part in the Raft group. While this node is ready, an operator
// can restart another one. If it is not ready, the result why names what the node waits for. Readiness does not block,
// and may be called before Run.
func (n *Node) Readiness() (ready bool, why string) {
	s := n.Life.State()
	others := n.View.Others()
	if len(others) > 0 {
		s = s.Solve(lifecycle.Conflicted) // no name conflict, because live members accept this node
	}
	// A node cannot finish meeting its members or catching up while it lacks the lot or its group, so those causes come first.
	switch synced := s.Solve(lifecycle.Syncing); {
	case synced.Phase() == lifecycle.Empty:
		return false, synced.Reason() + "; " + join.AdviseOnSilence(n.Joiner)
	case synced.Phase() == lifecycle.Ready && n.raftLedger != nil:
		if awaited := n.raftLedger.Awaited(); awaited != "" {
			return false, awaited
		}
	}
	if s.Phase() == lifecycle.Ready && n.Joiner.IsJoining() && len(n.Controller.Running()) == 0 {
		return false, "meeting " + strings.Join(others, " ")
	}
	return s.Phase() == lifecycle.Ready, s.Reason()
}

// Gauges are the current values of one node, for its metrics.
type Gauges struct {
	Ready bool // the node should get work
	Known bool // all fields have values; while Known is false, only Ready and Faults have them

	// These values are equal on all nodes once the nodes have converged.
	Spaces lot.Spaces
	Gates  int    // the lot's number of gates
	Digest uint64 // the first 48 bits of the replica's digest

	// These values differ between nodes.
	Here     int            // the number of gates that run on this node
	Members  map[string]int // the number of members, including this node, by status
	Lag      uint64         // how many changes this node lacks, although it has later changes of the same processes
	Waiting  int            // the number of changes that this node still has to push to other nodes
	Queued   int            // the number of Serf events that wait to be gossiped
	Faults   int            // the number of active faults that this node stores
	CanWrite bool           // the ledger takes writes at this node; false only without the majority that "raft" needs
	Sent     member.Traffic
}

// Statuses returns the keys of Gauges.Members: all statuses that a member can have.
func Statuses() []string {
	return []string{string(member.Alive), string(member.Leaving), string(member.Left), string(member.Failed)}
}

// Gauges returns the current values. It may be called at any time, and locks the replica only for a moment.
func (n *Node) Gauges() (g Gauges) {
	g.Faults = len(n.InForce())
	g.Ready, _ = n.Readiness()
	g.Known = n.Life.IsReady()
	if !g.Known {
		return g
	}
	g.Sent = n.Mux.Traffic()
	digest, version := n.Replica.DigestAndVersion()
	g.Spaces = n.Replica.Spaces()
	g.Gates = n.Replica.Gates()
	g.Lag = version.Lag()
	g.Digest = binary.BigEndian.Uint64(digest[:]) >> 16
	g.Here = len(n.Controller.Running())
	g.CanWrite = n.raftLedger == nil || n.raftLedger.CheckQuorum() == nil
	g.Waiting = n.Replicator.WaitingMutations()
	g.Queued = n.Agent.QueueDepth()
	g.Members = make(map[string]int)
	for _, m := range n.View.All() {
		g.Members[string(m.Status)]++
	}
	return g
}
