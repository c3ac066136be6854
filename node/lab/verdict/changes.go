package verdict

import (
	"fmt"
	"strings"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// checkLost checks durability in two parts. Every acknowledged write must be in some reachable node's version vector,
// and every replica must contain what its version vector implies.
func (s *session) checkLost() Check {
	c := Check{Name: "lost", Word: wordNone}
	acknowledged := s.checkAcknowledged(&c)
	unchecked := 0
	var lagging []lot.Host
	for _, st := range s.distinctStates {
		if author := s.findLaggingAuthor(st); author != nil {
			lagging = append(lagging, author.Host)
			continue
		}
		// Every entry in the replica must match a recorded change.
		for _, e := range st.Entries.All() {
			entry := s.byHost[e.Host].change(e.First)
			switch {
			case entry == nil && s.completeSince > 0:
				unchecked++
			case entry == nil:
				c.add(Broken, nil, "%s has an entry of %s by %s, but no history contains this entry", st.Host.Node, e.Plate, e.Host.Node)
			case entry.kind != history.Entered || entry.plate != e.Plate:
				c.add(Broken, []HistoryEvent{entry.event()}, "%s has an entry of %s by %s, whose history has another change in its place",
					st.Host.Node, e.Plate, e.Host.Node)
			default:
				entry.foundIn = st
			}
		}
		// Every entry that the replica has seen, and not seen removed, must still be there.
		for i := range s.changes {
			entry := &s.changes[i]
			if entry.kind != history.Entered || entry.foundIn == st {
				continue
			}
			isExpected := st.has(entry) && s.remover(entry, st.has) == nil
			if !isExpected {
				continue
			}
			if entry.stamp < s.completeSince {
				unchecked++
				continue
			}
			c.add(Broken, []HistoryEvent{entry.event()},
				"%s has seen that %s came in on %s, but lacks the vehicle, although nothing removed it",
				st.Host.Node, entry.plate, entry.process.Node)
		}
		for _, held := range []lot.Setting{{Name: "spaces", Value: st.Spaces}, {Name: "gates", Value: st.Gates}} {
			want := s.computeSetting(held.Name, st.has)
			if s.completeSince == 0 && want != held.Value && want > 0 {
				c.add(Broken, nil, "%s has the setting %s %d, but the changes that it has seen set it to %d",
					st.Host.Node, held.Name, held.Value, want)
			}
		}
	}
	if c.count > 0 {
		c.Word = fmt.Sprint(c.count)
		c.Text = c.summary()
	} else {
		c.Text = s.describeKept(acknowledged)
	}
	if len(lagging) > 0 {
		text := lagging[0].Node + " has not learned yet that the others have carried out its request, so no history has this change; " +
			"heal the network, and ask again"
		if c.count == 0 {
			c.Word = "open"
		}
		c.Text = joinClauses(c.Text, text)
		c.add(Inconclusive, nil, "%s", text)
	}
	s.noteIncomplete(&c, unchecked)
	return c
}

// checkAcknowledged checks that some reachable node has each acknowledged write, and returns how many there are.
func (s *session) checkAcknowledged(c *Check) (acknowledged int) {
	for p, r := range s.answers() {
		isWrite := r.First != 0 || r.Plate != ""
		if r.Code != "" || !isWrite {
			continue
		}
		acknowledged++
		if seq := s.firstUnseen(r); seq > 0 || r.First == 0 {
			s.reportMissing(c, p, r, seq)
			maySurvive := len(s.unreached) > 0 || s.mayBeUnapplied() || s.mayBeOnDisk(s.byHost[r.Host], seq)
			if !maySurvive {
				s.figures.Lost++
			}
		} else if made := s.answeredChange(r); made != nil && r.Plate != "" && made.plate != r.Plate {
			c.add(Broken, []HistoryEvent{made.event()}, "%s acknowledged %s %s, but the answer belongs to another change: %s",
				p.Node, r.Text, r.Plate, made.event().Text)
		}
	}
	return acknowledged
}

// describeKept returns the summary for a passing "lost" check.
func (s *session) describeKept(acknowledged int) string {
	var parts []string
	if acknowledged > 0 {
		parts = append(parts, pluralizeAll(acknowledged, "acknowledged change"))
	}
	loaded := 0
	for _, p := range s.withHistory {
		if p.isSavedAuthor() {
			loaded += int(s.lastInStates(p))
		}
	}
	if loaded > 0 {
		parts = append(parts, pluralize(loaded, "change")+" by load")
	}
	if len(parts) == 0 {
		return s.ifComplete("no node has acknowledged a change")
	}
	return s.qualify("the nodes have " + strings.Join(parts, " and "))
}

// findLaggingAuthor returns a reachable process that hasn't applied one of its own changes although st has, or nil. This
// happens under Raft when a proposer is cut off before it learns of the commit. Only authors record a change's content,
// so st can't be checked yet.
func (s *session) findLaggingAuthor(st *NodeState) *process {
	if s.isCRDT() {
		return nil
	}
	for _, p := range s.processes {
		last := st.Seen[p.Host].Last()
		if last == 0 || p.state == nil {
			continue
		}
		if !p.state.Seen[p.Host].Has(last) && p.change(last) == nil {
			return p
		}
	}
	return nil
}

// firstUnseen returns the lowest sequence number from r.First to r.Last that no reachable node has seen, or 0.
func (s *session) firstUnseen(r *history.Record) uint64 {
	unseen := spans.Set{{First: r.First, Last: r.Last}}
	for _, st := range s.distinctStates {
		unseen = unseen.Without(st.Seen[r.Host])
		if len(unseen) == 0 {
			return 0
		}
	}
	return unseen[0].First
}

// reportMissing classifies the loss of change seq, which p acknowledged in r and no reachable node has. The author
// differs from p if the request went through a remote gate. The order of the cases matters; see "Lost changes" in the
// package comment.
func (s *session) reportMissing(c *Check, p *process, r *history.Record, seq uint64) {
	dead, how, forgot := s.formerHolders(r.Host, seq)
	author := s.byHost[r.Host]
	withDisk := s.lastWithSameDisk(author)
	isAuthorUnreached := author != nil && author.unreached
	// The ack promised r.Need copies besides the author's, and dead includes the author.
	hasTooFewCopies := len(dead) <= r.Need
	level, why := Broken, ""
	switch {
	case r.First == 0:
		why = ", but recorded nothing"
	case author != nil && author.state != nil:
		why = fmt.Sprintf(", but %s has lost the change", r.Host.Node)
	case p.state != nil:
		why = ", but has lost the change"
	case forgot != "":
		why = fmt.Sprintf(", but %s had the change and has lost it", forgot)
	case isAuthorUnreached || p.unreached:
		level, why = Inconclusive, ", and only an unreachable node has the change"
	case len(s.unreached) > 0:
		level, why = Inconclusive, ", but no reachable node has the change"
	case s.mayBeUnapplied():
		level, why = Inconclusive, ", but no live node has applied the change yet; heal the network, and ask again"
	case s.hasSeveralLogs:
		level, why = Inconclusive, ", but perhaps in another lot"
	case hasTooFewCopies && len(dead)+s.countPossibleHolders(r, seq) > r.Need:
		level, why = Inconclusive, ", but no live node has the change, and the histories do not show which dead nodes had it"
	case hasTooFewCopies:
		why = fmt.Sprintf(" when %s had the change, but no node has it now", pluralize(r.Need, "other node"))
	case s.HasMajority:
		why = " when a majority had the change, but no node has it now"
	case withDisk != nil && withDisk.state != nil && s.isCRDT():
		level, why = s.judgeLossOnDisk(author, r.Real)
	case withDisk != nil:
		level, why = Inconclusive, ", and only a disk has the change now; start the other nodes again, and ask again"
	case len(dead) > 1:
		level, why = Allowed, fmt.Sprintf(", but only %s had the change, and they have %s", joinNames(dead), how)
	default:
		level, why = Allowed, fmt.Sprintf(", but %s %s before another node had the change", r.Host.Node, how)
	}
	if level == Allowed {
		why = s.qualify(why)
	}
	events := []HistoryEvent{{At: r.Real, Node: p.Node, Text: fmt.Sprintf("%s %s: ok", r.Text, r.Plate)}}
	c.add(level, events, "%s acknowledged %s %s%s", p.Node, r.Text, r.Plate, why)
}

// mayBeUnapplied reports whether a fault may keep Raft nodes from learning that an entry in their logs was committed.
func (s *session) mayBeUnapplied() bool { return !s.isCRDT() && s.hasFaults() }

// formerHolders returns the nodes that once had a change. dead lists the author and the holders that reported no state,
// and how says whether they died or left. forgot names a reachable holder, if there is one.
func (s *session) formerHolders(origin lot.Host, seq uint64) (dead []string, how, forgot string) {
	dead = []string{origin.Node}
	author := s.byHost[origin]
	how = author.exitVerb()
	for _, p := range s.withHistory {
		if author == nil || p == author {
			continue
		}
		switch index := p.arrival(author, seq); {
		case index == neverSeen:
		case p.state == nil:
			dead = append(dead, p.Node)
			if p.exitVerb() != how {
				how = "died or left"
			}
		case index < p.cutoff:
			forgot = p.Node
		}
	}
	return dead, how, forgot
}

// exitVerb accepts a nil p, which counts as having died.
func (p *process) exitVerb() string {
	if p != nil && p.hasLeft {
		return "left"
	}
	return "died"
}

// countPossibleHolders counts the dead processes that may have received change seq without leaving a record, because
// their history is incomplete or they died with the arrival still buffered.
func (s *session) countPossibleHolders(answer *history.Record, seq uint64) (count int) {
	author := s.byHost[answer.Host]
	for _, p := range s.processes {
		if p == author || p.state != nil || p.isSavedAuthor() || p.arrival(author, seq) != neverSeen {
			continue
		}
		if p.history == nil || p.isIncomplete() || p.history.LastSeen.Sub(answer.Real).Abs() < arrivalDelay {
			count++
		}
	}
	return count
}

// checkResurrected checks that no replica holds an entry whose removal it has seen, or one that is missing from its own
// version vector.
func (s *session) checkResurrected() Check {
	c := Check{Name: "resurrected", Word: wordNone}
	for _, st := range s.distinctStates {
		for _, e := range st.Entries.All() {
			entry := s.byHost[e.Host].change(e.First)
			if entry == nil || entry.kind != history.Entered {
				continue
			}
			if x := s.remover(entry, st.has); x != nil {
				level := Broken
				if entry.stamp < s.completeSince { // the real remover may be an earlier, unrecorded change
					level = Inconclusive
				}
				c.add(level, []HistoryEvent{entry.event(), x.event()}, "%s still has an entry of %s that %s removed when %s",
					st.Host.Node, entry.plate, x.process.Node, x.event().Text)
			} else if !st.has(entry) {
				c.add(Broken, []HistoryEvent{entry.event()}, "%s has an entry of %s, but reports that it has not seen this entry",
					st.Host.Node, entry.plate)
			}
		}
	}
	if c.count > 0 {
		c.Word = fmt.Sprint(c.count)
		c.Text = c.summary()
	} else {
		exits := 0
		for i := range s.changes {
			if s.changes[i].kind == history.Exited {
				exits++
			}
		}
		c.Text = s.ifComplete("no vehicle has left the lot")
		if exits > 0 {
			c.Text = s.qualify(pluralize(exits, "exit") + ", and no vehicle came back without a new entry")
		}
	}
	s.noteIncomplete(&c, 0)
	return c
}
