package replicate

import (
	"slices"
	"sync"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
)

// maxTrackedHosts limits the processes in peerProgress. Forgetting one costs at most a needless warning.
const maxTrackedHosts = 256

// A PeerVersion is the event that another process has reported its whole version vector.
type PeerVersion struct {
	Host    lot.Host
	Version crdt.Version
}

// peerProgress records which mutations other processes have confirmed. Unlike a sender, it outlasts a partition.
type peerProgress struct {
	mu     sync.Mutex
	byHost map[lot.Host]hostProgress
}

type hostProgress struct {
	version crdt.Version // the latest one that the process has reported
	pushed  spans.Set    // this replica's own mutations that the process has acknowledged
}

func (p *peerProgress) update(h lot.Host, change func(*hostProgress)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byHost == nil || len(p.byHost) > maxTrackedHosts {
		p.byHost = make(map[lot.Host]hostProgress)
	}
	known := p.byHost[h]
	change(&known)
	p.byHost[h] = known
}

// remoteHost returns the process that last answered a client, or the zero Host.
func remoteHost(client wireconnect.PeerClient) lot.Host {
	link, ok := client.(*peer.Link)
	if !ok {
		return lot.Host{}
	}
	id := link.Peer()
	return lot.Host{Node: id.Name, Incarnation: id.Incarnation}
}

// RecordVersion tells r that the process h has all mutations in v. It is a function so that it stays out of the API of
// package core, as does IsCopied.
func RecordVersion(r *Replicator, h lot.Host, v crdt.Version) {
	r.peerProgress.update(h, func(p *hostProgress) { p.version = v })
	event.On[PeerVersion](r.bus).Emit(PeerVersion{h, v})
}

// recordAck records that the process h has acknowledged a batch.
func (r *Replicator) recordAck(h lot.Host, b *batch) {
	self := r.store.Self()
	r.peerProgress.update(h, func(p *hostProgress) {
		if b.pull && b.lastOwnSeq > 0 {
			p.pushed.Add(spans.Span{First: 1, Last: b.lastOwnSeq})
		}
		for _, ms := range b.groups {
			for i := range ms {
				if ms[i].Dot.Replica == self {
					p.pushed.Insert(ms[i].Dot.Seq)
				}
			}
		}
	})
}

// IsCopied reports whether the given processes together have everything in r's replica: one of them has made or
// confirmed each mutation. Gate claims don't count, because a node that is cut off claims all gates on its own.
func IsCopied(r *Replicator, holders []lot.Host) bool {
	held := make(map[crdt.Replica]spans.Set)
	self := r.store.Self()
	r.peerProgress.mu.Lock()
	for _, h := range holders {
		p := r.peerProgress.byHost[h]
		held[self] = held[self].Union(p.pushed)
		for author, seqs := range p.version.Seen() {
			held[author] = held[author].Union(seqs)
		}
	}
	r.peerProgress.mu.Unlock()
	for author, seqs := range r.store.Version().Seen() {
		if slices.Contains(holders, author.Host()) {
			continue
		}
		unconfirmed := seqs.Without(held[author])
		claims := replica.ClaimsAfter(r.store, author, held[author].Max())
		if len(unconfirmed.Without(claims)) > 0 {
			return false
		}
	}
	return len(holders) > 0
}
