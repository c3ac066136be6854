package cluster

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	// MaxWatchAll is the size of the largest cluster in which all nodes watch each other. To watch a node means to
	// keep a stream to it open. When the process dies, the stream breaks and the address refuses connections within
	// milliseconds, while SWIM needs seconds to notice the death. But each stream costs a TLS handshake.
	MaxWatchAll = 10
	// watchersPerNode is the number of nodes that watch each node of a large cluster, and report its death to all
	// others.
	watchersPerNode = 3
	// reportInterval is the time between the two reports of a death.
	reportInterval = 100 * time.Millisecond
	// maxDeathChecks is the largest number of reported deaths that a node checks at the same time.
	maxDeathChecks = 4
	// connectionRefused is the reason that commands show for a failed node if its address refuses connections.
	connectionRefused = "connection refused"
)

// WatchedBy returns the nodes that the node self watches, which means that it notices their death at once. others holds
// the sorted names of the other nodes. In a large cluster, the names form a ring, and each node watches only the next
// few nodes in it.
func WatchedBy(self string, others []string) []string {
	if len(others) < MaxWatchAll {
		return others
	}
	next, _ := slices.BinarySearch(others, self)
	return slices.Concat(others[next:], others[:next])[:watchersPerNode]
}

// reportDeath reports the death of a process to the other nodes. In a small cluster it does nothing, because all nodes
// watch each other. It sends the report twice, because a gossip event fails to reach about one node in 2,000. The other
// watchers send the same event with the same Lamport time, so Serf drops their reports as duplicates.
func (l *Links) reportDeath(h lot.Host) {
	if len(l.view.Others()) < MaxWatchAll {
		return
	}
	l.wg.Go(func() {
		for n := 0; n < 2 && l.ctx.Err() == nil; n++ {
			if err := l.view.agent.ReportDeath(member.Death{Name: h.Node, Incarnation: h.Incarnation}); err != nil {
				l.log.Debug("death not reported", "node", h.Node, "err", err)
			}
			wait.For(l.ctx, reportInterval)
		}
	})
}

// CheckDeaths runs until ctx ends, and checks each death that another node reports. It marks a node as failed only if
// the address refuses a connection from this node too, because the fault may lie in the reporter's network.
func (l *Links) CheckDeaths(ctx context.Context) {
	var checks errgroup.Group
	checks.SetLimit(maxDeathChecks)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case d := <-l.view.agent.Deaths():
			checks.Go(func() error {
				link, ok := l.Link(d.Name)
				if !ok || link.Host.Incarnation != d.Incarnation {
					return nil
				}
				if link.RefusesConnections() {
					l.view.MarkFailed(link.Host, connectionRefused)
				}
				return nil
			})
		}
	}
	_ = checks.Wait()
}
