package lifecycle

import "cmp"

// A Phase is a stage in the life of a node. Each node goes through Starting, Joining, Ready, Leaving and Ended in this
// order, and may skip some of them. The phases declared between Joining and Ready are problems: a node with a problem
// has started, but is not fully ready.
type Phase int

const (
	Starting Phase = iota
	Joining        // the node is searching for its cluster, or joining it
	// The phases from here to Displaced are problems. If a node has several problems, its phase is the first of them in
	// this list.
	Syncing    // the node lacks a part of the cluster's state
	Outdated   // the cluster has replaced its cookie (shared secret) without this node
	Conflicted // the other nodes list another process under this node's name
	Isolated   // the node started alone because no other node answered
	Empty      // the node started without the lot, which a member out of its reach may have
	Displaced  // the host has lost the address by which the other nodes know this one
	Ready
	Leaving
	Ended

	numPhases
)

// A State is the phase of a node and the reasons for it. The zero State is Starting.
type State struct {
	progress Phase             // the latest phase that is not a problem
	reasons  [numPhases]string // the reason for each phase; "" for a problem that the node does not have
}

// Phase returns the current phase of the node.
func (s State) Phase() Phase {
	if s.progress != Ready {
		return s.progress
	}
	for p := Syncing; p < Ready; p++ {
		if s.reasons[p] != "" {
			return p
		}
	}
	return Ready
}

// Reason says in a few words why the node is not ready. It returns "" if the node is ready.
func (s State) Reason() string {
	if s.progress == Starting {
		return "starting"
	}
	return s.reasons[s.Phase()]
}

// Enter returns the state after the node has entered a phase or got a problem. A node never returns to an earlier
// phase. A node that ends keeps its last reason, so that readiness probes still see "leaving" and not "ended".
func (s State) Enter(p Phase, reason string) State {
	if p == Ended {
		reason = cmp.Or(s.Reason(), "ended")
	}
	problem := Syncing <= p && p < Ready
	if problem || p >= s.progress {
		s.reasons[p] = reason
	}
	if !problem {
		s.progress = max(s.progress, p)
	}
	return s
}

// Solve returns the state after a problem of the node is over.
func (s State) Solve(problem Phase) State { return s.Enter(problem, "") }
