// Package persist makes the CRDT ledger durable by logging its mutations to a [disk.Journal]. Start with persist.go.
//
// Each local mutation is written to the journal before it is acknowledged, so it survives a process crash. The journal
// is synced in the background, so a power failure can lose the last second of mutations, including some that peers have
// already received. That is safe because a restarted node has a new incarnation and never reuses their dots.
//
// Deltas from peers are logged too, but a full state is not. It triggers a snapshot after the next fsync instead, and a
// node that crashes before the snapshot is complete has to pull the state again.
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
	"parking/node/disk"
	"parking/node/event"
	"parking/node/wait"
)

const (
	kindDelta = 'D' // record of mutations, encoded by crdt.Encode
	kindChunk = 'C' // record with one wire.StateChunk of a snapshot
)

// syncInterval is the time between the starts of consecutive fsyncs. It allows 100 ms for the fsync itself, so that a
// mutation is durable within a second.
const syncInterval = 900 * time.Millisecond

// writeTimeout limits how long a request waits for its mutations to be written. It allows for the two fsyncs of a
// segment rotation on a slow disk.
const writeTimeout = 3 * time.Second

// A Ledger wraps the in-memory CRDT ledger and logs its mutations, so that the replica survives a restart.
type Ledger struct {
	core.Ledger
	replica *replica.Store
	bus     *event.Bus
	journal *disk.Journal
	// hasUnsavedState is set when the replica merges a full state, which only a new snapshot can get onto the disk.
	hasUnsavedState      atomic.Bool
	hasRecoveredVehicles bool // the lot was non-empty after Recover
}

// New returns a Ledger that wraps p.Ledger. Call [Ledger.Recover] and then [Ledger.Start] before running the node.
func New(p *core.Parts, journal *disk.Journal) *Ledger {
	return &Ledger{Ledger: p.Ledger, replica: p.Replica, bus: p.Bus, journal: journal}
}

// Recover rebuilds the replica from scratch by replaying the records returned by [disk.Open].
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

// joinSnapshot merges the snapshot at the start of records, if there is one, into d and returns the remaining records.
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
			if d.Check(&mutations[i]) == nil { // Check also fills in an exit's plate
				d.Join(mutations[i])
			}
		}
	}
	return nil
}

// IsUnused reports whether records contain nothing but the initial settings and gate claims, which nodes write without
// any action by the user. It is meant for [disk.Config.IsUnused].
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

// Start begins logging the replica's mutations. The listener runs synchronously, so a mutation is appended to the
// journal before it is acknowledged or pushed to peers.
func (l *Ledger) Start() {
	l.bus.Applied.Attach(func(e event.Applied) {
		if e.IsFullState {
			l.hasUnsavedState.Store(true)
		} else {
			_ = l.journal.Append(disk.Record{Kind: kindDelta, Data: crdt.Encode(e.Mutations)}) // Record reports the error
		}
	})
}

// Record implements [lot.Ledger]. It succeeds only once the mutations are in the journal, though not necessarily
// synced. Claims are exempt, so that a node with a failed disk can still hand over its gates before it exits.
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

// CheckStored waits until the mutations logged so far have been written. If that times out or the journal has failed,
// it returns an error with the code [lot.Unknown], because the mutations may still reach other nodes.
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

// Run implements [core.Ledger]. It runs the wrapped ledger and periodically syncs and compacts the journal.
func (l *Ledger) Run(ctx context.Context, agent replicate.Gossip) {
	var syncing sync.WaitGroup
	defer syncing.Wait()
	syncing.Go(func() {
		for next := time.Now(); wait.For(ctx, time.Until(next)); {
			next = time.Now().Add(syncInterval)
			_ = l.journal.Sync() // the node watches Journal.Failed and shuts down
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

// snapshot yields the replica's full state. It runs after the segment rotation, so the state may overlap with the new
// segment. That is harmless because merging is idempotent.
func (l *Ledger) snapshot(yield func(disk.Record) bool) {
	var state *crdt.State
	l.replica.View(func(d *crdt.Document) { state = d.State() })
	for chunk := range state.Chunks {
		data, err := proto.Marshal(chunk)
		if err != nil {
			panic(err) // unreachable: the replica has validated every string in the state
		}
		if !yield(disk.Record{Kind: kindChunk, Data: data}) {
			return
		}
	}
}
