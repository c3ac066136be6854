package consensus

import (
	"context"
	"slices"
	"time"

	"parking/lot/crdt"
	"parking/node/consensus/raft"
	"parking/node/event"
	"parking/node/event/news"
)

// Age estimates how stale the replica may be. It is the time since this node last heard from the leader, or 0 on the
// leader. While the node is recovering from disk, it is at least the age of the replica's latest change.
func (l *Ledger) Age() time.Duration {
	s := l.loop.Status()
	age := s.Silence()
	l.Replica.View(func(d *crdt.Document) {
		if s.Self.IsRecovering && d.Clock() != 0 {
			age = max(age, l.Now().Sub(d.Clock().Time()))
		}
	})
	return age
}

// A Status describes the Raft group as this node sees it.
type Status struct {
	Leader  string // "" if none is known
	Term    uint64
	Applied uint64 // index of the last entry applied to the replica
	// Voters omits any voter whose node has restarted with a different log, and so can no longer cast that vote. A
	// voter that this node has never met appears as "?".
	Voters   []string
	Learners []string // members that replicate the log but don't vote
	IsVoter  bool     // whether this process is a voter
	Problem  string   // why the group is unavailable, or "" if it is available
	Warning  string   // lists the voters omitted from Voters; set only if Problem is empty
	// IsJoining is set if the node has yet to join the group, but can do so without the user's help.
	IsJoining bool
}

// Describe returns this node's view of the group. It doesn't contact other nodes.
func (l *Ledger) Describe() Status {
	s := l.loop.Status()
	d := Status{
		Leader:   l.transport.memberName(s.Leader),
		Term:     s.Term,
		Applied:  s.Applied,
		Voters:   l.transport.currentNames(s.Voters),
		Learners: l.transport.currentNames(s.Learners),
		IsVoter:  slices.Contains(s.Voters, s.Self.ID),
	}
	d.Problem = l.explainProblem(l.checkQuorum())
	vs := l.transport.classifyVoters(s.Voters)
	d.IsJoining = l.isJoining(s)
	if d.Problem == "" && len(vs.restarted) > 0 {
		d.Warning = vs.rule() + explainRestarted(vs) + "; the leader moves such a vote within a minute, so end no other voter until then"
	}
	return d
}

func (l *Ledger) isJoining(s raft.Status) bool {
	switch {
	case s.HasJoined, s.IsSuperseded, len(l.View.Live()) < 2:
		return false
	case s.IsBootstrapped:
		vs := l.countVoters(s)
		if l.isVoteReserved(s, vs) {
			return false
		}
		return s.Leader != 0 || vs.reachable >= vs.quorum()
	case l.transport.peerInOtherGroup() != "":
		return s.Leader != 0 // only a leader can admit this node
	}
	return len(l.View.Silent()) == 0 // no group is bootstrapped while an unreachable member may already have one
}

// isVoteReserved reports whether this node has caught up, but will stay a learner because the leader is keeping the vote
// for a missing voter with a disk. A new node has never met that voter, so it assumes that the leader is set up alike.
func (l *Ledger) isVoteReserved(s raft.Status, vs voterStatus) bool {
	isSettledLearner := s.IsCurrent && slices.Contains(s.Learners, s.Self.ID) && len(s.OldVoters) == 0
	if !isSettledLearner || vs.voters < 3 || vs.reachable == vs.voters { // a group of two has a vote to spare
		return false
	}
	// The leader doesn't wait for a voter that has restarted without its disk, which this node may be.
	mayBeThatVoter := l.Journal == nil && len(l.View.Silent()) == 0
	return !mayBeThatVoter && l.transport.keepsLog(s.Leader)
}

// Awaited says what this node is waiting for in order to join the group. It returns "" once the node has joined, at
// which point an operator can safely stop another node. It keeps returning "" even if other nodes fail later.
func (l *Ledger) Awaited() string {
	switch s := l.loop.Status(); {
	case s.HasJoined:
		return ""
	case s.IsSuperseded:
		return l.explainProblem(raft.ErrTwoLogs)
	case len(l.View.Silent()) > 0 && !s.IsBootstrapped:
		return l.explainNoGroup().Text
	case len(l.View.Live()) < 2 && !s.IsBootstrapped:
		return "waiting for a second node, because one alone cannot keep the lot"
	case s.Leader == 0:
		return "waiting for the leader of the lot"
	case !slices.Contains(s.Voters, s.Self.ID):
		return "waiting for a vote in the lot"
	}
	return "waiting until all voters know each other"
}

// leaderlessDelay is how long the group must be leaderless before the user is told. Most elections finish much sooner.
const leaderlessDelay = time.Second

// reportLeader announces each new leader, and any loss of the leader that outlasts leaderlessDelay, until ctx is done.
func (l *Ledger) reportLeader(ctx context.Context) {
	var reported raft.ID
	for ctx.Err() == nil {
		changed := l.leaderChanged.Next()
		s := l.loop.Status()
		var settled <-chan time.Time
		switch {
		case !s.IsBootstrapped || s.Leader == reported:
		case s.Leader != 0:
			event.On[news.LeaderChanged](l.Bus).Emit(news.LeaderChanged{Leader: l.transport.memberName(s.Leader), Term: s.Term})
			reported = s.Leader
		default:
			settled = time.After(leaderlessDelay)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-settled:
			reported = 0
			if p := l.explainProblem(l.checkQuorum()); p != "" {
				l.Bus.Notice("%s", p)
			}
		}
	}
}

// CheckQuorum returns a user-facing error if this node currently has no quorum. The error says what is missing.
func (l *Ledger) CheckQuorum() error {
	if err := l.checkQuorum(); err != nil {
		return l.explain(err)
	}
	return nil
}

func (l *Ledger) checkQuorum() error {
	switch s := l.loop.Status(); {
	case s.IsSuperseded:
		return raft.ErrTwoLogs
	case !s.IsBootstrapped || len(s.Voters) < 2:
		return raft.ErrTooFew
	case s.Leader == 0:
		return raft.ErrNoLeader
	}
	return nil
}
