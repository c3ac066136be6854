package replicate

import (
	"context"

	"parking/lot/crdt"
)

// maxFanout is the most peers that a node pushes to directly. Larger clusters use gossip.
const maxFanout = 32

// A pusher implements [replica.Pusher] by choosing between gossip (gossip.go) and direct pushes (sender.go).
type pusher struct{ *Replicator }

// Push queues new mutations for gossip or, if [Config.Direct] is set and the cluster is small, for each peer.
func (p pusher) Push(ms []crdt.Mutation, acks int) {
	names := p.peers.Names()
	switch {
	case len(names) == 0 && isInitialSettings(ms):
		// Leave a lone node's initial settings to be pulled. A queued push could override those of a cluster that it joins.
	case len(names) > maxFanout:
		p.outbox.add(ms)
	case acks != 0:
		// Confirm is about to send ms to every peer.
	case p.cfg.Direct:
		p.senders.send(names, ms, nil)
	default:
		p.outbox.add(ms)
	}
}

// isInitialSettings recognizes the settings that bootstrap a lot: a process's very first mutation, if it writes a
// register.
func isInitialSettings(ms []crdt.Mutation) bool { return ms[0].Dot.Seq == 1 && ms[0].Key != "" }

// Confirm pushes ms directly and waits until n peers have acknowledged it, every push has finished, or ctx is done. It
// returns the number of acknowledgements.
//
// Gossip isn't acknowledged, so even large clusters need direct pushes for this. There, Confirm sends to
// max(maxFanout, n) peers and relies on Push's gossip to reach the rest.
func (p pusher) Confirm(ctx context.Context, ms []crdt.Mutation, n int) (have int) {
	names := p.peers.Names()
	if len(names) > maxFanout {
		names = names[:max(maxFanout, min(n, len(names)))]
	}
	acks := make(chan bool, len(names))
	queued := p.senders.send(names, ms, acks)
	for range queued {
		select {
		case isAcked := <-acks:
			if isAcked {
				have++
			}
		case <-ctx.Done():
			return have
		}
		if have >= n {
			break
		}
	}
	return have
}
