package replicate

import (
	"sync"

	"parking/lot/crdt"
	"parking/node/wait"
)

// maxOutbox is the most mutations that one round of gossip carries. Beyond that, the outbox discards them and
// sendGossip announces the version vector instead.
const maxOutbox = 8192

// An outbox buffers local mutations until the next round of gossip.
type outbox struct {
	filled chan struct{} // signalled by add

	mu     sync.Mutex
	count  int
	groups [][]crdt.Mutation // count mutations in all, or nil once count exceeds maxOutbox
}

func (o *outbox) add(ms []crdt.Mutation) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.count += len(ms)
	o.groups = append(o.groups, ms)
	if o.count > maxOutbox {
		o.groups = nil
	}
	wait.TrySend(o.filled, struct{}{})
}

// take empties the outbox. If it overflowed, groups is nil and count exceeds maxOutbox.
func (o *outbox) take() (groups [][]crdt.Mutation, count int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	groups, count = o.groups, o.count
	o.groups = nil
	o.count = 0
	return groups, count
}

func (o *outbox) waiting() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.groups == nil {
		return 0
	}
	return o.count
}
