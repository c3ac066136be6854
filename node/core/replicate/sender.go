package replicate

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/event"
)

const (
	// batchSize is the largest number of mutations in one message, and maxBatches the largest number of messages
	// that wait for one node. If more mutations come, one further message makes the node pull them.
	batchSize  = 8192
	maxBatches = 4
	// pushBackoff is the pause after a failed push.
	pushBackoff = 100 * time.Millisecond
)

// senders push mutations directly to other nodes, over connections that stay open. While one batch is on its way, new
// mutations gather in the next batch. So a busy writer sends large batches, and a quiet writer sends each mutation at once.
//
// A node receives the mutations without gaps: after a failed push, the next message makes the node pull.
type senders struct {
	r   *Replicator
	mu  sync.Mutex
	ctx context.Context    // the context of the method run, or nil if run is not active
	all map[string]*sender // by the name of the receiving node
	wg  sync.WaitGroup

	reported wait.Signal // sent after each progressReport
}

// A sender pushes mutations to one node. Each has its own queue, so a slow node doesn't delay messages to the others.
type sender struct {
	queue []*batch // Invariant: len(queue) <= maxBatches+1
	busy  bool     // a goroutine is sending the queue. Invariant: true if queue is not empty
	lost  bool     // a batch failed, so the next batch must make the node pull

	progress progressReport // the latest report of the node

	ctx    context.Context
	cancel context.CancelFunc
	stream PushStream // nil if none is open; only the sending goroutine uses it
	host   lot.Host   // the process at the other end of stream
}

// A batch is one message. Once a node has acknowledged a batch, it has the mutations of this and of all earlier
// batches.
type batch struct {
	groups     [][]crdt.Mutation
	size       int           // the number of mutations in all groups
	lastOwnSeq uint64        // the latest sequence number among this replica's own mutations in the batch, or 0
	pull       bool          // the message carries no mutations but makes the node pull
	ownOnly    bool          // the node need only pull mutations that this replica has made
	acks       []chan<- bool // each gets true if the node has acknowledged the batch, and false if the push has failed
}

// hasRoomFor reports whether ms can join b. A pull batch carries no mutations, so it never fills up.
func (b *batch) hasRoomFor(ms []crdt.Mutation) bool { return b.pull || b.size+len(ms) <= batchSize }

// run lets the senders work until ctx ends, and returns when their goroutines have stopped.
func (s *senders) run(ctx context.Context) {
	s.mu.Lock()
	s.ctx = ctx
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.ctx = nil
	s.mu.Unlock()
	s.wg.Wait()
}

// send queues mutations for each named node, and returns the number of these nodes. It does not block. The channel acks
// may be nil. Otherwise it needs room for one value for each node: true if the node has acknowledged the mutations, and
// false if the push has failed.
func (s *senders) send(names []string, ms []crdt.Mutation, acks chan<- bool) (queued int) {
	s.eachSender(names, func(to *sender) {
		b := to.add(ms, s.r.store.Self())
		if acks != nil {
			b.acks = append(b.acks, acks)
		}
		queued++
	})
	return queued
}

// requestPull makes the named nodes pull the mutations that this replica has made. It does not block, and skips
// nodes that are still handling an earlier message.
func (s *senders) requestPull(names []string) {
	s.eachSender(names, func(to *sender) {
		if !to.busy {
			to.enqueue(&batch{pull: true, ownOnly: !to.lost})
		}
	})
}

// sender returns the sender to a node. It returns nil if the node has none and the method run is not active. The caller
// must hold s.mu.
func (s *senders) sender(name string) *sender {
	to := s.all[name]
	if to == nil && s.ctx != nil {
		to = &sender{}
		to.ctx, to.cancel = context.WithCancel(s.ctx)
		s.all[name] = to
	}
	return to
}

// eachSender calls f with the sender of each named node, and then starts that sender if it is idle.
func (s *senders) eachSender(names []string, f func(*sender)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx == nil {
		return
	}
	for _, name := range names {
		to := s.sender(name)
		f(to)
		if !to.busy {
			to.busy = true
			s.wg.Go(func() { s.sendQueue(name, to) })
		}
	}
}

// add puts mutations into the last queued batch, or into a new one if that batch is full. It returns the batch that it
// has used.
func (to *sender) add(ms []crdt.Mutation, self crdt.Replica) *batch {
	n := len(to.queue)
	if n == 0 || !to.queue[n-1].hasRoomFor(ms) {
		overflows := n == maxBatches || len(ms) > batchSize
		to.enqueue(&batch{pull: to.lost || overflows})
	}
	b := to.queue[len(to.queue)-1]
	if b.pull {
		b.ownOnly = false // other replicas may have made these mutations
		return b
	}
	b.groups = append(b.groups, ms)
	b.size += len(ms)
	for i := range ms {
		if ms[i].Dot.Replica == self {
			b.lastOwnSeq = ms[i].Dot.Seq
		}
	}
	return b
}

