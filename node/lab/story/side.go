package story

import (
	"fmt"
	"slices"
)

// maxVoters mirrors the limit on a Raft group's voters.
const maxVoters = 5

// manyPeers is the number of unreachable peers from which a node's view may take over 25 seconds to settle.
const manyPeers = 12

// A side is one side of a partition: a connected component of the awake processes.
type side struct {
	members []*process
	hubs    []*process // members with unimpaired links to all the others
}

// isHealthy reports whether no link within s is impaired, so that every member can reach every gate.
func (s *side) isHealthy() bool { return len(s.hubs) == len(s.members) }

// findSides recomputes the sides and marks every process's view as stale. Call it after each topology change.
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
		if t.isBarelyConnected(s) {
			s.hubs = nil
		}
	}
	t.propagate()
}

// isBarelyConnected reports whether s is large, and most of its members are cut off from over two thirds of it. So many
// indirect probes then fail that even a hub's view flaps, and the gates keep moving. Two bridged halves still converge.
func (t *teller) isBarelyConnected(s *side) bool {
	count := 0
	for _, p := range s.members {
		unreachable := t.countUnreachable(p, s.members)
		if unreachable >= manyPeers && unreachable > len(s.members)*2/3 {
			count++
		}
	}
	return count > len(s.members)/2
}

// propagate raises each process's upper bound to include every change that could reach it. That goes for paused
// processes too, because their sockets buffer messages.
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

// hasQuorum reports whether s is sure to have a quorum, even if all the nodes that it is missing are voters.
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

// isAvailable reports whether p can serve a request in every replay. atGate means that the request goes through a gate.
func (t *teller) isAvailable(p *process, atGate bool) bool {
	if p.usesRaft() {
		return t.hasQuorum(p.side) && len(p.side.members) > 1 && !slices.ContainsFunc(p.side.members, isStray)
	}
	return !atGate || p.side.isHealthy()
}

func isStray(p *process) bool { return p.isStray }

// lacksQuorum reports whether p is sure to have no quorum: it is alone, or its side has two of five voters. When the
// outcome is uncertain, both this and hasQuorum are false.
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

// awaitMembers writes an "await members" for each process with a stale view. The original session didn't need one
// because people type slowly. Processes with impaired links are skipped, since their view may flap forever.
func (t *teller) awaitMembers(all ...*process) {
	for _, p := range all {
		if p.hasStaleView && slices.Contains(p.side.hubs, p) {
			p.hasStaleView = false
			t.writeStep(p.at("await members %d%s", len(p.side.members), t.awaitTimeout(p.side)))
		}
	}
}

// awaitChanges writes an "await converged" if some member of s may be behind and the wait is sure to succeed.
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
	t.writeStep(s.hubs[0].at("await converged%s", t.awaitTimeout(s)))
	for _, p := range s.members {
		p.certain = all
	}
}

// converges reports whether s converges in every replay and has a member that can verify it.
func (t *teller) converges(s *side) bool { return len(s.hubs) > 0 && t.isAvailable(s.hubs[0], false) }

// settle awaits convergence on every side, so that an upcoming fault or exit can't race with replication.
func (t *teller) settle() {
	for _, s := range t.sides {
		t.awaitChanges(s)
	}
}

// awaitTimeout returns an argument that extends an "await" on s while faults are active. A node needs about two seconds
// to give up on each peer that it can't reach, so large partitions get longer.
func (t *teller) awaitTimeout(s *side) string {
	const secondsPerPeer = 5
	if len(t.faults) == 0 {
		return ""
	}
	most := 0
	for _, p := range s.members {
		most = max(most, t.countUnreachable(p, t.awake()))
	}
	if most >= manyPeers {
		return fmt.Sprintf(" %ds", most*secondsPerPeer)
	}
	return " 25s"
}

// countUnreachable returns how many of peers p is cut off from.
func (t *teller) countUnreachable(p *process, peers []*process) (count int) {
	for _, o := range peers {
		if !t.faults.connects(p, o) {
			count++
		}
	}
	return count
}
