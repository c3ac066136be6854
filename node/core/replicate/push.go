package replicate

import (
	"context"

	"parking/lot/crdt"
)

// maxFanout is the largest number of other nodes to which a node pushes directly. Larger clusters gossip.
const maxFanout = 32

// A pusher is the replica.Pusher of a node. It chooses between gossip (gossip.go) and direct pushes (sender.go).
type pusher struct{ *Replicator }

// Push queues new mutations for gossip or, with Config.Direct, for each node. It queues nothing if Confirm is about to
// send the mutations to all nodes.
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

// isInitialSettings reports whether ms starts with a process's first mutation and that mutation writes a register.
func isInitialSettings(ms []crdt.Mutation) bool { return ms[0].Dot.Seq == 1 && ms[0].Key != "" }

// Confirm pushes mutations directly. It blocks until n nodes have acknowledged them or ctx ends, and returns the number
// of acknowledgements.
//
// Gossip has no acknowledgements, so this applies to large clusters too. There, Confirm sends to maxFanout nodes and Push
// gossips to the rest. If fewer than n peers are alive, Confirm returns as soon as they have all answered.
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
