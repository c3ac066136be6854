package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"parking/lot/crdt"
)

// Alive returns nil if the parts of this node respond before ctx ends: its replica, its gates and, once it is ready,
// its view of the members. Otherwise the error names the part that is stuck. The network does not matter: a node
// that is cut off from all others is alive. Alive may be called before Run.
func (n *Node) Alive(ctx context.Context) error {
	select {
	case <-n.Done():
		return errors.New("has ended")
	default:
	}
	return n.liveness.run(ctx, func(begin func(part string)) {
		begin("the replica")
		n.Replica.View(func(*crdt.Document) {})
		begin("the gates")
		n.Controller.Check()
		if n.Life.IsReady() {
			begin("the view of the members")
			n.View.All()
		}
	})
}

// A livenessCheck calls the parts of a node to see whether they respond. Concurrent callers of run share these calls,
// so a stuck part blocks only one goroutine.
type livenessCheck struct {
	running singleflight.Group
	pending atomic.Value // the name of the part for which run waits
}

// run returns when callParts returns, or when ctx ends. callParts calls begin before it calls a part.
func (c *livenessCheck) run(ctx context.Context, callParts func(begin func(part string))) error {
	answered := c.running.DoChan("", func() (any, error) {
		callParts(func(part string) { c.pending.Store(part) })
		return nil, nil
	})
	select {
	case <-answered:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no answer from %v", c.pending.Load())
	}
}
