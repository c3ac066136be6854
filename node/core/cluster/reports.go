package cluster

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/member"
	"parking/node/wait"
)

const (
	// MaxWatchAll is the largest cluster size at which every node watches every other. Watching a peer means holding a
	// stream open to it, which reveals a crash in milliseconds rather than SWIM's seconds, but costs a TLS handshake.
	MaxWatchAll = 10
	// In a larger cluster each node has watchersPerNode watchers, which report its death to everyone else.
	watchersPerNode = 3
	// reportInterval separates the two transmissions of a death report.
	reportInterval = 100 * time.Millisecond
	// maxDeathChecks limits how many death reports are verified concurrently.
	maxDeathChecks = 4
	// connectionRefused is a Member.Reason, which is shown to users.
	connectionRefused = "connection refused"
)

// WatchedBy returns the peers that self should watch for crashes, given their sorted names. In a small cluster that is
// all of them. In a large one it is self's next few successors on the ring of names.
func WatchedBy(self string, others []string) []string {
	if len(others) < MaxWatchAll {
		return others
	}
	next, _ := slices.BinarySearch(others, self)
	return slices.Concat(others[next:], others[:next])[:watchersPerNode]
}

// reportDeath gossips that h has exited, unless the cluster is so small that every node is watching h. It sends the
// report twice because a gossip event misses about one node in 2,000. The other watchers add no redundancy: their
// reports have the same payload and Lamport time, so Serf drops them as duplicates.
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

// CheckDeaths verifies gossiped death reports until ctx is done. The fault could be in the reporter's network, so it
// marks a peer failed only if the peer refuses a connection from this node too.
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
