package node

import (
	"context"
	"sync"

	"parking/gates"
	"parking/lot"
	"parking/node/core/wait"
	"parking/node/event"
)

// A reporter tells people what their node has found in the cluster: settings that override those from the command line,
// and gates that move after the node has joined.
type reporter struct {
	node           *Node
	holdingsAtJoin gates.Holdings // does not change once the node is ready

	mu                 sync.Mutex
	unreportedSettings []lot.Setting // settings from the command line that are not reported yet
}

func newReporter(n *Node, settings []lot.Setting) *reporter {
	r := &reporter{node: n}
	for i, s := range []Setting{n.cfg.Gates, n.cfg.Spaces} {
		if s.Given {
			r.unreportedSettings = append(r.unreportedSettings, settings[i])
		}
	}
	n.Bus.ClusterJoined.Attach(func(event.ClusterJoined) {
		if !n.Life.IsReady() {
			r.holdingsAtJoin = n.Controller.Holdings()
		}
		r.reportSettings(true)
	})
	return r
}

// run reports ignored settings and moved gates until ctx ends.
func (r *reporter) run(ctx context.Context) {
	n := r.node
	if n.Life.Await(ctx) != nil {
		return
	}
	var transfers sync.WaitGroup
	defer transfers.Wait()
	transfers.Go(func() { n.feed.PublishTransfers(ctx, n.Controller, r.holdingsAtJoin) })
	for {
		changed := n.Bus.SiteChanged.Next()
		r.reportSettings(false)
		if !wait.Until(ctx, changed) {
			return
		}
	}
}

// reportSettings reports each ignored setting once. If a user has changed the setting for the whole cluster, all nodes
// print this change anyway. So reportSettings skips such a setting. But if this node has just joined, it has not
// printed the change, and reportSettings reports the setting.
func (r *reporter) reportSettings(justJoined bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var remaining []lot.Setting
	for _, s := range r.unreportedSettings {
		value, isByUser := r.node.Replica.Setting(s.Name)
		isOverridden := value != 0 && value != s.Value
		isAnnounced := isByUser && !justJoined
		if !isOverridden || isAnnounced {
			remaining = append(remaining, s)
			continue
		}
		r.node.Bus.Notice("this node ignores --%s %d, because the cluster has %d; set %s %d changes it for all nodes",
			s.Name, s.Value, value, s.Name, s.Value)
	}
	r.unreportedSettings = remaining
}
