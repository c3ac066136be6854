package verdict

import (
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/member"
)

const (
	// minStaleView is how long a node must be wrong about another one before this raises a doubt. Every start and every
	// death makes the other nodes wrong for a moment.
	minStaleView = time.Second
	// slowFetch is how long the states and histories may take to arrive before the network counts as slow.
	slowFetch = 2 * time.Second
	// maxSkew is how much the clocks of two computers may differ before their times cannot be compared.
	maxSkew = time.Second
)

// findSuspectedFaults fills session.doubts.
//
// Gates and copies recover in time only if the network and the disks work. A doubt is a period in which the histories
// suggest that they did not, although no user had injected a fault. A bug could look the same, so a doubt makes a
// finding inconclusive, and not allowed.
func (s *session) findSuspectedFaults() {
	for _, p := range s.processes {
		if p.history != nil && !p.isSavedAuthor() {
			s.suspectDegradation(p)
			s.suspectStaleViews(p)
		} else if p.state != nil && !s.isCRDT() {
			s.suspectFault(time.Time{}, s.Now, p.Node+" may have been slow")
		}
	}
	if took := s.Now.Sub(s.Requested); !s.Requested.IsZero() && took > slowFetch {
		s.suspectFault(s.Requested, s.Now, "the evidence took "+formatDuration(took)+" to arrive")
	}
	slices.SortStableFunc(s.suspectedFaults, comparePeriods)
}

func (s *session) suspectFault(from, to time.Time, what string) {
	s.suspectedFaults = append(s.suspectedFaults, period{from, latest(from, to), what})
}

// suspectDegradation adds the periods in which a process was hindered. Earlier versions of parking do not record these
// periods, so with a replicated log their whole life is in doubt.
func (s *session) suspectDegradation(p *process) {
	what := p.Node + " was still joining"
	since := p.history.From
	isDegraded := !s.isCRDT()
	if !s.isCRDT() {
		what = p.Node + " may have lacked a majority with fast links and disks"
	}
	for _, r := range p.history.Records.All() {
		switch {
		case r.Kind != history.Member:
		case r.Text == history.Hindered && !isDegraded:
			since = r.Real
			isDegraded = true
		case r.Text == history.Unhindered && isDegraded:
			s.suspectFault(since, r.Real, what)
			isDegraded = false
		}
	}
	if isDegraded {
		s.suspectFault(since, s.endOf(p), what)
	}
}

// suspectStaleViews adds the periods in which a process did not see a live process, or took a dead one for alive.
func (s *session) suspectStaleViews(p *process) {
	type view struct {
		of      lot.Host
		since   time.Time
		isAlive bool
	}
	check := func(v view, until time.Time) {
		o := s.byHost[v.of]
		if o == nil || o.history == nil {
			return
		}
		from := latest(v.since, o.history.From)
		to := earliest(until, s.endOf(o))
		what := "%s did not see %s"
		if v.isAlive {
			from = latest(v.since, s.endOf(o))
			to = until
			what = "%s had not noticed the end of %s"
		}
		if to.Sub(from) >= minStaleView {
			s.suspectFault(from, to, fmt.Sprintf(what, p.Node, o.Node))
		}
	}
	views := make(map[string]view) // by node name
	for _, r := range p.history.Records.All() {
		_, _, isEntry := history.EntryIn(r)
		if r.Kind != history.Member || r.Host == p.Host || isEntry {
			continue
		}
		last := views[r.Host.Node]
		check(last, r.Real)
		if last.of != r.Host {
			check(view{of: r.Host, since: p.history.From}, r.Real)
		}
		isAlive := hasStatus(r, member.Alive) || hasStatus(r, member.Leaving)
		views[r.Host.Node] = view{of: r.Host, since: r.Real, isAlive: isAlive}
	}
	for _, v := range views {
		check(v, s.endOf(p))
	}
}

// currentSuspectedFault describes a doubt that arose or lasted while the verdict waited for the nodes, or returns "".
func (s *session) currentSuspectedFault() string {
	return mostOverlapping(s.suspectedFaults, period{from: s.Requested.Add(-splitGrace), to: s.Now}).fault
}

// inconclusiveClause returns the end of a line, which says why a finding is inconclusive.
func inconclusiveClause(reason string) string {
	return "; the verdict cannot judge this, because " + reason
}

// describeClockSkew names a node whose clock differs from the clock of this computer, or returns "". The history of a live
// process was last seen between the request for the states and now.
func (s *session) describeClockSkew() string {
	for _, p := range s.withHistory {
		if p.state == nil || s.Local[p.Host] || s.Requested.IsZero() {
			continue
		}
		behind := s.Requested.Sub(p.history.LastSeen)
		ahead := p.history.LastSeen.Sub(s.Now)
		if skew := max(behind, ahead); skew > maxSkew {
			return fmt.Sprintf("the clock of %s differs by %s", p.Node, formatDuration(skew))
		}
	}
	return ""
}
