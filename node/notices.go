package node

import (
	"context"
	"sync"

	"parking/gates"
	"parking/lot"
	"parking/node/event"
	"parking/node/wait"
)

// A reporter tells the user when gates change owners, and when the cluster's settings override those from the command
// line.
type reporter struct {
	node            *Node
	ownershipAtJoin gates.Ownership // read-only once the node is ready

	mu                 sync.Mutex
	unreportedSettings []lot.Setting // given on the command line, and not yet reported as overridden
}

func newReporter(n *Node, settings []lot.Setting) *reporter {
	r := &reporter{node: n}
	for i, s := range []Setting{n.cfg.Gates, n.cfg.Spaces} {
		if s.Given {
			r.unreportedSettings = append(r.unreportedSettings, settings[i])
		}
	}
	n.core.Bus.ClusterJoined.Attach(func(event.ClusterJoined) {
		if !n.core.Life.IsReady() {
			r.ownershipAtJoin = n.core.Controller.Ownership()
		}
		r.reportSettings(true)
	})
	return r
}

func (r *reporter) run(ctx context.Context) {
	n := r.node
	if n.core.Life.Await(ctx) != nil {
		return
	}
	var transfers sync.WaitGroup
	defer transfers.Wait()
	transfers.Go(func() { n.feed.PublishTransfers(ctx, n.core.Controller, r.ownershipAtJoin) })
	for {
		changed := n.core.Bus.LayoutChanged.Next()
		r.reportSettings(false)
		if !wait.Until(ctx, changed) {
			return
		}
	}
}

// reportSettings reports each overridden setting once. It skips those that a user has changed, since every node
// announces such a change, unless this node has just joined and so missed the announcement.
func (r *reporter) reportSettings(justJoined bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var remaining []lot.Setting
	for _, s := range r.unreportedSettings {
		value, isByUser := r.node.core.Replica.Setting(s.Name)
		isOverridden := value != 0 && value != s.Value
		userSawChange := isByUser && !justJoined
		if !isOverridden || userSawChange {
			remaining = append(remaining, s)
			continue
		}
		r.node.core.Bus.Notice("this node ignores --%s %d, because the cluster has %d; set %s %d changes it for all nodes",
			s.Name, s.Value, value, s.Name, s.Value)
	}
	r.unreportedSettings = remaining
}
