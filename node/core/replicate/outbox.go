package replicate

import (
	"sync"

	"parking/lot/crdt"
	"parking/node/core/wait"
)

// maxOutbox is the largest number of mutations that one round of gossip carries.
const maxOutbox = 8192

// An outbox has the mutations that this node has made since its last round of gossip.
type outbox struct {
	filled chan struct{} // has a value after add

	mu     sync.Mutex
	count  int
	groups [][]crdt.Mutation // Invariant: they have count mutations, or are nil if count > maxOutbox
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

// take empties the outbox.
func (o *outbox) take() (groups [][]crdt.Mutation, count int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	groups, count = o.groups, o.count
	o.groups = nil
	o.count = 0
	return groups, count
}

// waiting returns the number of mutations that the outbox keeps.
func (o *outbox) waiting() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.groups == nil {
		return 0
	}
	return o.count
}
