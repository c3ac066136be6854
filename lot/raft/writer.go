package raft

import (
	"sync"
	"time"
)

// A diskWriter carries out the saves of a member in a goroutine of its own. The saves that arrive during one sync share
// the next one.
type diskWriter struct {
	disk Disk
	wake chan struct{} // has an element if there are new saves; closes when no more will come

	mu        sync.Mutex
	saves     []Save
	busySince time.Time // zero while the writer waits for saves
}

// add does not block.
func (w *diskWriter) add(saves []Save) {
	if len(saves) == 0 {
		return
	}
	w.mu.Lock()
	w.saves = append(w.saves, saves...)
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// run writes the saves until w.wake closes or the disk fails, and reports each result that matters to the member.
func (w *diskWriter) run(report func(Input)) {
	for range w.wake {
		w.mu.Lock()
		saves := w.saves
		w.saves = nil
		w.busySince = time.Now()
		w.mu.Unlock()
		result := WriteSaves(w.disk, saves, time.Now)
		w.mu.Lock()
		w.busySince = time.Time{}
		w.mu.Unlock()
		if result != (SaveResult{}) {
			report(Input{Saved: []SaveResult{result}})
		}
		if result.err != nil {
			return
		}
	}
}

// DiskWait returns how long the Disk has been working on its present task, or 0 if it has none.
func (l *Loop) DiskWait() time.Duration {
	l.writer.mu.Lock()
	defer l.writer.mu.Unlock()
	if l.writer.busySince.IsZero() {
		return 0
	}
	return time.Since(l.writer.busySince)
}
