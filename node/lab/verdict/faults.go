package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

type period struct {
	from, to time.Time
	fault    string // description, if the period is that of a recorded or suspected fault
}

func (p period) duration() time.Duration { return p.to.Sub(p.from) }

func comparePeriods(a, b period) int {
	return cmp.Or(a.from.Compare(b.from), a.to.Compare(b.to), cmp.Compare(a.fault, b.fault))
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// mergePeriods merges periods that overlap or touch. The input must be sorted by start time.
func mergePeriods(all []period) (out []period) {
	for _, p := range all {
		if n := len(out); n > 0 && !p.from.After(out[n-1].to) {
			out[n-1].to = latest(out[n-1].to, p.to)
		} else {
			out = append(out, p)
		}
	}
	return out
}

// union returns sorted, disjoint periods that cover the same time as its arguments.
func union(all ...[]period) []period {
	periods := slices.Concat(all...)
	slices.SortStableFunc(periods, comparePeriods)
	return mergePeriods(periods)
}

// An episode is a period when an invariant didn't hold.
type episode struct {
	period
	cause string // trailing clause such as " after gary died"; empty if unknown
}

// maxCauses limits how many causes a summary lists.
const maxCauses = 3

// summarize returns the time covered by the episodes, and a text such as "a total of 5 s in 2 periods after gary died,
// and during pause larry". It sorts all in place, longest first.
func summarize(all []episode) (total time.Duration, text string) {
	var periods []period
	var causes []string
	slices.SortStableFunc(all, func(a, b episode) int { return cmp.Compare(b.duration(), a.duration()) })
	for _, e := range all {
		periods = append(periods, e.period)
		if e.cause != "" && len(causes) <= maxCauses && !slices.Contains(causes, e.cause) {
			causes = append(causes, e.cause)
		}
	}
	periods = union(periods)
	for _, p := range periods {
		total += p.duration()
	}
	text = formatDuration(total)
	if len(periods) > 1 {
		text = fmt.Sprintf("a total of %s in %d periods", text, len(periods))
	}
	isPartlyExplained := len(causes) > 0 && slices.ContainsFunc(all, func(e episode) bool { return e.cause == "" })
	if len(causes) > maxCauses || isPartlyExplained {
		causes = append(causes[:min(len(causes), maxCauses)], " at other times")
	}
	for i, cause := range causes {
		if i > 0 {
			cause = ", and" + strings.TrimPrefix(cause, ",")
		}
		text += cause
	}
	return total, text
}

// endOf returns s.Now if p is reachable, and otherwise when it was last seen.
func (s *session) endOf(p *process) time.Time {
	if p.state != nil {
		return s.Now
	}
	return p.history.LastSeen
}

// readFaults builds the fault timeline. A fault lasts from when the first node records it until every node that did has
// recorded its end or exited.
func (s *session) readFaults() {
	byID := make(map[uint64]*period)
	for _, p := range s.withHistory {
		active := make(map[uint64]bool) // keyed by fault ID
		for _, r := range p.history.Records.All() {
			switch r.Kind {
			case history.FaultBegan:
				if byID[r.First] == nil {
					byID[r.First] = &period{from: r.Real, to: r.Real, fault: strings.Clone(r.Text)}
				}
				byID[r.First].from = earliest(byID[r.First].from, r.Real)
				active[r.First] = true
			case history.FaultEnded:
				if f := byID[r.First]; f != nil {
					f.to = latest(f.to, r.Real)
					delete(active, r.First)
				}
			}
		}
		for id := range active {
			byID[id].to = latest(byID[id].to, s.endOf(p))
		}
	}
	s.faultByID = byID
	for _, f := range byID {
		s.faults = append(s.faults, *f)
	}
	slices.SortStableFunc(s.faults, comparePeriods)
	s.faultTimes = mergePeriods(s.faults)
}

// shapeOf returns the shape of a fault in s.faultByID. Few verdicts need shapes, so they are read on first use.
func (s *session) shapeOf(id uint64) shape.Shape {
	if s.shapes == nil {
		s.shapes = shape.NewIndex(s.Histories)
	}
	return s.shapes.Find(id, s.faultByID[id].fault)
}

// mostOverlapping returns the fault that overlaps p the longest, or the zero period. On a tie it prefers an injected
// fault to a stall, which the injected fault may have caused.
func mostOverlapping(faults []period, p period) (cause period) {
	most := time.Duration(-1)
	for _, f := range faults {
		overlap := earliest(p.to, f.to).Sub(latest(p.from, f.from))
		winsTie := overlap >= 0 && overlap == most && !strings.HasSuffix(f.fault, history.Stalled)
		if overlap > most || winsTie {
			cause, most = f, overlap
		}
	}
	return cause
}

// faultClause returns a trailing clause that attributes p to a fault, such as ", during pause larry", or "".
func (s *session) faultClause(p period) string {
	cause := mostOverlapping(s.faults, p)
	during := "during "
	if strings.HasSuffix(cause.fault, history.Stalled) { // a clause, whereas other faults are named by their command
		during = "while "
	}
	switch isOngoing := !p.to.Before(s.Now); {
	case cause.fault == "":
		return ""
	case isOngoing && cause.to.Before(s.Now): // the effect has outlasted the fault
		return ", since " + cause.fault
	case p.to.Sub(cause.to) > splitGrace:
		return ", beginning " + during + cause.fault
	}
	return ", " + during + cause.fault
}

// unexplainedTime returns how much of p falls neither within an excuse, such as a fault, nor within grace after one.
// The excuses must be sorted and disjoint.
func unexplainedTime(p period, grace time.Duration, excuses []period) time.Duration {
	left := p.duration()
	from := p.from
	first, _ := slices.BinarySearchFunc(excuses, p.from.Add(-grace), func(f period, at time.Time) int {
		return f.to.Compare(at)
	})
	for _, f := range excuses[first:] {
		if !f.from.Before(p.to) {
			break
		}
		from = latest(f.from, from)
		if to := earliest(f.to.Add(grace), p.to); to.After(from) {
			left -= to.Sub(from)
			from = to
		}
	}
	return left
}
