package verdict

import (
	"fmt"
	"slices"

	"parking/lot"
	"parking/node/lab/history"
)

// checkRefusals replays each process's history, and checks its recorded refusals and acknowledged gate admissions
// against what it had seen at that point. An admission only needs a free space. A decision based on stale data passes.
func (s *session) checkRefusals() Check {
	c := Check{Name: "refusals", Word: wordFair}
	if s.completeSince > 0 {
		s.noteIncomplete(&c, 0)
		return c
	}
	decisions := 0
	for _, p := range s.withHistory {
		if !p.hasDecisions {
			continue
		}
		r := &replica{s: s, process: p, groups: make([][]*changeRecord, len(s.groups))}
		for index, record := range p.history.Records.All() {
			if int32(index) >= p.cutoff {
				break
			}
			switch record.Kind {
			case history.Saw:
				r.receive(record, int32(index))
			case history.Entered, history.Exited, history.Set, history.Other:
				change := p.change(record.First)
				if change == nil {
					continue
				}
				if change.byGate {
					decisions++
					total := settingValue(r.group(settingPlate("spaces")))
					if total > 0 && r.taken >= total {
						c.add(Broken, []HistoryEvent{change.event()}, "gate %d on %s let %s in when %d of %d spaces were taken",
							change.gate, p.Node, change.plate, r.taken, total)
					}
				}
				r.apply(change, int32(index))
			case history.Refused:
				decisions++
				if why := r.whyWrong(record); why != "" {
					event := HistoryEvent{record.Real, p.Node, fmt.Sprintf("%s %s: %s", record.Text, record.Plate, record.Code)}
					c.add(Broken, []HistoryEvent{event}, "%s refused %s %s, %s", p.Node, record.Text, record.Plate, why)
				}
			}
		}
	}
	switch {
	case c.count > 0:
		c.Word = fmt.Sprint(c.count)
		c.Text = c.summary()
	case decisions > 0:
		c.Text = s.qualify(pluralize(decisions, "vehicle") + " admitted or refused correctly, given what each node knew")
	case s.hasGateRequests():
		c.Word = wordNone
		c.Text = s.ifComplete("no vehicle was refused as present, absent or full, and no gate let one in")
	default:
		c.Word = wordNone
		c.Text = s.ifComplete("no vehicle was refused as present, absent or full, and no gate was used")
	}
	s.noteIncomplete(&c, 0)
	return c
}

func (s *session) hasGateRequests() bool {
	for _, r := range s.answers() {
		if r.Text == gateEnter || r.Text == gateExit {
			return true
		}
	}
	return false
}

// A replica is the model's version of one process's state, advanced record by record.
type replica struct {
	s       *session
	process *process
	taken   int // distinct plates in the lot
	// groups parallels session.groups, but holds only the live entries or values. Several in one group are concurrent.
	groups [][]*changeRecord
}

// receive applies the changes in a Saw record, skipping duplicates.
func (r *replica) receive(saw *history.Record, index int32) {
	all := r.s.byHost[saw.Host].changes
	if len(all) == 0 {
		return
	}
	first := all[0].seq
	for i := max(saw.First, first) - first; i < uint64(len(all)) && all[i].seq <= saw.Last; i++ {
		if c := &all[i]; r.process.seenAt(c) == index {
			r.apply(c, index)
		}
	}
}

// apply applies c, which the process made or received at index. A removal can overtake its entry, in which case the
// entry never becomes live.
func (r *replica) apply(c *changeRecord, index int32) {
	if c.groupIndex < 0 {
		return
	}
	group := r.groups[c.groupIndex]
	if c.setting == nil && len(group) > 0 {
		r.taken--
	}
	group = slices.DeleteFunc(group, func(old *changeRecord) bool { return slices.Contains(r.s.removers(old), c) })
	hasSeen := func(x *changeRecord) bool { return r.process.seenAt(x) <= index }
	if c.kind != history.Exited && r.s.remover(c, hasSeen) == nil {
		group = append(group, c)
	}
	if c.setting == nil && len(group) > 0 {
		r.taken++
	}
	r.groups[c.groupIndex] = group
}

func (r *replica) group(p lot.Plate) []*changeRecord {
	if i := r.s.findGroup(p); i >= 0 {
		return r.groups[i]
	}
	return nil
}

// whyWrong explains how a refusal contradicts the replica's state, or returns "" if it doesn't.
func (r *replica) whyWrong(refusal *history.Record) string {
	isPresent := len(r.group(refusal.Plate)) > 0
	switch refusal.Code {
	case lot.Present:
		if !isPresent {
			return "but by what the node had seen, the vehicle was not in the lot"
		}
	case lot.Absent:
		if isPresent {
			return "but by what the node had seen, the vehicle was in the lot"
		}
	case lot.Full:
		total := settingValue(r.group(settingPlate("spaces")))
		if r.taken < total {
			return fmt.Sprintf("but by what the node had seen, %d of %d spaces were taken", r.taken, total)
		}
	}
	return ""
}
