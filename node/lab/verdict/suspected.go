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
	// minStaleView is how long a membership view must be wrong to suggest a fault. Every start or exit makes it wrong
	// briefly.
	minStaleView = time.Second
	// slowFetch is how long collecting the evidence can take before it suggests a slow network.
	slowFetch = 2 * time.Second
	// maxSkew is the largest clock offset at which two machines' times are still comparable.
	maxSkew = time.Second
)

// findSuspectedFaults looks for signs of network or disk trouble that nobody injected.
//
// The deadlines for convergence and failover assume a healthy environment, so such trouble can explain missing them. A
// bug could leave the same signs, however, so a suspected fault makes a finding inconclusive rather than allowed.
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

// suspectDegradation adds the periods when p reported itself degraded; see [history.Hindered]. Under Raft, a process
// starts out degraded.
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

// suspectStaleViews adds the periods when p's failure detector was wrong about a peer, judging by that peer's history.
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
	views := make(map[string]view) // keyed by node name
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

// currentSuspectedFault describes a suspected fault that overlaps the collection of the evidence or the splitGrace
// before it, or returns "".
func (s *session) currentSuspectedFault() string {
	return mostOverlapping(s.suspectedFaults, period{from: s.Requested.Add(-splitGrace), to: s.Now}).fault
}

func inconclusiveClause(reason string) string {
	return "; the verdict cannot judge this, because " + reason
}

// describeClockSkew describes a remote clock that is off by more than maxSkew, or returns "". Fetching a history updates
// its LastSeen, so with synchronized clocks that falls between s.Requested and s.Now.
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
