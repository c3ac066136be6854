package raft

import (
	"errors"
	"slices"
	"time"
)

var errTestDisk = errors.New("the disk has failed")

// A testDisk is a Disk that forgets in a power cut what was not synced.
type testDisk struct {
	world        *world
	records      [][]byte
	synced       int // the number of records that survive a power cut
	syncing      int // the number of further records that survive when the running sync has finished
	maxRecords   int // the disk needs a snapshot when it has this many records
	isCompacting bool
	failsIn      int  // n: the n-th sync from now fails; 0: no sync fails
	isBusy       bool // the process has not learned the result of its latest saves yet
}

// write carries out the saves of a process. Their records reach the disk at once, but survive a power cut only when
// their sync has finished.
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

// copy returns a new disk with the first records of d.
func (d *testDisk) copy(count int) *testDisk {
	return &testDisk{world: d.world, records: slices.Clone(d.records[:count]), synced: count, maxRecords: d.maxRecords}
}

// newDisk returns an empty disk. Half of these disks often need a snapshot.
func (w *world) newDisk() *testDisk {
	return &testDisk{world: w, maxRecords: []int{50, 1e9}[w.rng.IntN(2)]}
}

// cutPower kills a process, and leaves only a part of its unsynced records on its disk.
func (w *world) cutPower(p *proc) {
	w.kill(p)
	kept := p.disk.synced
	if w.rng.IntN(2) == 0 {
		kept += w.rng.IntN(len(p.disk.records) - kept + 1)
	}
	p.disk = p.disk.copy(kept)
}

// restart starts a new process with the disk of a dead one.
func (w *world) restart(dead *proc) *proc {
	w.logf("%d comes back", dead.number)
	return w.startWith(dead.disk.copy(len(dead.disk.records)))
}
