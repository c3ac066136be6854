package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parking/lot"
)

// An excess is a period when the lot was over capacity.
type excess struct {
	period
	taken, total int             // vehicles and spaces at the worst point
	causes       []*changeRecord // the changes that started it
	hasEntry     bool            // a vehicle entered a full lot, as opposed to the lot only shrinking
	events       []HistoryEvent
}

// checkCapacity sweeps over all nodes' changes in time order and reports each period with more vehicles than spaces. It
// takes a global view, so it finds an excess even if no single replica ever showed one.
func (s *session) checkCapacity() Check {
	c := Check{Name: "capacity", Word: wordKept}
	if s.completeSince > 0 { // with changes missing, the count could be off in either direction
		s.reportCurrentOccupancy(&c)
		s.noteIncomplete(&c, 0)
		return c
	}
	steps := s.steps(func(c *changeRecord) bool { return c.setting == nil || c.setting.Name == "spaces" })
	present := make([]int32, len(s.groups)) // live entries per plate
	taken, total := 0, 0
	isOver := false
	var peak lot.Spaces // highest occupancy, with the fewest spaces that the lot had at such a time
	var all []excess
	var spaces []*changeRecord // live writes to the "spaces" setting
	var causes []*changeRecord // changes at this instant that added a vehicle or set the spaces
	for i, step := range steps {
		group := step.change.groupIndex
		switch {
		case step.change.setting != nil:
			spaces = step.apply(spaces)
			total = settingValue(spaces)
			if step.delta > 0 {
				causes = append(causes, step.change)
			}
		case step.delta > 0:
			present[group]++
			if present[group] == 1 {
				taken++
				causes = append(causes, step.change)
			}
		default:
			present[group]--
			if present[group] == 0 {
				taken--
			}
		}
		if i+1 < len(steps) && steps[i+1].at == step.at {
			continue
		}
		isTighter := peak.Total == 0 || total > 0 && total < peak.Total
		if taken > peak.Taken || taken == peak.Taken && isTighter {
			peak = lot.Spaces{Taken: taken, Total: total}
		}
		at := time.UnixMicro(step.at)
		wasOver := isOver
		isOver = total > 0 && taken > total
		if isOver {
			if !wasOver {
				all = append(all, excess{period: period{from: at, to: latest(at, s.Now)}, causes: slices.Clone(causes)})
			}
			now := &all[len(all)-1]
			if slices.ContainsFunc(causes, func(c *changeRecord) bool { return c.setting == nil }) {
				now.hasEntry = true
			}
			if taken-total > now.taken-now.total {
				now.taken, now.total = taken, total
			}
			room := maxEvents - len(now.events)
			for _, cause := range causes[:min(len(causes), room)] {
				now.events = append(now.events, cause.event())
			}
		} else if wasOver {
			all[len(all)-1].to = at
		}
		causes = causes[:0]
	}
	switch {
	case len(all) > 0:
		s.reportExcess(&c, all)
	case peak.Total > 0:
		c.Text = fmt.Sprintf("at most %d of %s taken", peak.Taken, pluralize(peak.Total, "space"))
	default:
		c.Text = s.ifComplete("at most " + pluralize(peak.Taken, "vehicle"))
	}
	s.noteIncomplete(&c, 0)
	return c
}

// reportCurrentOccupancy describes the fullest replica. It is the fallback when the past can't be reconstructed.
func (s *session) reportCurrentOccupancy(c *Check) {
	var most lot.Spaces
	for _, st := range s.distinctStates {
		plates := make(map[lot.Plate]bool, st.Entries.Len())
		for _, e := range st.Entries.All() {
			plates[e.Plate] = true
		}
		if st.Spaces > 0 && len(plates) >= most.Taken {
			most = lot.Spaces{Taken: len(plates), Total: st.Spaces}
		}
	}
	s.figures.Over = most.Over()
	if most.Over() > 0 {
		c.Word = "over"
		c.Text = fmt.Sprintf("%s in %s now", pluralize(most.Taken, "vehicle"), pluralize(most.Total, "space"))
	} else if most.Total > 0 {
		c.Text = fmt.Sprintf("%d of %s taken now", most.Taken, pluralize(most.Total, "space"))
	}
}

// reportExcess adds one finding per excess, and a summary. Only Raft promises to keep vehicles out of a full lot.
func (s *session) reportExcess(c *Check, all []excess) {
	var episodes []episode
	for _, e := range all {
		cause := s.excessCauseClause(e)
		episodes = append(episodes, episode{e.period, cause})
		level := Allowed
		if e.hasEntry && !s.isCRDT() {
			level = Broken
		}
		if c.hasRoomFor(level) {
			c.add(level, e.events, "up to %s in %s for %s (%s-%s)%s", pluralize(e.taken, "vehicle"),
				pluralize(e.total, "space"), formatDuration(e.duration()), formatTime(e.from), formatTime(e.to), cause)
		}
	}
	worst := slices.MaxFunc(all, func(a, b excess) int { return cmp.Compare(a.taken-a.total, b.taken-b.total) })
	_, sum := summarize(episodes)
	s.figures.Over = worst.taken - worst.total
	c.Word = "over"
	c.Text = fmt.Sprintf("up to %s in %s for %s", pluralize(worst.taken, "vehicle"), pluralize(worst.total, "space"), sum)
}

// excessCauseClause returns a trailing clause that says what started e, or "" if that is unknown.
func (s *session) excessCauseClause(e excess) string {
	for _, c := range e.causes {
		if c.setting != nil {
			return fmt.Sprintf(", after %s had set spaces %d", c.process.Node, c.setting.Value)
		}
	}
	return s.faultClause(e.period)
}

// isCRDT reports whether nodes accept writes without coordination. Otherwise they share a Raft log.
func (s *session) isCRDT() bool { return s.Ledger == "crdt" }
