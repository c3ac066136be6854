package consensus

import (
	"math"
	"strings"

	"parking/node/consensus/raft"
	"parking/node/event"
	"parking/node/event/news"
)

// publishStatus is called from the Raft loop when the status changes, so it must not block.
func (l *Ledger) publishStatus(before, now raft.Status) {
	if before.Leader != now.Leader || before.IsCurrent != now.IsCurrent || before.IsSuperseded != now.IsSuperseded {
		l.leaderChanged.Send()
		l.QuorumChanged()
	}
	if before.IsBootstrapped && before.Self.ID != now.Self.ID {
		l.Bus.Notice("two lots had opened, because some nodes found each other late or have another --data; "+
			"nobody had changed anything in this one, so %s joins the other", l.Self.Node)
	}
	if event.On[news.GroupChanged](l.Bus).HasListeners() {
		event.On[news.GroupChanged](l.Bus).Emit(l.describeGroup(now))
	}
}

// Group returns this node's current view of the Raft group, in the form of the event that announces changes to it.
func (l *Ledger) Group() news.GroupChanged { return l.describeGroup(l.loop.Status()) }

func (l *Ledger) describeGroup(s raft.Status) news.GroupChanged {
	t := l.transport
	return news.GroupChanged{
		Group: news.Group{
			Term:     s.Term,
			Leader:   t.memberName(s.Leader),
			Vote:     t.memberName(s.Vote),
			Votes:    t.names(s.Votes),
			Voters:   t.currentNames(s.Voters),
			Learners: t.currentNames(s.Learners),
			Commit:   s.Commit,
			HasDisk:  l.Journal != nil,
			Waiting:  s.IsWaiting,
			Problem:  strings.ReplaceAll(l.explainLostQuorum(s), `"`, ""), // pages of all versions add their own quotes
		},
		Uncommitted: func() []news.LogEntry { return t.describeEntries(s.Uncommitted()) },
		Replaced:    func() []news.LogEntry { return t.describeEntries(s.Replaced()) },
		Tail:        func() []news.TailEntry { return t.describeTail(s) },
	}
}

func (t *transport) describeEntries(batches []raft.Batch) (all []news.LogEntry) {
	for _, b := range batches {
		all = append(all, t.describeEntry(b, math.MaxInt))
	}
	return all
}

func (t *transport) describeTail(s raft.Status) (all []news.TailEntry) {
	for _, b := range s.Tail() {
		all = append(all, news.TailEntry{LogEntry: t.describeEntry(b, 2), IsCommitted: b.Index <= s.Commit, IsRoster: b.IsRoster})
	}
	return all
}

// describeEntry decodes a log entry for display, keeping at most limit requests.
func (t *transport) describeEntry(b raft.Batch, limit int) news.LogEntry {
	e := news.LogEntry{Index: b.Index, Term: b.Term, From: t.memberName(b.Proposer)}
	for _, command := range b.Commands {
		if len(e.Requests) == limit {
			break
		}
		if _, _, r, err := decodeRequest(command); err == nil {
			e.Requests = append(e.Requests, r)
		}
	}
	return e
}