func (to *sender) enqueue(b *batch) {
	to.queue = append(to.queue, b)
	to.lost = false
}

// sendQueue sends batches to one node until its queue is empty.
func (s *senders) sendQueue(name string, to *sender) {
	for {
		s.mu.Lock()
		if len(to.queue) == 0 {
			to.busy = false
			s.mu.Unlock()
			return
		}
		b := to.queue[0]
		to.queue = slices.Delete(to.queue, 0, 1)
		s.mu.Unlock()
		err := s.r.deliver(name, to, b)
		for _, acks := range b.acks {
			acks <- err == nil
		}
		if err == nil {
			continue
		}
		s.r.cfg.Log.Debug("push failed, the node will pull", "peer", name, "err", err)
		s.mu.Lock()
		if len(to.queue) > 0 {
			next := to.queue[0]
			next.groups = nil
			next.pull = true
			next.ownOnly = false
		} else {
			to.lost = true
		}
		s.mu.Unlock()
		wait.For(to.ctx, pushBackoff)
	}
}

// keepOnly stops the senders to all nodes except those in names.
func (s *senders) keepOnly(names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(name string, to *sender) bool {
		if slices.Contains(names, name) {
			return false
		}
		to.cancel()
		return true
	})
}

// deliver sends a batch and waits for the acknowledgement. If an open connection fails, deliver tries a new one,
// because the old one may have ended since the last batch.
func (r *Replicator) deliver(name string, to *sender, b *batch) error {
	req := &wire.PushRequest{}
	if b.pull {
		b.lastOwnSeq = r.store.OwnChanges()
		version := r.store.Version()
		if b.ownOnly {
			version = version.Of(r.cfg.Self)
		}
		req.Version = crdt.EncodeVersion(version)
	} else {
		req.Delta = crdt.Encode(b.groups...)
	}
	for {
		fresh := to.stream == nil
		if fresh {
			stream, err := r.peers.Lane(to.ctx, name)
			if err != nil {
				return err
			}
			client, _ := r.peers.Client(name)
			to.stream = stream
			to.host = remoteHost(client)
		}
		err := to.stream.Carry(req, responseTimeout)
		if err == nil {
			break
		}
		to.stream.Close()
		to.stream = nil
		if fresh || to.ctx.Err() != nil {
			return err
		}
	}
	r.senders.recordProgress(name, b.lastOwnSeq)
	r.recordAck(to.host, b)
	if b.size > 0 && !b.pull {
		r.bus.Sent.Emit(event.Sent{Way: event.Fanout, Deltas: 1, Changes: b.size, Bytes: len(req.GetDelta())})
	}
	return nil
}

// errPushLost is the error for a push that an injected fault loses. The sender gets no acknowledgement.
var errPushLost = errors.New("an injected fault has lost the push")

// Receive merges the mutations that another node pushes, and returns once this replica has them all.
func (r *Replicator) Receive(ctx context.Context, from string, req *wire.PushRequest) error {
	if r.isPushLost(from) {
		return errPushLost
	}
	r.heard.set(from)
	ms, decodeErr := crdt.Decode(req.GetDelta())
	if !crdt.Joinable(decodeErr) {
		return r.refuse("push", from, decodeErr)
	}
	if err := r.store.Merge(ms, replica.Delivery{Way: event.Fanout, From: from, Bytes: len(req.GetDelta())}); err != nil {
		return r.refuse("push", from, err)
	}
	if decodeErr != nil {
		_ = r.refuse("push", from, decodeErr)
	}
	if errors.Is(decodeErr, crdt.ErrNewer) { // do not acknowledge mutations that this replica cannot store
		return decodeErr
	}
	if req.GetVersion() == nil {
		return nil
	}
	theirs, err := crdt.DecodeVersion(req.GetVersion())
	if err != nil {
		return r.refuse("push", from, err)
	}
	if r.store.Covers(theirs) {
		return nil
	}
	client, ok := r.peers.Client(from)
	if !ok {
		return NotConnected(from)
	}
	// Usually this replica lacks only mutations that the sender has made.
	_, err = r.pullOnce(ctx, client, from, ownOnly)
	if err == nil && r.store.Covers(theirs) {
		return nil
	}
	return r.PullWith(ctx, client, from)
}
