package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/spans"
)

// Judge runs every check that applies to e.Ledger.
func Judge(e Evidence) Report {
	s := newSession(e)
	r := Report{Ledger: e.Ledger, Checks: []Check{
		s.checkConverged(),
		s.checkLost(),
		s.checkResurrected(),
		s.checkCapacity(),
		s.checkGates(),
		s.checkRefusals(),
	}}
	if !s.isCRDT() {
		r.Checks = append(r.Checks, s.checkOrder())
	}
	r.Outcome = outcome(r.Checks)
	r.Figures = s.figures
	r.Figures.setPercentiles(s.countAnswers(&r.Figures, time.Time{}))
	r.Began = e.Now
	r.MayBeOlder = s.missing != ""
	r.HasSeveralLots = s.hasSeveralLogs
	for _, st := range e.States {
		r.Reached = append(r.Reached, st.Host.Node)
		if s.byHost[st.Host].history == nil {
			r.NoHistory = append(r.NoHistory, st.Host.Node)
		}
	}
	r.Unreached = nodeNames(s.unreached)
	for _, p := range s.withHistory {
		r.Began = earliest(r.Began, p.history.From)
		if p.hasExited() && !p.isSavedAuthor() {
			r.Dead = append(r.Dead, p.Node)
		}
	}
	slices.Sort(r.Dead)
	return r
}

func nodeNames(hosts []lot.Host) (names []string) {
	for _, h := range hosts {
		names = append(names, h.Node)
	}
	return names
}

// checkConverged compares the reachable nodes' digests. Different digests with equal version vectors are a safety
// violation. Any other difference is a matter of liveness, so it is broken only if nothing explains the delay.
func (s *session) checkConverged() Check {
	c := Check{Name: "converged", Word: wordYes}
	nodes := make(map[string][]string) // node names by digest
	for _, st := range s.States {
		nodes[st.Digest] = append(nodes[st.Digest], st.Host.Node)
	}
	switch len(nodes) {
	case 0:
		c.Word = "open"
		c.Text = "no node has reported its state"
		c.add(Inconclusive, nil, "%s", c.Text)
	case 1:
		c.Text = fmt.Sprintf("%d of %s in the same state", len(s.States), pluralize(len(s.States)+len(s.unreached), "node"))
	default:
		var parts []string
		for _, digest := range slices.Sorted(maps.Keys(nodes)) {
			names := slices.Sorted(slices.Values(nodes[digest]))
			parts = append(parts, shortDigest(digest)+" on "+strings.Join(names, " "))
		}
		c.Word = "no"
		c.Text = "the nodes have different states: digest " + strings.Join(parts, ", ")
		first := &s.States[0]
		versionsDiffer := slices.ContainsFunc(s.States, func(st NodeState) bool { return !st.hasSeenSame(first) })
		switch {
		case !versionsDiffer:
			c.add(Broken, nil, "%s, although they have seen the same changes", c.Text)
		case s.hasFaults():
			c.add(Allowed, nil, "the nodes have different states while faults are active")
		case !s.isCRDT() && !s.HasMajority:
			c.add(Allowed, nil, "the nodes have different states, because they have no majority")
		case s.currentSuspectedFault() != "":
			c.Text += inconclusiveClause(s.currentSuspectedFault())
			c.add(Inconclusive, nil, "%s", c.Text)
		case s.shouldHaveSettled():
			c.add(Broken, nil, "the nodes still have different states, although no fault is active and no user changes the lot")
		default:
			c.add(Inconclusive, nil, "%s", c.Text)
		}
	}
	if len(s.unreached) > 0 {
		names := strings.Join(nodeNames(s.unreached), " ")
		if c.Word == wordYes {
			c.Word = "open"
		}
		c.Text += "; cannot reach " + names
		c.add(Inconclusive, nil, "%s cannot be reached", names)
	}
	return c
}

// shouldHaveSettled reports whether the nodes share one lot and were quiescent for the whole convergence timeout.
func (s *session) shouldHaveSettled() bool { return s.Waited && !s.Writing && !s.hasSeveralLogs }

func (st *NodeState) hasSeenSame(o *NodeState) bool {
	return maps.EqualFunc(st.Seen, o.Seen, slices.Equal[spans.Set])
}

func (st *NodeState) equal(o *NodeState) bool {
	return st.Spaces == o.Spaces && st.Gates == o.Gates && st.hasSeenSame(o) &&
		st.Entries.Len() == o.Entries.Len() && st.entriesSum == o.entriesSum
}

// hasFaults reports whether any reachable node has an active fault.
func (s *session) hasFaults() bool {
	return slices.ContainsFunc(s.States, func(st NodeState) bool { return len(st.Faults) > 0 })
}

func (st *NodeState) has(c *changeRecord) bool { return st.Seen[c.process.Host].Has(c.seq) }

// isSeenByAny reports whether c is in any reachable node's version vector.
func (s *session) isSeenByAny(c *changeRecord) bool {
	return slices.ContainsFunc(s.distinctStates, func(st *NodeState) bool { return st.has(c) })
}
