package raft

import (
	"slices"

	etcd "go.etcd.io/raft/v3"
)

// There can be two groups if some processes found each other late, or started without their disks. Their logs
// contradict each other, so only one may go on when they meet. No rule here drops a command of a user.

// Outranks reports whether the group of p goes on when it meets the group of other. A group that users have changed
// outranks one that they have not. Otherwise the older group does.
func (p Peer) Outranks(other Peer) bool {
	if p.IsUnchanged != other.IsUnchanged {
		return other.IsUnchanged
	}
	return p.Group < other.Group
}

// isUnchanged reports whether no user has changed the group, as far as this member knows. After a restart, the entries
// that it has not carried out count, too, because a power cut may have lost the news that they are committed.
func (m *GroupMember) isUnchanged() bool {
	if m.milestones.hasUserChange {
		return false
	}
	if !m.startup.isRecovering {
		return true
	}
	return !slices.ContainsFunc(batches(m.unapplied), m.hasUserCommand)
}

// hasChangedPeer reports whether another member of this group knows that a user has changed it.
func (m *GroupMember) hasChangedPeer() bool {
	return slices.ContainsFunc(m.peers, func(p Peer) bool { return p.Group == m.group && !p.IsUnchanged })
}

func (m *GroupMember) hasUserCommand(b Batch) bool {
	for _, command := range b.Commands {
		if m.Machine.IsFromUser(command) {
			return true
		}
	}
	return false
}

// yieldToOtherGroup makes this member refuse all requests while it sees a group that outranks its own.
//
// If no user has changed this group, the member proposes an entry that ends the group. The entry has no effect if a
// user's change comes before it in the log. Such a group even yields to a changed one that waits for its majority.
//
// If users have changed both groups, the member goes on refusing when it no longer sees the other one, because its users
// may already have read the log of that group.
func (m *GroupMember) yieldToOtherGroup() {
	if !m.milestones.isEstablished || m.splitBrain.hasConflict {
		return
	}
	own := Peer{Group: m.group, IsUnchanged: m.isUnchanged()}
	if !m.hasEntries() { // an empty log says nothing about the group
		own.IsUnchanged = !m.hasChangedPeer()
	}
	isOutranked := slices.ContainsFunc(m.peers, func(p Peer) bool {
		hasMoreToLose := p.IsRecovering && !p.IsUnchanged && own.IsUnchanged
		isRival := p.HasServed || hasMoreToLose
		return isRival && p.Group != m.group && p.Outranks(own)
	})
	if !isOutranked {
		m.splitBrain.resume()
		return
	}
	m.splitBrain.supersede(m.milestones.hasUserChange)
	m.reads.isCurrent = false
	if own.IsUnchanged && m.leader != etcd.None && m.now.Sub(m.lastProposal) >= electionTimeout {
		end, _ := encodeBatch(etcd.None, 1, nil) // older versions of parking read this entry as an empty batch
		if err := m.node.Propose(end); err == nil {
			m.lastProposal = m.now
		}
	}
}

// checkRecovery decides what this member does if it has just recovered a log, and meets another group that accepts
// commands. Then the user has probably started it with an old disk, whose log must not replace that of the running group.
//
// If users have changed neither its log nor that of a peer in its group, it leaves its group, and so joins the other one:
// no confirmed change rests on its log. If users have changed only its own group, it stays, and the other group
// dissolves. If they have changed both, it stops.
func (m *GroupMember) checkRecovery() {
	if !m.startup.isRecovering || !m.milestones.isEstablished {
		return
	}
	isOwnServing := slices.ContainsFunc(m.peers, func(p Peer) bool { return p.HasServed && p.Group == m.group })
	if isOwnServing {
		return
	}
	isOwnUnchanged := m.isUnchanged() && !m.hasChangedPeer()
	isOtherServing := slices.ContainsFunc(m.peers, func(p Peer) bool { return p.HasServed })
	isOtherChanged := slices.ContainsFunc(m.peers, func(p Peer) bool { return p.HasServed && !p.IsUnchanged })
	switch {
	case isOtherServing && isOwnUnchanged:
		m.leaveGroup()
	case isOtherChanged:
		m.err = ErrOtherGroup
	}
}
