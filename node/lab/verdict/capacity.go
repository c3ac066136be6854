package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parking/lot"
)

// An excess is a period in which the lot had more vehicles than spaces.
type excess struct {
	period
	taken, total int             // the numbers of vehicles and spaces at the worst moment
	causes       []*changeRecord // the changes with which the period began
	hasEntry     bool            // a vehicle entered although there was no space
	events       []HistoryEvent
}

// checkCapacity checks that no vehicle entered a full lot. It counts the vehicles of all nodes together, even if no
// node knew of all of them. It also reports when users set fewer spaces than there were vehicles.
func (s *session) checkCapacity() Check {
	c := Check{Name: "capacity", Word: wordKept}
	if s.completeSince > 0 { // without all entries and exits, a count can be too high or too low
		s.reportCurrentOccupancy(&c)
		s.noteIncomplete(&c, 0)
		return c
	}
	steps := s.steps(func(c *changeRecord) bool { return c.setting == nil || c.setting.Name == "spaces" })
	present := make([]int32, len(s.groups)) // the number of entries in the lot for each plate
	taken, total := 0, 0
	isOver := false
	var peak lot.Spaces // at the latest moment with the most vehicles
	var all []excess
	var spaces []*changeRecord // the changes of the setting "spaces" that count at the current moment
	var causes []*changeRecord // the changes that raised the number of vehicles or set the spaces at the current moment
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
		if taken >= peak.Taken {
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
	if total < peak.Taken { // users have removed spaces since the peak
		total = peak.Total
	}
	switch {
	case len(all) > 0:
		s.reportExcess(&c, all)
	case total > 0:
		c.Text = fmt.Sprintf("at most %d of %s taken", peak.Taken, pluralize(total, "space"))
	default:
		c.Text = s.ifComplete("at most " + pluralize(peak.Taken, "vehicle"))
	}
	s.noteIncomplete(&c, 0)
	return c
}

// reportCurrentOccupancy describes the fullest lot that a node has now.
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

// reportExcess adds a finding for each excess to the check, and sums them up.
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

// excessCauseClause returns the end of a sentence, which says why the excess began. It returns "" if the reason is
// unknown.
func (s *session) excessCauseClause(e excess) string {
	for _, c := range e.causes {
		if c.setting != nil {
			return fmt.Sprintf(", after %s had set spaces %d", c.process.Node, c.setting.Value)
		}
	}
	return s.faultClause(e.period)
}

// isCRDT reports whether nodes answer users without asking other nodes first.
func (s *session) isCRDT() bool { return s.Ledger == "crdt" }
