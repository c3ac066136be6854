package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
	"parking/node/member"
)

// findIncomplete looks for gaps in the histories, so that the checks don't mistake missing evidence for a violation. It
// sets s.missing, s.completeSince, s.hasSeveralLogs and each process's hasUnrecordedChanges.
func (s *session) findIncomplete() {
	var nodes, replaced, parts []string
	lacksLoad := false
	for _, p := range s.processes {
		p.hasUnrecordedChanges = s.hasUnrecordedChanges(p)
		s.completeSince = max(s.completeSince, p.completeSince())
		if p.isIncomplete() && p.isSavedAuthor() {
			lacksLoad = true
		} else if p.isIncomplete() {
			nodes = append(nodes, p.Node)
		}
		if p.history == nil && p.mayHaveUnreplicatedChanges() && slices.ContainsFunc(s.States, p.isReplacedBy) {
			replaced = append(replaced, p.Node)
		}
	}
	if len(nodes) > 0 {
		slices.Sort(nodes)
		text := fmt.Sprintf("the history of %s is incomplete", joinNames(slices.Compact(nodes)))
		if h := s.completeSince; h > 0 && h < math.MaxUint64 {
			text += " before " + formatTime(time.UnixMilli(int64(h>>16))) // the top 48 bits of a stamp are Unix milliseconds
		}
		if s.hasOutlivedHistory() {
			text += "; the lot on disk has outlived a history, as after a reboot"
		} else if len(replaced) > 0 {
			slices.Sort(replaced)
			text += "; another process has replaced " + joinNames(slices.Compact(replaced))
		}
		parts = append(parts, text)
	}
	if lacksLoad {
		parts = append(parts, "the plates of some loaded vehicles are unknown")
	}
	if logs := s.countLogs(); logs > 1 {
		s.hasSeveralLogs = true
		s.completeSince = math.MaxUint64
		parts = append(parts, fmt.Sprintf("the histories belong to %d lots", logs))
	}
	s.missing = strings.Join(parts, "; ")
}

// leaveTime bounds the delay between a leaving node's handoff and its peers learning that it has left.
const leaveTime = 6 * time.Second

// readDepartures sets wasUnreachable and leftGracefully on the processes that witness saw fail or leave.
//
// A leave is graceful if the witness considered the process alive throughout and no fault could have interfered. The
// witness sees only the end of a leave, so we assume it began leaveTime earlier or when the process was last known to
// be in sync, whichever is later.
func (s *session) readDepartures(witness *process) {
	aliveSince := make(map[*process]time.Time)
	inSync := make(map[*process]time.Time)
	healed := make(map[uint64]time.Time) // keyed by fault ID; times are on the witness's clock
	own := make(map[string]time.Time)    // the witness's records about itself, keyed by text
	for _, r := range witness.history.Records.All() {
		switch p := s.byHost[r.Host]; {
		case r.Kind == history.FaultBegan:
			clear(inSync)
			delete(healed, r.First)
		case r.Kind == history.FaultEnded:
			healed[r.First] = r.Real
		case r.Kind != history.Member || p == nil:
		case p == witness:
			own[r.Text] = r.Real
		case hasStatus(r, member.Alive):
			aliveSince[p] = cmp.Or(aliveSince[p], r.Real)
			if r.Text == history.InSync {
				inSync[p] = r.Real
			}
		case hasStatus(r, member.Failed):
			p.wasUnreachable = true
			delete(aliveSince, p)
		case hasStatus(r, member.Left):
			began := latest(r.Real.Add(-leaveTime), inSync[p])
			isAffected := false
			for id, f := range s.faultByID {
				end, isHealed := healed[id]
				if at, ok := own[fmt.Sprintf(history.HealedAt, id, p.Node)]; ok {
					end, isHealed = at, true
				}
				wasHealedInTime := isHealed && !end.After(began)
				overlapsLeave := !f.to.Before(began) && !f.from.After(r.Real)
				if overlapsLeave && !wasHealedInTime && mayAffect(s.shapeOf(id), p.Node, witness.Node) {
					isAffected = true
					break
				}
			}
			since, isAlive := aliveSince[p]
			if isAffected {
				p.wasUnreachable = true
			} else if isAlive && !since.After(began) {
				p.leftGracefully = true
			}
		}
	}
}

// mayAffect reports whether a fault could affect node or hide it from witness. When in doubt, it assumes so.
func mayAffect(f shape.Shape, node, witness string) bool {
	switch f.Kind {
	case shape.Isolation, shape.Pause, shape.Stall:
		return f.Node() == node || f.Node() == witness
	case shape.Partition, shape.LinkFault:
		return f.Unnamed > 0 || slices.Contains(f.Names(), node)
	}
	return true
}

func (p *process) mayHaveUnreplicatedChanges() bool { return p.wasUnreachable && !p.leftGracefully }

func (p *process) isReplacedBy(st NodeState) bool { return st.Host.Node == p.Node && st.Host != p.Host }

// countLogs returns a lower bound on the number of distinct Raft logs in the histories, or 0 for the CRDT ledger.
// Each log sets the initial gate count exactly once.
func (s *session) countLogs() (count int) {
	if s.isCRDT() {
		return 0
	}
	if i := s.findGroup(settingPlate("gates")); i >= 0 {
		for _, c := range s.groups[i] {
			if c.setting != nil && c.setting.Initial {
				count++
			}
		}
	}
	if count < 2 && slices.ContainsFunc(s.withHistory, s.hasOtherLog) {
		return 2 // the history that bootstrapped one of the logs is missing
	}
	return count
}

