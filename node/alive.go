package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"parking/lot/crdt"
	"parking/node/wait"
)

// Alive is a liveness probe. It returns nil if the replica, the gates and, once the node is ready, the membership view
// all respond before ctx is done. Otherwise the error says which is stuck, or that the node has stopped. A node that is
// partitioned from all its peers is still alive. Alive may be called before [Node.Run].
func (n Internals) Alive(ctx context.Context) error {
	if wait.IsClosed(n.core.Life.Done()) {
		return errors.New("has ended")
	}
	return n.liveness.run(ctx, func(begin func(part string)) {
		begin("the replica")
		n.core.Replica.View(func(*crdt.Document) {})
		begin("the gates")
		n.core.Controller.Check()
		if n.core.Life.IsReady() {
			begin("the view of the members")
			n.core.View.All()
		}
	})
}

// A livenessCheck coalesces concurrent probes, so that a deadlock ties up one goroutine rather than one per probe.
type livenessCheck struct {
	running singleflight.Group
	pending atomic.Value // name of the component being probed
}

// run waits until callParts returns or ctx is done. callParts must call begin with each component's name before probing
// it, so that a timeout can say which is stuck.
func (c *livenessCheck) run(ctx context.Context, callParts func(begin func(part string))) error {
	answered := c.running.DoChan("", func() (any, error) {
		callParts(func(part string) { c.pending.Store(part) })
		return nil, nil
	})
	if !wait.Until(ctx, answered) {
		return fmt.Errorf("no answer from %v", cmp.Or(c.pending.Load(), any("the node")))
	}
	return nil
}
