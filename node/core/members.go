package core

import (
	"context"
	"slices"

	"parking/lot"
	"parking/node/core/cluster"
)

// pullsAfterLoss is the maximum number of peers to pull from when a member fails or leaves.
const pullsAfterLoss = 3

// followMembers keeps the view current until ctx is done. On every membership change it updates the links and requests
// pulls.
func (n *Node) followMembers(ctx context.Context) {
	var before []cluster.Member
	n.View.Run(ctx, func() {
		n.Links.Sync()
		now := n.View.All()
		if n.Life.IsReady() { // during startup, the Joiner does the pulling
			for _, name := range pullSources(before, now, cluster.WatchedBy(n.Self.Node, n.View.Others())) {
				n.Ledger.RequestPull(name)
			}
		}
		before = now
	})
}

// pullSources returns the peers to pull from after a membership change. Every node does this on every change, so the
// list must stay short in a large cluster. It favours watched peers, which this node is already connected to.
//
//   - A returning member may have mutations that nobody else has, so every node pulls from it.
//   - A new member normally pulls from everyone at startup, which makes them pull back. That doesn't happen when two
//     running clusters merge, so the nodes that watch it pull from it anyway.
//   - When a member is lost, its last mutations may have reached only some peers, so a few of them are asked.
func pullSources(before, now []cluster.Member, watched []string) (names []string) {
	wasLive, isLive := cluster.LiveHosts(before), cluster.LiveHosts(now)
	for _, h := range isLive {
		if slices.Contains(wasLive, h) {
			continue
		}
		wasListed := slices.ContainsFunc(before, func(m cluster.Member) bool { return m.Host() == h })
		if wasListed || slices.Contains(watched, h.Node) {
			names = append(names, h.Node)
		}
	}
	lostMember := slices.ContainsFunc(wasLive, func(h lot.Host) bool { return !slices.Contains(isLive, h) })
	if lostMember {
		names = append(names, watched[:min(len(watched), pullsAfterLoss)]...)
	}
	return names
}
