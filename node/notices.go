package node

import (
	"context"
	"sync"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/event/news"
)

// transferPause is the shortest time between two printed lines about moved gates. One line reports all gates that have
// moved in this time.
const transferPause = 15 * time.Millisecond

// A reporter prints which gates have moved, and which settings from the command line have no effect, because the
// cluster already has other values.
type reporter struct {
	node *Node

	mu                 sync.Mutex
	reportedHoldings   gates.Holdings // the node that runs each gate, as last reported
	unreportedSettings []lot.Setting  // settings from the command line that are not reported yet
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
			r.reportedHoldings = n.Controller.Holdings()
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
	for {
		changed := n.Bus.SiteChanged.Next()
		r.reportSettings(false)
		holdings := n.Controller.Holdings()
		for _, t := range holdings.TransfersSince(r.reportedHoldings, n.Self) {
			e := news.Event{
				Kind: news.GatesRun, Node: t.To.Node, Here: t.To == n.Self, Gates: t.Gates, Reason: t.Reason,
				From: t.From.Node, Yours: t.From == n.Self,
			}
			if t.Closed {
				e = news.Event{Kind: news.GatesClosed, Gates: t.Gates, Reason: t.Reason}
			}
			n.feed.Publish(e)
		}
		r.reportedHoldings = holdings
		if !wait.Until(ctx, changed) || !wait.For(ctx, transferPause) {
			return
		}
	}
}

// reportSettings reports each ignored setting once. If a user has changed the setting for the whole cluster, all nodes
// print this change anyway. So reportSettings skips such a setting. But if this node has just joined, it has not
// printed the change, and reportSettings reports the setting.
func (r *reporter) reportSettings(hasJoined bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var left []lot.Setting
	for _, s := range r.unreportedSettings {
		value, isByUser := r.node.Replica.Setting(s.Name)
		if value == 0 || value == s.Value || isByUser && !hasJoined {
			left = append(left, s)
			continue
		}
		r.node.Bus.Notice("%s %d was given, the cluster has %d: following it; set %s %d changes it for all", s.Name, s.Value, value, s.Name, s.Value)
	}
	r.unreportedSettings = left
}
