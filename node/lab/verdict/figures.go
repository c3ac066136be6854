package verdict

import (
	"slices"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// Figures measure a session as its users experienced it, so that ledgers with different promises can be compared.
type Figures struct {
	Accepted  int           // entries and exits that succeeded
	Refused   int           // those that definitely failed
	Unknown   int           // those with an indeterminate outcome
	Lost      int           // acknowledged changes that no running node has, and no disk can bring back
	Over      int           // peak number of vehicles over capacity
	TwoOwners time.Duration // time during which some gate had several owners
	NoOwner   time.Duration // time during which some gate had none
	P50, P99  time.Duration // latency of entries and exits
}

// FrozenAfter is how long a running process must have gone without a heartbeat to count as paused.
const FrozenAfter = 500 * time.Millisecond

// Measure returns the figures of a whole run, from the evidence of each of its lots. Unlike [Judge], it needs only
// complete histories and no states, and it counts the time between two lots as downtime.
//
// Requests count if they arrived at or after from. The gates are timed until to, even if the histories go further.
func Measure(lots []Evidence, from, to time.Time) (f Figures) {
	var latencies []time.Duration
	var timeline []transition
	var split, down []period
	for _, e := range lots {
		e.States = statesOf(e)
		s := newSession(e)
		s.completeSince = 0 // do without a Raft change whose author died before recording it
		s.forgetAbandonedDisks(lots)
		s.checkAcknowledged(new(Check))
		s.checkCapacity()
		f.Lost += s.figures.Lost
		f.Over = max(f.Over, s.figures.Over)
		latencies = append(latencies, s.countAnswers(&f, from)...)

		for _, p := range s.withHistory {
			if to.Sub(p.history.LastSeen) > FrozenAfter {
				p.state = nil // as in a verdict, a process that is still paused has run no gates since
			}
		}
		transitions := s.transitions()
		timeline = append(timeline, transitions...)
		splitInLot, orphaned := findAnomalies(transitions)
		for _, a := range splitInLot {
			split = append(split, a.period)
		}
		for _, a := range orphaned {
			down = append(down, a.period)
		}
	}
	f.setPercentiles(latencies)
	f.TwoOwners = timeUntil(to, union(split))
	f.NoOwner = timeUntil(to, union(down, outages(timeline, to)))
	return f
}

// forgetAbandonedDisks disregards the disk of each node whose latest process belongs to another of the lots.
func (s *session) forgetAbandonedDisks(lots []Evidence) {
	latest := make(map[string]history.History)
	for _, e := range lots {
		for _, h := range e.Histories {
			if h.LoadedBy == (lot.Host{}) && h.From.After(latest[h.Host.Node].From) {
				latest[h.Host.Node] = h
			}
		}
	}
	for _, p := range s.withHistory {
		if s.byHost[latest[p.Node].Host] == nil {
			p.data = ""
		}
	}
}

// statesOf derives the version vector of each running process from its history.
func statesOf(e Evidence) (states []NodeState) {
	for _, h := range e.Histories {
		if !e.Running[h.Host] {
			continue
		}
		seen := make(map[lot.Host]spans.Set)
		add := func(author lot.Host, first, last uint64) {
			set := seen[author]
			set.Add(spans.Span{First: first, Last: last})
			seen[author] = set
		}
		for _, r := range h.Records.All() {
			if r.Kind == history.Saw {
				add(r.Host, r.First, r.Last)
			} else if r.Kind.IsChange() {
				add(h.Host, r.First, r.First)
			}
		}
		states = append(states, NodeState{Host: h.Host, Seen: seen})
	}
	return states
}

// countAnswers adds the entries and exits requested since from to f's counts, and returns their latencies.
func (s *session) countAnswers(f *Figures, from time.Time) (latencies []time.Duration) {
	for _, r := range s.answers() {
		if r.Plate == "" || r.Received.Before(from) {
			continue
		}
		latencies = append(latencies, r.Real.Sub(r.Received))
		switch r.Code {
		case "":
			f.Accepted++
		case lot.Unknown:
			f.Unknown++
		default:
			f.Refused++
		}
	}
	return latencies
}

func (f *Figures) setPercentiles(latencies []time.Duration) {
	slices.Sort(latencies)
	if len(latencies) > 0 {
		f.P50 = latencies[len(latencies)/2]
		f.P99 = latencies[len(latencies)*99/100]
	}
}

// outages returns the periods, after the first gate started, when no gate ran at all. The last one may last until end.
// It sorts timeline in place.
func outages(timeline []transition, end time.Time) (all []period) {
	slices.SortStableFunc(timeline, func(a, b transition) int { return a.at.Compare(b.at) })
	running := 0
	for _, t := range timeline {
		if t.ownerDelta > 0 && running == 0 && len(all) > 0 {
			all[len(all)-1].to = t.at
		}
		running += t.ownerDelta
		if t.ownerDelta < 0 && running == 0 {
			all = append(all, period{from: t.at, to: end})
		}
	}
	return slices.DeleteFunc(all, func(p period) bool { return p.duration() < handoverTime })
}

// timeUntil returns how much time the disjoint periods cover before end.
func timeUntil(end time.Time, periods []period) (total time.Duration) {
	for _, p := range periods {
		total += max(0, earliest(p.to, end).Sub(p.from))
	}
	return total
}
