package raft

import (
	"iter"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// A Status is a point-in-time view of a member and what it knows about its group.
type Status struct {
	Self   Peer
	Leader ID // 0 if there is none
	// IsBootstrapped is true once the group has had two voters, which it needs before it accepts commands.
	IsBootstrapped bool
	// HasJoined is true once this member has caught up with the log and, if the group needs its vote, become a voter.
	// It is false while IsSuperseded is true.
	HasJoined bool
	// IsCurrent is true if this member has a leader and has applied everything that was committed when it first heard
	// from that leader.
	IsCurrent bool
	// IsSuperseded is true if another group outranks this one, in which case the member rejects all requests.
	IsSuperseded bool
	Term         uint64
	Vote         ID     // who this member voted for in this term, or 0
	Votes        []ID   // other members that voted for this one in this term
	Applied      uint64 // index of the last applied entry
	Voters       []ID
	OldVoters    []ID // outgoing voters during joint consensus, a majority of whom must still agree
	Learners     []ID
	Heard        time.Time // last contact with the leader

	// Commit is the commit index to display. It equals Applied, except on a leader whose followers have stored an entry
	// before its own fsync has finished: the leader has committed that entry, but can't apply it yet.
	Commit uint64
	// IsWaiting is true while this member has proposals in flight.
	IsWaiting bool

	unapplied, replaced []*raftpb.Entry
	recentlyApplied     entryRing
	// ended counts the members that have lost their log. It is here to trigger Loop.StatusChanged, because one more can
	// leave a leaderless group without a quorum while no other field changes.
	ended int
}

// tailLength is the maximum number of entries that Status.Tail returns.
const tailLength = 8

// An entryRing holds recent entries, each at its index modulo tailLength.
type entryRing [tailLength]*raftpb.Entry

func (m *GroupMember) status() Status {
	return Status{
		Self:            m.Self(),
		Leader:          m.leader,
		IsBootstrapped:  m.milestones.isEstablished,
		HasJoined:       m.startup.hasJoined && !m.splitBrain.isSuperseded,
		IsCurrent:       m.reads.isCurrent,
		IsSuperseded:    m.splitBrain.isSuperseded,
		Term:            m.term,
		Vote:            m.vote,
		Votes:           m.votes,
		Applied:         m.applied,
		Commit:          max(m.applied, m.leaderCommit),
		Voters:          m.conf.voters,
		OldVoters:       m.conf.outgoing,
		Learners:        m.conf.learners,
		Heard:           m.leaderHeardAt,
		ended:           len(m.ended),
		IsWaiting:       len(m.writes.inflight) > 0,
		unapplied:       m.unapplied,
		replaced:        m.replaced,
		recentlyApplied: m.recentlyApplied,
	}
}

// appendUnapplied mirrors a log append in m.unapplied. Entries that conflict with the new ones move to m.replaced.
func (m *GroupMember) appendUnapplied(entries []*raftpb.Entry) {
	if len(entries) == 0 {
		return
	}
	if kept := int(entries[0].GetIndex() - m.applied - 1); kept < len(m.unapplied) {
		m.replaced = m.unapplied[kept:]
		m.unapplied = m.unapplied[:kept:kept] // force append to copy rather than overwrite m.replaced
	}
	m.unapplied = append(m.unapplied, entries...)
}

// Silence returns the time since the member last heard from a leader, or 0 if it is the leader.
func (s Status) Silence() time.Duration {
	if s.Leader == s.Self.ID {
		return 0
	}
	return time.Since(s.Heard)
}

func (s Status) equalsExceptHeard(o Status) bool {
	return s.Self == o.Self && s.Leader == o.Leader && s.IsBootstrapped == o.IsBootstrapped && s.HasJoined == o.HasJoined &&
		s.IsCurrent == o.IsCurrent && s.IsSuperseded == o.IsSuperseded && s.IsWaiting == o.IsWaiting && s.Commit == o.Commit &&
		s.Term == o.Term && s.Vote == o.Vote && s.Applied == o.Applied && s.recentlyApplied == o.recentlyApplied && s.ended == o.ended &&
		slices.Equal(s.Votes, o.Votes) && slices.Equal(s.Voters, o.Voters) && slices.Equal(s.OldVoters, o.OldVoters) &&
		slices.Equal(s.Learners, o.Learners) && slices.Equal(s.unapplied, o.unapplied) && slices.Equal(s.replaced, o.replaced)
}

// A Batch is a log entry that holds commands from one proposer. [Status.Tail] also uses it for no-ops and
// configuration changes.
type Batch struct {
	Index, Term uint64
	Proposer    ID
	Commands    iter.Seq2[int, []byte]
	IsRoster    bool // the entry is a configuration change
}

// Uncommitted returns the batches that this member has stored beyond Commit.
func (s Status) Uncommitted() []Batch {
	return slices.DeleteFunc(batches(s.unapplied), func(b Batch) bool { return b.Index <= s.Commit })
}

// Replaced returns the batches that were dropped the last time a new leader overwrote the end of this member's log.
func (s Status) Replaced() []Batch { return batches(s.replaced) }

// Tail returns the last few log entries, including those without commands. It omits entries that the member has only as
// part of a snapshot.
func (s Status) Tail() (all []Batch) {
	last := s.Applied + uint64(len(s.unapplied))
	for index := max(last, tailLength) - tailLength + 1; index <= last; index++ {
		e := s.recentlyApplied[index%tailLength]
		if index > s.Applied {
			e = s.unapplied[index-s.Applied-1]
		}
		if e.GetIndex() == index {
			all = append(all, toBatch(e))
		}
	}
	return all
}

func batches(entries []*raftpb.Entry) (all []Batch) {
	for _, e := range entries {
		if hasBatch(e) {
			all = append(all, toBatch(e))
		}
	}
	return all
}

func hasBatch(e *raftpb.Entry) bool { return e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 }

func toBatch(e *raftpb.Entry) Batch {
	b := Batch{Index: e.GetIndex(), Term: e.GetTerm(), Commands: slices.All([][]byte{}), IsRoster: e.GetType() != raftpb.EntryNormal}
	if hasBatch(e) {
		b.Proposer, _, b.Commands = decodeBatch(e.GetData())
	}
	return b
}
