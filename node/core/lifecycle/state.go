package lifecycle

import "cmp"

// A Phase is a stage in a node's life. A node moves through Starting, Joining, Ready, Leaving and Ended in that order,
// possibly skipping some. The remaining phases are problems, which can come and go, and keep a started node from being
// fully ready.
type Phase int

const (
	Starting Phase = iota
	Joining        // discovering or joining the cluster
	// Syncing to Displaced are the problems, in order of precedence.
	Syncing    // part of the cluster's state is still missing
	Outdated   // the node missed a cookie rotation
	Conflicted // peers know a different process by this node's name
	Isolated   // the node started alone because no peer answered
	Empty      // the node started without the lot, which an unreachable member may have
	Displaced  // the host has lost the node's advertised IP address
	Ready
	Leaving
	Ended

	numPhases
)

// A State is a node's phase together with its outstanding problems. The zero value is [Starting].
type State struct {
	progress Phase             // the furthest phase reached, ignoring problems
	reasons  [numPhases]string // a problem is outstanding if its reason is non-empty
}

// Phase returns the current phase. A problem is reported only if the node would otherwise be [Ready].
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

// Reason briefly explains why the node isn't ready, or returns "" if it is.
func (s State) Reason() string {
	if s.progress == Starting {
		return "starting"
	}
	return s.reasons[s.Phase()]
}

// Enter returns s advanced to phase p or, if p is a problem, with that problem recorded. Attempts to move backwards are
// ignored. Entering [Ended] keeps the previous reason, so that readiness probes still report "leaving" rather than
// "ended".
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

// Solve returns s with the problem cleared.
func (s State) Solve(problem Phase) State { return s.Enter(problem, "") }
