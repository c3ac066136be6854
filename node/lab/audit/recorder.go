package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/disk/mapped"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/history"
	"parking/node/lab/saved"
)

// heartbeat is the interval at which a node records in its history that it still runs.
// A verdict dates a crash by the last heartbeat or record, so it can overstate a gate's downtime by this much.
const heartbeatInterval = 50 * time.Millisecond

// A booted archive knows the boot of its computer, by which a verdict tells a power cut from the death of a process.
// history.Dir implements it.
type bootIdentifier interface{ Boot() string }

// OpenHistory begins this node's history in the archive, and writes all events on the bus into it.
// If there is no archive, or if it fails, the node runs without a history. Verdicts then say that
// this history is missing.
func (a *Auditor) OpenHistory(bus *event.Bus) {
	if a.Archive == nil {
		return
	}
	log, err := history.NewLog(a.Archive, a.Self, a.Kind)
	if errors.Is(err, mapped.ErrRefused) { // this does not pass by itself, so a prompt must show it too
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
	event.On[news.FaultTyped](bus).Attach(func(e news.FaultTyped) { log.Add(history.TypedFault(a.Self, e.ID, e.Command)) })
	bus.Applied.Attach(a.recordChanges)
	bus.Command.Attach(a.recordCommand)
	event.On[news.Read](bus).Attach(func(e news.Read) { log.Add(history.AnsweredRead(e.Start, e.Stamp)) })
	bus.Refusal.Attach(a.recordRefusal)
	bus.End.Attach(func(e event.End) { log.Add(history.Record{Kind: history.Ended, Text: e.Why}) })
}

// Run writes heartbeats into the history until ctx ends. It also records when this node is hindered.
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

// Close ends the history, which stays in the archive.
func (a *Auditor) Close() { _ = a.History.Close() }

// recordRecovery records that this node keeps the lot on disk, and which changes it has read from there. These changes
// connect this history with the histories of the processes that made them.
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
	a.History.Heartbeat() // writes the last of these records
}

func (a *Auditor) recordMember(m event.MemberChanged) {
	what := m.Status
	if m.Reason != "" {
		what += " (" + m.Reason + ")"
	}
	a.History.Add(history.Record{Kind: history.Member, Host: m.Host, Text: what})
	a.inSync.Delete(m.Host)
	if a.Kind != replica.DefaultLedger { // a replicated log has every confirmed change of a member
		a.recordInSync(m.Host)
	}
}

// recordVersion records that a member is in sync if it has made no change at all.
func (a *Auditor) recordVersion(e replicate.PeerVersion) {
	for author := range e.Version.Seen() {
		if author.Host() == e.Host {
			return
		}
	}
	a.recordInSync(e.Host)
}

// recordInSync writes history.InSync for a live member. A verdict needs it to tell a leave right after a heal from one that
// began behind the cut, because the news of both arrives after the heal.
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

// recordFault records the beginning of each fault that can keep replicas from converging. It records the end only when
// the whole fault has ended. If users heal a part of a partition, it records which members are out of it.
func (a *Auditor) recordFault(f news.FaultChanged) {
	name := history.ReadFault(f.What).Name
	isPartition := name == "partition" || name == "isolate"
	isHealedByUser := f.Transition == news.Healed && f.Reason == ""
	switch {
	case f.Transition == news.Injected && f.Hinders:
		a.History.Add(history.Record{Kind: history.FaultBegan, First: f.ID, Text: f.What})
	case f.Transition == news.Healed && f.Part == "":
		a.History.Add(history.Record{Kind: history.FaultEnded, First: f.ID, Text: f.What})
	case isHealedByUser && isPartition && len(f.Cut) > 0:
		stillCut := strings.Split(strings.Join(f.Cut, ">"), ">")
		for _, m := range a.View.All() {
			if !slices.Contains(stillCut, m.Name) {
				a.History.Add(history.Record{Kind: history.Member, Host: a.Self, Text: fmt.Sprintf(history.HealedAt, f.ID, m.Name)})
			}
		}
	}
	a.inSync.Clear()
	if a.Kind != replica.DefaultLedger && isHealedByUser { // not if a leave has ended it
		for _, h := range a.View.Live() {
			a.recordInSync(h)
		}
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
	if e.Whole {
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
				if saved.IsAuthor(entry.Host) { // the replicas forget the plate of this entry at their next snapshot
					a.History.Add(history.LoadedEntry(now, entry, c.Plate))
				}
			}
			record = history.Made(c)
		} else { // consecutive changes of another process become one record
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

// recordRefusal records only refusals that depend on the state of the lot.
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
