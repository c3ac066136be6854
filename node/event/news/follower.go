package news

import (
	"context"
	"runtime"
	"sync"
	"weak"

	"parking/node/wait"
)

// Limits on a Follower's queue. When a long partition heals, thousands of changes can arrive within milliseconds. A
// program wants them all, but a person will read only the first few.
const (
	maxForPeople   = 1 << 12
	maxForPrograms = 1 << 16
)

// A Follower is a subscription to a [Feed], with a bounded queue of its own. Only one goroutine may call
// [Follower.Next].
type Follower struct {
	// done is Feed.done. A *Feed field would bring in the Bus type, and every package that uses a Follower would then
	// have to compile the Bus's generic topics.
	done     <-chan struct{}
	detach   func()
	wantsOwn bool
	capacity int

	mu           sync.Mutex
	queue        []Event // at most capacity events
	lastBatch    []Event // the last result of Next, recycled as a later queue
	droppedCount int     // events lost to a full queue since the last Next
	changed      wait.Signal
}

// Follow subscribes to future events. If own is false, the Follower is meant for a person: it skips events that local
// users caused, and has a shorter queue.
func (f *Feed) Follow(own bool) *Follower {
	follower := &Follower{done: f.done, wantsOwn: own, capacity: maxForPeople}
	if own {
		follower.capacity = maxForPrograms
	}
	reader := weak.Make(follower) // don't keep an abandoned Follower alive
	follower.detach = f.followers.Attach(func(events []Event) {
		if f := reader.Value(); f != nil {
			f.add(events)
		}
	})
	runtime.AddCleanup(follower, func(detach func()) { detach() }, follower.detach)
	return follower
}

// Stop unsubscribes. A Follower that is never stopped is unsubscribed when it is garbage collected.
func (f *Follower) Stop() { f.detach() }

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

// Next waits for events and returns all that are queued, with the number of later ones that were dropped because the
// queue was full. It returns nil once the queue is empty and ctx is done or the feed is closed. The slice is valid
// until the next call.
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
