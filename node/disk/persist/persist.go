// Package persist keeps the replica of the ledger "crdt" in a journal.
//
// The node copies each change into the journal before it answers, so the change survives the death of the process. Once
// a second it syncs the journal, so a power cut loses only the changes of the last second. Other nodes may have a
// change that this node has lost. The next process of this node has a new incarnation, so it never reuses the dot of
// that change.
//
// Changes from other nodes go into the journal too. A whole state is the exception: it triggers a snapshot after the next
// sync, and a crash before that snapshot is complete means pulling the state again.
package persist

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/disk"
	"parking/node/event"
)

// The kinds of records in the journal.
const (
	kindDelta = 'D' // mutations, as crdt.Encode encodes them
	kindChunk = 'C' // a wire.StateChunk; all chunks of a snapshot together are a state
)

// syncInterval is the time from the beginning of one sync to the beginning of the next. It leaves a tenth of a second
// for the sync itself.
const syncInterval = 900 * time.Millisecond

// writeTimeout is how long an answer waits until the journal has written its change. This is long enough for the two
// syncs of a slow disk with which the journal begins a segment.
const writeTimeout = 3 * time.Second

// A Ledger is a ledger "crdt" whose changes survive the end of the process.
type Ledger struct {
	core.Ledger // the ledger in memory
	replica     *replica.Store
	bus         *event.Bus
	journal     *disk.Journal
	// hasUnsavedState means that the journal lacks a whole state that the replica has merged from another node. Only a new
	// snapshot brings the changes in this state to the disk.
	hasUnsavedState      atomic.Bool
	hasRecoveredVehicles bool // Recover has found vehicles in the journal
}

// New returns a ledger that wraps p.Ledger. The caller must call Recover and then Start, before the node runs.
func New(p *core.Parts, journal *disk.Journal) *Ledger {
	return &Ledger{Ledger: p.Ledger, replica: p.Replica, bus: p.Bus, journal: journal}
}

// Recover fills the replica with the changes in the records of the journal.
func (l *Ledger) Recover(records []disk.Record) (err error) {
	l.replica.Rebuild(func(d *crdt.Document) {
		records, err = joinSnapshot(d, records)
		if err == nil {
			err = joinDeltas(d, records)
		}
		l.hasRecoveredVehicles = d.Taken() > 0
	})
	return err
}

// joinSnapshot adds the state in the first records to a document, and returns the other records.
func joinSnapshot(d *crdt.Document, records []disk.Record) (rest []disk.Record, err error) {
	var stager crdt.Stager
	for ; len(records) > 0 && records[0].Kind == kindChunk; records = records[1:] {
		var chunk wire.StateChunk
		if err := proto.Unmarshal(records[0].Data, &chunk); err != nil {
			return nil, err
		}
		if err := stager.Add(&chunk); err != nil {
			return nil, err
		}
	}
	if stager.Started() {
		d.JoinState(stager.State())
	}
	return records, stager.Partial()
}

// joinDeltas adds the mutations in the records to a document.
func joinDeltas(d *crdt.Document, records []disk.Record) error {
	for _, r := range records {
		if r.Kind != kindDelta {
			return disk.ErrUnknownKind
		}
		mutations, err := crdt.Decode(r.Data)
		if err != nil {
			return err
		}
		for i := range mutations {
			if d.Check(&mutations[i]) == nil { // Check adds the plate to an exit
				d.Join(mutations[i])
			}
		}
	}
	return nil
}

// IsUnused reports whether the records have only what nodes do by themselves: they give the lot its first settings, and
// claim gates.
func IsUnused(records []disk.Record) bool {
	for _, r := range records {
		mutations, err := crdt.Decode(r.Data)
		if r.Kind != kindDelta || err != nil {
			return false
		}
		for i := range mutations {
			if c := replica.Describe(&mutations[i]); c.Kind != lot.Claimed && !c.Setting.Initial {
				return false
			}
		}
	}
	return true
}

// Start makes the ledger append each later change of the replica to the journal. The replica waits for this before it
// answers a request, and before it sends the change to other nodes.
func (l *Ledger) Start() {
	l.bus.Applied.Attach(func(e event.Applied) {
		if e.Whole {
			l.hasUnsavedState.Store(true)
		} else {
			_ = l.journal.Append(disk.Record{Kind: kindDelta, Data: crdt.Encode(e.Mutations)}) // Record reports the error
		}
	})
}

// Record implements lot.Ledger. It confirms a change only if the journal has it. After an error of the disk, the node
// still records claims, so that it can hand its gates over before it ends.
func (l *Ledger) Record(ctx context.Context, r lot.Request) (lot.Receipt, error) {
	if len(r.Claims) > 0 {
		return l.Ledger.Record(ctx, r)
	}
	if err := l.journal.Err(); err != nil {
		return lot.Receipt{}, lot.Refuse(lot.Unreachable, "nothing was changed: %v", err)
	}
	receipt, err := l.Ledger.Record(ctx, r)
	if err == nil {
		err = l.CheckStored()
	}
	return receipt, err
}

// CheckStored returns an error with the code Unknown if the journal may lack a change that the replica has.
func (l *Ledger) CheckStored() error {
	if !l.journal.AwaitWritten(writeTimeout) {
		return lot.Refuse(lot.Unknown, "unknown: other nodes may get the change, but %s lacks it so far, because a sync hangs",
			l.journal.FS)
	}
	if err := l.journal.Err(); err != nil {
		return lot.Refuse(lot.Unknown, "unknown: other nodes may get the change, but the disk lacks it: %v", err)
	}
	return nil
}

// Run implements core.Ledger. While the ledger in memory runs, Run syncs the journal and writes snapshots.
func (l *Ledger) Run(ctx context.Context, agent replicate.Gossip) {
	var syncing sync.WaitGroup
	defer syncing.Wait()
	syncing.Go(func() {
		for next := time.Now(); wait.For(ctx, time.Until(next)); {
			next = time.Now().Add(syncInterval)
			_ = l.journal.Sync() // after an error, the journal makes the node end
			if l.journal.IsCompacting() {
				continue
			}
			hasUnsavedState := l.hasUnsavedState.Swap(false)
			if hasUnsavedState || l.journal.NeedsSnapshot(l.replica.Spaces().Taken) {
				l.journal.Compact(l.snapshot)
			}
		}
		if l.hasUnsavedState.Load() {
			l.journal.Compact(l.snapshot)
		}
	})
	l.Ledger.Run(ctx, agent)
}

// snapshot yields the present state of the replica. The next segment may already have some changes in this state. This
// does no harm, because a document ignores a mutation that it already has.
func (l *Ledger) snapshot(yield func(disk.Record) bool) {
	var state *crdt.State
	l.replica.View(func(d *crdt.Document) { state = d.State() })
	for chunk := range state.Chunks {
		data, err := proto.Marshal(chunk)
		if err != nil {
			panic(err) // impossible: the replica has checked all texts in the state
		}
		if !yield(disk.Record{Kind: kindChunk, Data: data}) {
			return
		}
	}
}
