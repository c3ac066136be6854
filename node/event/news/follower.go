package news

import (
	"context"
	"runtime"
	"sync"
	"weak"

	"parking/node/core/wait"
)

// These constants limit the events that a Follower keeps until its reader takes them. When a long partition heals,
// thousands of changes can arrive within milliseconds. A program wants them all, but people can only read the first
// ones.
const (
	maxForPeople   = 1 << 12
	maxForPrograms = 1 << 16
)

// A Follower receives the events that are published on a Feed, and keeps them in a queue of its own until the reader
// takes them. Only one goroutine may call Next.
type Follower struct {
	// done is Feed.done. A pointer to the Feed would lead to the bus, whose topics each user of a Follower would then compile.
	done     <-chan struct{}
	detach   func()
	wantsOwn bool
	capacity int

	mu           sync.Mutex
	queue        []Event // Invariant: len(waiting) <= maxWaiting
	lastBatch    []Event // the latest result of Next; the following call reuses its memory
	droppedCount int     // the number of events that came while the queue was full
	changed      wait.Signal
}

// Follow returns a Follower for all events from now on. If own is false, the Follower is for people: it omits the
// events that this node's own user has caused, and keeps fewer events.
func (f *Feed) Follow(own bool) *Follower {
	follower := &Follower{done: f.done, wantsOwn: own, capacity: maxForPeople}
	if own {
		follower.capacity = maxForPrograms
	}
	reader := weak.Make(follower) // the feed must not keep a Follower in memory after its reader has dropped it
	follower.detach = f.followers.Attach(func(events []Event) {
		if f := reader.Value(); f != nil {
			f.add(events)
		}
	})
	runtime.AddCleanup(follower, func(detach func()) { detach() }, follower.detach)
	return follower
}

// Stop ends the delivery of events. If a reader does not call Stop, the delivery ends when the garbage collector frees
// the Follower.
func (f *Follower) Stop() { f.detach() }

// add copies events into the queue, and wakes the reader.
func (f *Follower) add(events []Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	wasEmpty := len(f.queue) == 0
	for i := range events {
		switch {
		case events[i].Own && !f.wantsOwn:
		case len(f.queue) == f.capacity:
			f.droppedCount++
		default:
			f.queue = append(f.queue, events[i])
		}
	}
	if wasEmpty && len(f.queue) > 0 {
		f.changed.Send()
	}
}

// Next blocks until there are new events, and returns all of them. missed is the number of later events that the
// Follower has dropped, because its queue was full. Next returns nil if there are no new events and ctx or the feed has
// ended. The slice is valid until the next call.
func (f *Follower) Next(ctx context.Context) (events []Event, missed int) {
	isOver := false
	for {
		changed := f.changed.Next()
		f.mu.Lock()
		if len(f.queue) > 0 {
			events = f.queue
			missed = f.droppedCount
			f.queue = f.lastBatch[:0]
			f.lastBatch = events
			f.droppedCount = 0
		}
		f.mu.Unlock()
		if events != nil || isOver {
			return events, missed
		}
		select {
		case <-changed:
		case <-ctx.Done():
			isOver = true
		case <-f.done:
			isOver = true
		}
	}
}
