package story

import (
	"slices"
)

// maxVoters is the number of voters in a large Raft group.
const maxVoters = 5

// A side has the awake processes between which messages can travel, directly or through others.
type side struct {
	members []*process
	hubs    []*process // the members whose links to all others are flawless
}

// isHealthy reports whether all links of the side work, so that each member reaches each gate.
func (s *side) isHealthy() bool { return len(s.hubs) == len(s.members) }

// findSides divides the awake processes into sides. The teller calls it after a node or a fault has begun or ended.
func (t *teller) findSides() {
	t.sides = nil
	for _, p := range t.processes {
		p.side = nil
		p.hasStaleView = true
		p.hasStaleLeader = true
	}
	for _, first := range t.awake() {
		if first.side != nil {
			continue
		}
		s := &side{members: []*process{first}}
		first.side = s
		t.sides = append(t.sides, s)
		for i := 0; i < len(s.members); i++ {
			for _, p := range t.awake() {
				if p.side == nil && t.faults.connects(p, s.members[i]) {
					p.side = s
					s.members = append(s.members, p)
				}
			}
		}
		s.hubs = slices.DeleteFunc(slices.Clone(s.members), func(p *process) bool {
			return slices.ContainsFunc(s.members, func(o *process) bool { return t.faults.impairs(p, o) })
		})
	}
	t.propagate()
}

// propagate notes where changes may have arrived. Changes for a paused process wait in its sockets.
func (t *teller) propagate() {
	for _, s := range t.sides {
		var all changeSet
		for _, p := range s.members {
			all.merge(p.possible)
		}
		for _, p := range t.processes {
			if p.isUp && slices.ContainsFunc(s.members, func(o *process) bool { return t.faults.connects(p, o) }) {
				p.possible.merge(all)
			}
		}
	}
}

// hasQuorum reports whether a side has a majority in each play, whichever nodes are the voters.
func (t *teller) hasQuorum(s *side) bool {
	missing := len(t.group)
	for _, p := range s.members {
		if p.isAdmitted {
			missing--
		}
	}
	voters := min(len(t.group), maxVoters)
	tolerated := (voters - 1) / 2
	return s.isHealthy() && voters > 0 && missing <= tolerated
}

// isAvailable reports whether a process gets an answer to each request in each play. atGate says whether the request needs a gate.
func (t *teller) isAvailable(p *process, atGate bool) bool {
	if p.usesRaft() {
		return t.hasQuorum(p.side) && len(p.side.members) > 1 && !slices.ContainsFunc(p.side.members, isStray)
	}
	return !atGate || p.side.isHealthy()
}

func isStray(p *process) bool { return p.isStray }

// lacksQuorum reports whether a process lacks a majority in each play: it is alone, or has one of four other voters.
func (t *teller) lacksQuorum(p *process) bool {
	if !p.usesRaft() {
		return false
	}
	if len(p.side.members) == 1 {
		return true
	}
	mayNotVote := func(o *process) bool { return !o.isUp || !o.isAdmitted }
	allVote := len(t.group) == maxVoters && len(t.processes) == maxVoters && !slices.ContainsFunc(t.processes, mayNotVote)
	return len(p.side.members) == 2 && allVote && p.side.isHealthy()
}

// awaitMembers makes the script wait until the processes have noticed which nodes have come and gone. People type slowly,
// so this happens between two of their commands. Behind a flawed link, a member can come and go for ever.
func (t *teller) awaitMembers(all ...*process) {
	for _, p := range all {
		if p.hasStaleView && slices.Contains(p.side.hubs, p) {
			p.hasStaleView = false
			t.writeStep(p.at("await members %d%s", len(p.side.members), t.awaitTimeout()))
		}
	}
}

// awaitChanges makes the script wait until all members of a side have the same changes, if it can be sure that they will.
func (t *teller) awaitChanges(s *side) {
	var all changeSet
	for _, p := range s.members {
		all.merge(p.certain)
	}
	isBehind := slices.ContainsFunc(s.members, func(p *process) bool { return p.certain != all })
	if !isBehind || !t.converges(s) {
		return
	}
	t.awaitMembers(s.hubs[0])
	t.writeStep(s.hubs[0].at("await converged%s", t.awaitTimeout()))
	for _, p := range s.members {
		p.certain = all
	}
}

// converges reports whether the members of a side get the same changes in each play, and one of them can check that.
func (t *teller) converges(s *side) bool { return len(s.hubs) > 0 && t.isAvailable(s.hubs[0], false) }

// settle makes the script wait until all changes have arrived, before a fault or an end can stop them.
func (t *teller) settle() {
	for _, s := range t.sides {
		t.awaitChanges(s)
	}
}

// awaitTimeout returns a longer time limit for await while a fault can delay its condition. A step may take 30s.
func (t *teller) awaitTimeout() string {
	if len(t.faults) == 0 {
		return ""
	}
	return " 25s"
}
