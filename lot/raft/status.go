package raft

import (
	"iter"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// A Status describes a member, and its group as this member sees it.
type Status struct {
	Self   Peer
	Leader ID // 0 if there is none
	// IsFounded means that the group has had two voters, so it can accept commands.
	IsFounded bool
	// HasJoined means that this member has the group's log, and is a voter if the group needs its vote.
	HasJoined bool
	// IsCurrent means that this member knows a leader, and has received all entries that were committed when it first
	// heard from this leader.
	IsCurrent bool
	// IsSuperseded means that another group outranks this one, so this member refuses all requests.
	IsSuperseded bool
	Term         uint64
	Vote         ID     // the candidate that this member has voted for in this term; 0 if there is none
	Votes        []ID   // the other members whose votes this member has received in this term
	Applied      uint64 // the index of the last entry that this member has carried out
	Voters       []ID
	OldVoters    []ID // during a change of the voters: the former ones, whose majority must still agree
	Learners     []ID
	Heard        time.Time // when the leader sent the last message to this member

	// IsWaiting means that this member has sent commands to the leader, and has no answer yet.
	IsWaiting bool

	unapplied, replaced []*raftpb.Entry
	recentlyApplied     entryRing
	ended               int // how many members have lost their logs; one more can doom a group that is already leaderless
}

// tailLength is the number of entries that Status.Tail returns.
const tailLength = 8

// entryRing is a ring buffer in which an entry stands at its index modulo tailLength.
type entryRing [tailLength]*raftpb.Entry

func (m *GroupMember) status() Status {
	return Status{
		Self:            m.Self(),
		Leader:          m.leader,
		IsFounded:       m.milestones.isEstablished,
		HasJoined:       m.startup.hasJoined && !m.splitBrain.isSuperseded,
		IsCurrent:       m.reads.isCurrent,
		IsSuperseded:    m.splitBrain.isSuperseded,
		Term:            m.term,
		Vote:            m.vote,
		Votes:           m.votes,
		Applied:         m.applied,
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

// appendUnapplied adds new entries of the log to m.uncommitted. A new entry replaces the old one with the same index,
// and all that follow it.
func (m *GroupMember) appendUnapplied(entries []*raftpb.Entry) {
	if len(entries) == 0 {
		return
	}
	if kept := int(entries[0].GetIndex() - m.applied - 1); kept < len(m.unapplied) {
		m.replaced = m.unapplied[kept:]
		m.unapplied = m.unapplied[:kept:kept] // so that append does not overwrite m.replaced
	}
	m.unapplied = append(m.unapplied, entries...)
}

// Silence returns how long the member has heard nothing from the leader. It is 0 for the leader itself.
func (s Status) Silence() time.Duration {
	if s.Leader == s.Self.ID {
		return 0
	}
	return time.Since(s.Heard)
}

// equalsExceptHeard reports whether two statuses are equal, apart from the time of the last message.
func (s Status) equalsExceptHeard(o Status) bool {
	return s.Self == o.Self && s.Leader == o.Leader && s.IsFounded == o.IsFounded && s.HasJoined == o.HasJoined &&
		s.IsCurrent == o.IsCurrent && s.IsSuperseded == o.IsSuperseded && s.IsWaiting == o.IsWaiting &&
		s.Term == o.Term && s.Vote == o.Vote && s.Applied == o.Applied && s.recentlyApplied == o.recentlyApplied && s.ended == o.ended &&
		slices.Equal(s.Votes, o.Votes) && slices.Equal(s.Voters, o.Voters) && slices.Equal(s.OldVoters, o.OldVoters) &&
		slices.Equal(s.Learners, o.Learners) && slices.Equal(s.unapplied, o.unapplied) && slices.Equal(s.replaced, o.replaced)
}

// A Batch is an entry of the log with the commands of one process. Only Status.Tail also returns entries without commands.
type Batch struct {
	Index, Term uint64
	Proposer    ID
	Commands    iter.Seq2[int, []byte]
	IsRoster    bool // the entry changes the voters or learners
}

// Uncommitted returns the batches that this member has stored, but has not carried out, because it does not know yet
// that they are committed.
func (s Status) Uncommitted() []Batch { return batches(s.unapplied) }

// Replaced returns the batches that this member had stored, but then had to replace by the entries of a new leader. It
// returns only the batches of the latest replacement.
func (s Status) Replaced() []Batch { return batches(s.replaced) }

// Tail returns the last entries of the log, including those without commands. It lacks entries that a snapshot has replaced.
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
