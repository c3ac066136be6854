package raft

import (
	"slices"

	etcd "go.etcd.io/raft/v3"
)

// Two groups can form if processes discover each other late or restart without their disks. Their logs can't be merged,
// so only one group may keep serving once they meet. None of the rules in this file discards a user's command.

// Outranks reports whether p's group prevails when it meets other's. A group that users have changed beats one that
// they haven't. Otherwise the older group wins.
func (p Peer) Outranks(other Peer) bool {
	if p.IsUnchanged != other.IsUnchanged {
		return other.IsUnchanged
	}
	return p.Group < other.Group
}

// isUnchanged reports whether, as far as this member knows, no user has changed the group. During recovery it also
// checks the unapplied entries, because a power cut may have lost the commit index that covered them.
func (m *GroupMember) isUnchanged() bool {
	if m.milestones.hasUserChange {
		return false
	}
	if !m.startup.isRecovering {
		return true
	}
	return !slices.ContainsFunc(batches(m.unapplied), m.hasUserCommand)
}

// hasChangedPeer reports whether another member of this group knows of a change by a user.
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

// yieldToOtherGroup makes this member reject all requests while it sees a group that outranks its own.
//
// If no user has changed this group, the member proposes to dissolve it. The proposal has no effect if a user's change
// is committed first. An unchanged group yields even to a changed one that is still recovering and has no quorum yet.
//
// If users have changed both groups, the member keeps rejecting requests after the other group disappears, because
// users may already have read from the other group's log.
func (m *GroupMember) yieldToOtherGroup() {
	if !m.milestones.isEstablished || m.splitBrain.hasConflict {
		return
	}
	own := Peer{Group: m.group, IsUnchanged: m.isUnchanged()}
	if !m.hasEntries() { // our empty log proves nothing, so rely on our peers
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
		end, _ := encodeBatch(etcd.None, 1, nil)
		if err := m.node.Propose(end); err == nil {
			m.lastProposal = m.now
		}
	}
}

// checkRecovery handles a recovering member that finds another group serving instead of its own. It was probably
// started from an old disk, whose log must not displace the running group's. The outcome depends on which groups users
// have changed:
//
//   - Not ours, as far as we and our peers know: leave and join the other. No acknowledged change is lost.
//   - Only ours: stay, and the other group will dissolve.
//   - Both: stop with ErrOtherGroup.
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
