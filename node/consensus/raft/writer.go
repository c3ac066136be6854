package raft

import (
	"sync"
	"time"
)

// A diskWriter writes a member's saves in its own goroutine. It does group commit: saves that arrive during one fsync
// share the next.
type diskWriter struct {
	disk Disk
	wake chan struct{} // signals new saves; closed on shutdown

	mu        sync.Mutex
	saves     []Save
	busySince time.Time // zero while idle
}

// add queues saves without blocking.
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

// run writes saves until w.wake is closed or the disk fails. It reports every result that the member needs to act on.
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

// DiskWait returns how long the current disk write has been running, or 0 if the disk is idle.
func (l *Loop) DiskWait() time.Duration {
	l.writer.mu.Lock()
	defer l.writer.mu.Unlock()
	if l.writer.busySince.IsZero() {
		return 0
	}
	return time.Since(l.writer.busySince)
}