// hasOtherLog reports whether some reachable node follows a different log from p. Replicas of one log share a prefix, so
// two non-empty replicas with no author in common must belong to different logs.
func (s *session) hasOtherLog(p *process) bool {
	if len(p.arrivals) == 0 || p.history.Missing != 0 {
		return false
	}
	authors := append(slices.Collect(maps.Keys(p.arrivals)), p)
	for _, st := range s.States {
		sharesAuthor := slices.ContainsFunc(authors, func(o *process) bool { return len(st.Seen[o.Host]) > 0 })
		if len(st.Seen) > 0 && !sharesAuthor {
			return true
		}
	}
	return false
}

// hasUnrecordedChanges reports whether others have seen changes by p that are legitimately missing from its history. A
// process normally records a change before replicating it, but Raft may apply it elsewhere first, and a crash can truncate
// the history. Loaded entries with unknown plates also count. It returns false if p has no history at all.
func (s *session) hasUnrecordedChanges(p *process) bool {
	if p.isSavedAuthor() && slices.ContainsFunc(p.changes, func(c changeRecord) bool { return c.kind == history.Other }) {
		return true
	}
	last := s.lastInStates(p)
	for _, o := range s.withHistory {
		for _, a := range o.arrivals[p] {
			if o.state == nil && a.index < o.cutoff {
				last = max(last, a.Last)
			}
		}
	}
	isRecorded := len(p.changes) > 0 && last <= p.changes[len(p.changes)-1].seq
	switch {
	case p.history == nil || last == 0 || isRecorded:
		return false
	case p.state == nil:
		return true
	case s.isCRDT():
		return false
	}
	return p.history.Missing > 0 || !p.state.Seen[p.Host].Has(last)
}

// completeSince returns the stamp from which all of p's changes are known: 0 if none are missing, or math.MaxUint64 if
// there is no such point.
func (p *process) completeSince() uint64 {
	switch h := p.history; {
	case h != nil && h.Damaged, p.hasUnrecordedChanges:
		return math.MaxUint64
	case h != nil && h.Missing == 0:
		return 0
	case len(p.changes) > 0:
		return p.changes[0].stamp
	case p.isMentioned:
		return math.MaxUint64
	}
	return 0
}

// isIncomplete reports whether evidence from p is missing. An absent history is harmless only if p has exited and there
// is no reason to think that it made a change.
func (p *process) isIncomplete() bool {
	if h := p.history; h != nil {
		return h.Missing > 0 || h.Damaged || p.hasUnrecordedChanges
	}
	return p.isMentioned || p.mayHaveUnreplicatedChanges() || p.state != nil || p.unreached
}

// blindSpots returns the periods, possibly overlapping, when peers saw a process alive but its own history has no
// coverage.
func (s *session) blindSpots() (all []period) {
	if s.missing == "" {
		return nil
	}
	for _, witness := range s.withHistory {
		for p, life := range s.lifetimesSeenBy(witness) {
			switch {
			case !p.isIncomplete() || p.isSavedAuthor():
			case p.history == nil:
				all = append(all, life)
			default:
				all = append(all, period{from: life.from, to: p.history.From})
				if p.history.Damaged || p.hasUnrecordedChanges {
					all = append(all, period{from: p.history.LastSeen, to: life.to})
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(p period) bool { return !p.to.After(p.from) })
}

// lifetimesSeenBy returns the span from when witness first considered each process alive to when it last did.
func (s *session) lifetimesSeenBy(witness *process) map[*process]period {
	lives := make(map[*process]period)
	alive := make(map[string]*process) // keyed by name: a restart can replace a process without a failure in between
	for _, r := range witness.history.Records.All() {
		if r.Kind != history.Member {
			continue
		}
		p := s.byHost[r.Host]
		listed := alive[r.Host.Node]
		_, _, isEntry := history.EntryIn(r)
		isGone := hasStatus(r, member.Failed) || hasStatus(r, member.Left)
		switch {
		case p == nil || isEntry:
		case hasStatus(r, member.Alive):
			if listed != nil {
				lives[listed] = period{from: lives[listed].from, to: r.Real}
			}
			alive[p.Node] = p
			lives[p] = period{from: cmp.Or(lives[p].from, r.Real), to: s.endOf(witness)}
		case p == listed && isGone:
			lives[p] = period{from: lives[p].from, to: r.Real}
			delete(alive, p.Node)
		}
	}
	return lives
}

// qualify hedges statement if the histories are incomplete.
func (s *session) qualify(statement string) string {
	if s.missing == "" {
		return statement
	}
	return statement + ", as far as the histories show"
}

// ifComplete suppresses statement if the histories are incomplete, since they can't prove that something never happened.
func (s *session) ifComplete(statement string) string {
	if s.missing != "" {
		return ""
	}
	return statement
}

// noteIncomplete adds an inconclusive finding to c if the histories are incomplete, and downgrades a passing c.Word to
// "open". unchecked is the number of entries that the check had to skip.
func (s *session) noteIncomplete(c *Check, unchecked int) {
	text := s.missing
	if text == "" {
		return
	}
	if unchecked > 0 {
		text += fmt.Sprintf("; %s cannot be checked", pluralize(unchecked, "entry"))
	}
	if slices.Contains([]string{wordNone, wordKept, wordFair, wordOneEach, wordOne}, c.Word) {
		c.Word = "open"
	}
	c.Text = joinClauses(c.Text, text)
	c.add(Inconclusive, nil, "%s", text)
}

// hasStatus matches a Member record's status, ignoring any details after it.
func hasStatus(r *history.Record, status member.Status) bool {
	return strings.HasPrefix(r.Text, string(status))
}
