package consensus

import (
	"context"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/raft"
	"parking/node/event"
	"parking/node/event/news"
)

// Age returns the time since this node last heard from the leader. This node's copy of the lot may lack later changes.
// If the node has just read its copy from the disk, Age returns the time since the last change in this copy.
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
	Leader  string // empty if there is none
	Term    uint64
	Applied uint64 // the index of the last entry that this replica has carried out
	// Voters leaves out a voter whose node runs again with another log, and so cannot cast its vote. It has "?" for a voter
	// that this node has never met.
	Voters   []string
	Learners []string // these nodes copy the log, but do not vote
	IsVoter  bool     // this process votes
	Problem  string   // why the group accepts no requests now; empty if it accepts requests
	Warning  string   // names the voters that Voters leaves out, unless Problem does

	intact []string // the voters that may still have their logs
	quorum int

	isJoining bool
}

// IsJoining reports whether the node doesn't take part in the group yet, but can get there without a user's help.
func IsJoining(s Status) bool { return s.isJoining }

// IsMajority reports whether the given processes include a majority of the voters, with their logs.
func IsMajority(s Status, hosts []lot.Host) bool {
	count := 0
	for _, h := range hosts {
		if slices.Contains(s.intact, h.Node) {
			count++
		}
	}
	return count >= s.quorum
}

// Describe returns the state of the group.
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
	d.intact = without(d.Voters, vs.ended)
	d.quorum = vs.quorum()
	d.isJoining = l.isJoining(s)
	if d.Problem == "" && len(vs.restarted) > 0 {
		d.Warning = vs.rule() + explainRestarted(vs) + "; the leader moves such a vote within a minute, so end no other voter until then"
	}
	return d
}

func (l *Ledger) isJoining(s raft.Status) bool {
	switch {
	case s.HasJoined, s.IsSuperseded, len(l.View.Live()) < 2:
		return false
	case s.IsFounded:
		vs := l.countVoters(s)
		return s.Leader != 0 || vs.reachable >= vs.quorum()
	case l.transport.peerInOtherGroup() != "":
		return s.Leader != 0 // only a leader can admit this node
	}
	return len(l.View.Silent()) == 0 // nobody founds a group while a silent member may have one
}

// Awaited says what this node is waiting for before it takes part in the group. It returns "" as soon as it takes part.
// Then an operator can stop another node without danger to the lot. Later, it returns "" even if other nodes die.
func (l *Ledger) Awaited() string {
	switch s := l.loop.Status(); {
	case s.HasJoined:
		return ""
	case s.IsSuperseded:
		return l.explainProblem(raft.ErrTwoLogs)
	case len(l.View.Silent()) > 0 && !s.IsFounded:
		return l.explainNoGroup()
	case len(l.View.Live()) < 2 && !s.IsFounded:
		return "waiting for a second node, because one alone cannot keep the lot"
	case s.Leader == 0:
		return "waiting for the leader of the lot"
	case !slices.Contains(s.Voters, s.Self.ID):
		return "waiting for a vote in the lot"
	}
	return "waiting until all voters know each other"
}

// leaderlessDelay is how long a group may be without a leader before the node reports this. Most elections are much
// shorter.
const leaderlessDelay = time.Second

// reportLeader prints a line at the prompt when the group has another leader, or has lost its leader.
func (l *Ledger) reportLeader(ctx context.Context) {
	var reported raft.ID
	for ctx.Err() == nil {
		changed := l.leaderChanged.Next()
		s := l.loop.Status()
		var settled <-chan time.Time
		switch {
		case !s.IsFounded || s.Leader == reported:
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

// CheckQuorum returns a refusal if this node has no majority now. The refusal says what is missing.
func (l *Ledger) CheckQuorum() error {
	if err := l.checkQuorum(); err != nil {
		return l.explain(err)
	}
	return nil
}

// checkQuorum returns an error if this node has no majority now.
func (l *Ledger) checkQuorum() error {
	switch s := l.loop.Status(); {
	case s.IsSuperseded:
		return raft.ErrTwoLogs
	case !s.IsFounded || len(s.Voters) < 2:
		return raft.ErrTooFew
	case s.Leader == 0:
		return raft.ErrNoLeader
	}
	return nil
}
