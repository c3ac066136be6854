package story

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
)

// maxListed is the most vehicles that the final check lists by plate. Beyond that, it checks only the count.
const maxListed = 20

// prepare writes the waits that stand in for the user's think time before r. It returns what the replica that handles
// r knows by then.
func (t *teller) prepare(r *record) knowledge {
	p := r.by
	t.resume(p, p.pauser) // after the shell's "fg", a command can precede the record of the resume
	if r.isAtGate() || p.usesRaft() {
		t.awaitMembers(p.side.members...)
	} else {
		t.awaitMembers(p)
	}
	switch {
	case p.usesRaft():
		if t.isAvailable(p, true) {
			p.knowledge = knowledge{certain: t.all, possible: t.all}
		}
	case r.isTypedChange() && t.hasMissed(p.knowledge, r): // waiting would prevent the original conflict
	case r.isAtGate() || p.certain != p.possible:
		t.awaitChanges(p.side)
	}
	return p.knowledge
}

// tellChange writes a command that changed the lot, with a warning if it is racy, and adds the change to the model.
func (t *teller) tellChange(r *record) {
	p := r.by
	k := t.prepare(r)
	if p.acks != r.Need {
		p.acks = r.Need
		t.writeStep(p.at("set ack %d", p.acks))
	}
	isAvailable := t.isAvailable(p, r.isAtGate())
	r.isRacy = !isAvailable || !t.isReproducible(k, r)
	lacksNodes := r.Need >= len(p.side.members)
	mayLoseAcks := r.Need > 0 && !p.side.isHealthy()
	switch {
	case !isAvailable:
		t.writeDoubt("can decide whether the next command reaches a gate or a majority. In the session, it did.")
		t.writeStep(mayFail + r.step())
	case r.isRacy:
		if t.hasSeenMore(k, r) && !t.hasMissed(k, r) {
			t.writeStep(mayFail + p.at("await converged"))
		}
		t.writeDoubt("can decide what the next command does, because that depends on the changes that have reached %s.", p.Node)
		t.writeStep(mayFail + r.step())
	case !r.isAnswered && !t.isPartOfLoad(r):
		t.beginParagraph("The next change took effect, but no answer to it is on record.")
		t.writeStep(mayFail + r.step())
	case r.Code == lot.Unknown && lacksNodes:
		t.writeStep(mustFail+r.step(), refusal(r.Code))
	case r.Code != "" || lacksNodes || mayLoseAcks:
		t.writeDoubt("can decide whether enough nodes confirm the next change.")
		t.writeStep(mayFail + r.step())
	default:
		t.writeStep(r.step())
	}
	t.add(r)
	p.certain.add(r)
	p.possible.add(r)
	t.propagate()
}

// isPartOfLoad reports whether the change r is a loaded entry, or one of the settings that "load" writes just before.
// Histories have no answers for those.
func (t *teller) isPartOfLoad(r *record) bool {
	for _, c := range t.timeline[slices.Index(t.timeline, r):] {
		mayPrecedeLoad := c.Kind == history.Set && !c.isAnswered
		if c.isTypedChange() && !mayPrecedeLoad {
			return c.isLoaded
		}
	}
	return false
}

// tellFailure writes a command that failed. Unless every replay fails the same way, it writes only a comment, since the
// command might otherwise change the lot.
func (t *teller) tellFailure(r *record) {
	p := r.by
	k := t.prepare(r)
	code := lot.Unreachable
	isSure := t.lacksQuorum(p)
	if t.isAvailable(p, r.isAtGate()) && r.Text != "set" {
		code, isSure = t.predict(k, r)
	}
	switch {
	case !isSure || code != r.Code:
		t.writeDoubt("can decide the answer to %s, which was %q. The story leaves the command out.", r.step(), string(r.Code))
		t.beginParagraph("")
	case r.Text == "set":
		t.beginParagraph(fmt.Sprintf("%s refused a setting, because it had no majority.", p.Node))
	default:
		if code == lot.Unreachable && p.hasStaleLeader { // let a read fail first, or the write would answer "unknown"
			t.writeStep(mayFail + p.at("read"))
			p.hasStaleLeader = false
		}
		t.writeStep(mustFail+r.step(), refusal(code))
	}
}

// refusal returns an assertion that a command failed with code.
func refusal(code lot.Code) string { return fmt.Sprintf(".code = %q", string(code)) }

// writeEnding writes the final checks: a "read" on each side and, if no faults remain, a "verdict".
func (t *teller) writeEnding() {
	t.beginParagraph("")
	t.settle()
	var names []string
	for _, p := range t.processes {
		if p.isUp && t.mayEndDifferently(p) {
			names = append(names, p.Node)
		}
	}
	if len(names) > 0 {
		t.writeDoubt("can decide which vehicles %s will have at the end.", strings.Join(names, " and "))
	}
	for _, s := range t.sides {
		p := s.members[0]
		read := "read"
		if p.usesRaft() && t.isAvailable(p, false) {
			t.awaitMembers(s.members...)
		} else if p.usesRaft() {
			read += " --stale"
		}
		t.writeStep(p.at("%s", read), t.expectedVehicles(p.knowledge)...)
	}
	if len(t.sides) > 0 && len(t.faults) == 0 && len(t.pauses) == 0 {
		t.writeStep(t.sides[0].members[0].at("verdict"))
	}
}

// mayEndDifferently reports whether a replay could leave p with different vehicles than the original session. It
// ignores vehicles with racy changes, which already have a warning.
func (t *teller) mayEndDifferently(p *process) bool {
	replay := p.knowledge
	original := p.saw
	if !p.isAwake() {
		replay.possible = replay.certain
	} else if t.converges(p.side) {
		for _, o := range p.side.members {
			original.merge(o.saw)
		}
	}
	for plate, all := range t.vehicles {
		in, isSure := t.presence(replay, plate)
		wasIn, _ := t.presence(knowledge{certain: original, possible: original}, plate)
		mayDiffer := !isSure || in != wasIn
		if mayDiffer && !slices.ContainsFunc(all, func(c *record) bool { return c.isRacy }) {
			return true
		}
	}
	return false
}

// expectedVehicles returns the assertion for "read", or nil if the result depends on timing.
func (t *teller) expectedVehicles(k knowledge) []string {
	var plates []string
	for _, p := range slices.Sorted(maps.Keys(t.vehicles)) {
		in, isSure := t.presence(k, p)
		if !isSure {
			return nil
		}
		if in {
			plates = append(plates, quotePlate(p))
		}
	}
	if len(plates) > maxListed {
		return []string{fmt.Sprintf(".spaces.taken = %d", len(plates))}
	}
	return []string{".vehicles.#.plate = [" + strings.Join(plates, ", ") + "]"}
}
