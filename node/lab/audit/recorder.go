package audit

import (
	"context"
	"errors"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/disk/mapped"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/saved"
	"parking/node/wait"
)

// heartbeatInterval is how often a node records that it is alive. A verdict dates a crash by the last heartbeat or
// record, so it can overstate a gate's downtime by this much.
const heartbeatInterval = 50 * time.Millisecond

// A bootIdentifier is an archive, such as [history.Dir], that knows the machine's boot ID. The ID lets a verdict tell a
// power cut from a process crash.
type bootIdentifier interface{ Boot() string }

// OpenHistory creates this node's history and starts recording events from bus. Without a working archive the node runs
// anyway, and verdicts report its history as missing.
func (a *Auditor) OpenHistory(bus *event.Bus) {
	if a.Archive == nil {
		return
	}
	log, err := history.NewLog(a.Archive, a.Self, a.Kind)
	if errors.Is(err, mapped.ErrRefused) { // the user has to fix this, so show it at the prompt
		bus.Notice("%s keeps no %v", a.Self.Node, err)
		return
	}
	if err != nil {
		a.Log.Warn("no history is kept", "err", err)
		return
	}
	a.History = log
	if a.Data != "" {
		a.recordRecovery()
	}
	bus.Member.Attach(a.recordMember)
	event.On[replicate.PeerVersion](bus).Attach(a.recordVersion)
	bus.Gate.Attach(a.recordGate)
	event.On[news.FaultChanged](bus).Attach(a.recordFault)
	event.On[news.FaultTyped](bus).Attach(a.recordTyped)
	event.On[fault.Fault](bus).Attach(a.recordShape)
	bus.Applied.Attach(a.recordChanges)
	bus.Command.Attach(a.recordCommand)
	event.On[news.Read](bus).Attach(func(e news.Read) { log.Add(history.AnsweredRead(e.Start, e.Stamp)) })
	bus.Refusal.Attach(a.recordRefusal)
	bus.End.Attach(func(e event.End) {
		why := phrase.Left
		if e.KilledBy != "" {
			why = phrase.KilledBy + e.KilledBy
		}
		log.Add(history.Record{Kind: history.Ended, Text: why})
	})
}

// Run records heartbeats and changes in [Auditor.IsHindered] until ctx is done. Without a history, it returns at once.
func (a *Auditor) Run(ctx context.Context) {
	recorded := ""
	for a.History != nil && wait.For(ctx, heartbeatInterval) {
		a.History.Heartbeat()
		state := history.Unhindered
		if a.IsHindered() {
			state = history.Hindered
		}
		if state != recorded {
			a.History.Add(history.Record{Kind: history.Member, Host: a.Self, Text: state})
			recorded = state
		}
	}
}

// Close stops recording. The history remains in the archive.
func (a *Auditor) Close() { _ = a.History.Close() }

// recordRecovery records what this node found in its data directory. Recovered changes are logged as arrivals, which
// links this history to those of their authors.
func (a *Auditor) recordRecovery() {
	a.History.Add(history.Record{Kind: history.Member, Host: a.Self, Text: a.Data})
	if computer, ok := a.Archive.(bootIdentifier); ok {
		a.History.Add(history.Booted(a.Self, computer.Boot()))
	}
	for replica, set := range a.Ledger.Version().Seen() {
		for _, span := range set {
			a.History.Add(history.Record{Kind: history.Saw, Host: replica.Host(), First: span.First, Last: span.Last})
		}
	}
	a.History.Heartbeat() // flush the last arrival
}

func (a *Auditor) recordMember(m event.MemberChanged) {
	what := m.Status
	if m.Reason != "" {
		what += " (" + m.Reason + ")"
	}
	a.History.Add(history.Record{Kind: history.Member, Host: m.Host, Text: what})
	a.inSync.Delete(m.Host)
	if a.Kind != replica.DefaultLedger { // under Raft, every acknowledged change is already replicated
		a.recordInSync(m.Host)
	}
}

// recordVersion marks a peer as in sync if its version vector shows no changes of its own.
func (a *Auditor) recordVersion(e replicate.PeerVersion) {
	for author := range e.Version.Seen() {
		if author.Host() == e.Host {
			return
		}
	}
	a.recordInSync(e.Host)
}

// recordInSync records [history.InSync] for a live peer. A verdict needs it to tell a leave just after a heal from one
// that began during the partition, since peers learn of both only after the heal.
func (a *Auditor) recordInSync(h lot.Host) {
	if h == a.Self || !slices.Contains(a.View.Live(), h) {
		return
	}
	if _, isRecorded := a.inSync.LoadOrStore(h, true); !isRecorded {
		a.History.Add(history.Record{Kind: history.Member, Host: h, Text: history.InSync})
	}
}

func (a *Auditor) recordGate(g event.Gate) {
	switch g.Transition {
	case event.Started:
		a.History.Add(history.Record{Kind: history.GateStarted, Gate: g.Gate})
	case event.Stopped:
		a.History.Add(history.Record{Kind: history.GateStopped, Gate: g.Gate})
	}
}

func (a *Auditor) recordChanges(e event.Applied) {
	if e.Emptied {
		a.History.Restart()
		if a.Data != "" {
			a.History.Add(history.Record{Kind: history.Member, Host: a.Self, Text: history.CreatedData})
		}
		return
	}
	if e.IsFullState {
		for host, span := range e.Seen {
			a.History.Add(history.Record{Kind: history.Saw, Host: host, First: span.First, Last: span.Last})
		}
	}
	now := time.Now()
	for rest := e.Changes; len(rest) > 0; {
		c := &rest[0]
		count := 1
		record := history.Record{Kind: history.Saw, Host: c.Host, First: c.Seq}
		if c.Host == a.Self {
			for _, entry := range c.Supersedes {
				if saved.IsAuthor(entry.Host) { // replicas forget this entry's plate at their next snapshot
					a.History.Add(history.LoadedEntry(now, entry, c.Plate))
				}
			}
			record = history.Made(c)
		} else { // coalesce a run of consecutive changes by one author
			for count < len(rest) && rest[count].ChangeID == (lot.ChangeID{Host: c.Host, Seq: c.Seq + uint64(count)}) {
				count++
			}
			record.Last = c.Seq + uint64(count) - 1
		}
		record.Real = now
		a.History.Add(record)
		rest = rest[count:]
	}
}

func (a *Auditor) recordCommand(c event.Command) {
	a.History.Add(history.Record{
		Kind:          history.Answered,
		Received:      c.Start,
		ReceivedStamp: c.StartStamp,
		Stamp:         c.Stamp,
		Text:          c.Name,
		Plate:         c.Plate,
		Gate:          c.Gate,
		Code:          c.Code,
		Host:          c.Host,
		First:         c.First,
		Last:          c.Last,
		Need:          c.Acks,
	})
}

// recordRefusal records the refusals that a verdict can check: those that depend on the lot's state.
func (a *Auditor) recordRefusal(f event.Refusal) {
	switch f.Code {
	case lot.Present, lot.Absent, lot.Full:
		a.History.Add(history.Record{
			Kind:  history.Refused,
			Text:  f.Command,
			Plate: f.Plate,
			Gate:  f.Gate,
			Code:  f.Code,
			Count: f.Spaces.Taken,
			Need:  f.Spaces.Total,
		})
	}
}
