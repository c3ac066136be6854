package raft

import (
	"errors"
	"slices"
	"time"
)

var errTestDisk = errors.New("the disk has failed")

// A testDisk is an in-memory Disk that can lose unsynced records in a power cut.
type testDisk struct {
	world        *world
	records      [][]byte
	synced       int // number of records guaranteed to survive a power cut
	syncing      int // number of additional records covered by the sync in progress
	maxRecords   int // record count at which NeedsSnapshot returns true
	isCompacting bool
	failsIn      int  // if set to n > 0, the nth sync from now fails
	isBusy       bool // a write is in progress; tests set this to simulate a hung disk
}

// write performs p's pending saves. The records are appended immediately, but aren't durable until the simulated sync
// completes.
func (w *world) write(p *proc) {
	d := p.disk
	if d == nil || d.isBusy || p.isDead || p.Err() != nil {
		return
	}
	saves := p.TakeSaves()
	if len(saves) == 0 {
		return
	}
	result := WriteSaves(d, saves, func() time.Time { return w.now })
	if result.syncs > 0 {
		result.syncTime = w.syncTime/2 + time.Duration(w.rng.Int64N(int64(w.syncTime/2)+1))
	}
	d.isBusy = true
	w.after(result.syncTime, func() {
		if d.isBusy = false; !p.isDead {
			d.synced += d.syncing
			d.syncing = 0
			w.step(p, Input{Saved: []SaveResult{result}})
		}
	})
}

func (d *testDisk) Append(record []byte, mustSync bool) error {
	d.records = append(d.records, record)
	if !mustSync {
		return nil
	}
	if d.failsIn--; d.failsIn == 0 {
		return errTestDisk
	}
	d.syncing = len(d.records) - d.synced
	return nil
}

func (d *testDisk) NeedsSnapshot() bool { return !d.isCompacting && len(d.records) >= d.maxRecords }

func (d *testDisk) Compact(encode func() []byte) {
	replaced := len(d.records)
	d.synced, d.syncing, d.isCompacting = replaced, 0, true
	d.world.after(20*time.Millisecond, func() {
		d.records = append([][]byte{encode()}, d.records[replaced:]...)
		d.synced, d.isCompacting = d.synced-replaced+1, false
	})
}

// copy returns a new disk holding the first count records of d.
func (d *testDisk) copy(count int) *testDisk {
	return &testDisk{world: d.world, records: slices.Clone(d.records[:count]), synced: count, maxRecords: d.maxRecords}
}

// newDisk returns an empty disk. Half the time, it is one that asks for frequent snapshots.
func (w *world) newDisk() *testDisk {
	return &testDisk{world: w, maxRecords: []int{50, 1e9}[w.rng.IntN(2)]}
}

// cutPower kills p and drops a random suffix of its unsynced records.
func (w *world) cutPower(p *proc) {
	w.kill(p)
	kept := p.disk.synced
	if w.rng.IntN(2) == 0 {
		kept += w.rng.IntN(len(p.disk.records) - kept + 1)
	}
	p.disk = p.disk.copy(kept)
}

func (w *world) restart(dead *proc) *proc {
	w.logf("%d comes back", dead.number)
	return w.startWith(dead.disk.copy(len(dead.disk.records)))
}
