package core

import (
	"context"
	"slices"

	"parking/lot"
	"parking/node/core/cluster"
)

// pullsAfterLoss limits the nodes from which a node pulls when it loses a member.
const pullsAfterLoss = 3

// followMembers keeps the view up to date until ctx ends. After each change, it opens and closes links, and pulls.
func (n *Node) followMembers(ctx context.Context) {
	var before []cluster.Member
	n.View.Run(ctx, func() {
		n.Links.Sync()
		now := n.View.All()
		if n.Life.IsReady() { // until then, the joiner pulls from all members
			for _, name := range pullSources(before, now, cluster.WatchedBy(n.Self.Node, n.View.Others())) {
				n.Ledger.RequestPull(name)
			}
		}
		before = now
	})
}

// pullSources returns the nodes to pull from after a change of the members. Each node does this at each change, so in a
// large cluster it must ask only a few. It prefers the nodes that it watches, because it has connections to them.
//
//   - A member that returns may have changes that no other node has, so all nodes pull from it.
//   - A new member usually pulls from all nodes by itself, and they then pull in turn. But if two clusters merge, the
//     new members have started long ago.
//   - The last changes of a lost member may have reached only some of the others.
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
