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
	"parking/node/event"
	"parking/node/wait"
)

const (
	// A peer's queue holds up to maxBatches batches of up to batchSize mutations each. Anything more is replaced by one
	// final batch that tells the peer to pull.
	batchSize  = 8192
	maxBatches = 4

	pushBackoff = 100 * time.Millisecond
)

// senders manages direct pushes over persistent connections. Each peer has one batch in flight at a time, and mutations
// made meanwhile accumulate in the next, so batches grow with the load without delaying isolated writes.
//
// A failed push isn't requeued. Instead, the next message tells the peer to pull, which closes the gap.
type senders struct {
	r   *Replicator
	mu  sync.Mutex
	ctx context.Context // non-nil only while run is active
	all map[string]*sender
	wg  sync.WaitGroup

	reported wait.Signal // signalled by recordProgress
}

// A sender holds the queue for one peer, so that a slow peer doesn't delay the others. senders.mu guards queue, busy,
// lost and progress.
type sender struct {
	queue []*batch // at most maxBatches+1 long
	busy  bool     // sendQueue is running; always true if queue is non-empty
	lost  bool     // a push failed, so the next batch must be a pull

	progress progressReport

	ctx    context.Context
	cancel context.CancelFunc
	stream PushStream // nil until dialled; used only by sendQueue's goroutine
	host   lot.Host   // the process at the other end of stream
}

// A batch is the content of one direct push. Its acknowledgement also covers all earlier batches to that peer.
type batch struct {
	groups     [][]crdt.Mutation
	size       int           // total mutations in groups
	lastOwnSeq uint64        // highest sequence number of our own mutations in the batch, or 0
	pull       bool          // tell the peer to pull instead of sending mutations
	ownOnly    bool          // the peer need only pull our own mutations
	acks       []chan<- bool // each receives true on success, false on failure
}

// hasRoomFor is always true for a pull batch, which carries no mutations.
func (b *batch) hasRoomFor(ms []crdt.Mutation) bool { return b.pull || b.size+len(ms) <= batchSize }

// run enables direct pushes until ctx is done, then waits for the sending goroutines to exit.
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

// send queues ms for the named peers without blocking. It returns the number of peers, or 0 if run isn't active. If
// acks is non-nil, it receives one result per peer and must have room to buffer them all.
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

// requestPull tells the named peers to pull our own mutations. It doesn't block, and skips peers with a push in flight.
func (s *senders) requestPull(names []string) {
	s.eachSender(names, func(to *sender) {
		if !to.busy {
			to.enqueue(&batch{pull: true, ownOnly: !to.lost})
		}
	})
}

// sender returns the named peer's sender, creating it if necessary. It returns nil if there is none and run isn't
// active. The caller must hold s.mu.
func (s *senders) sender(name string) *sender {
	to := s.all[name]
	if to == nil && s.ctx != nil {
		to = &sender{}
		to.ctx, to.cancel = context.WithCancel(s.ctx)
		s.all[name] = to
	}
	return to
}

// eachSender calls f on each named peer's sender with s.mu held, then makes sure that its queue is being sent. It does
// nothing unless run is active.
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

// add appends ms to the last queued batch, starting a new one if necessary, and returns that batch.
func (to *sender) add(ms []crdt.Mutation, self crdt.Replica) *batch {
	n := len(to.queue)
	if n == 0 || !to.queue[n-1].hasRoomFor(ms) {
		overflows := n == maxBatches || len(ms) > batchSize
		to.enqueue(&batch{pull: to.lost || overflows})
	}
	b := to.queue[len(to.queue)-1]
	if b.pull {
		b.ownOnly = false // ms may include other replicas' mutations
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

// sendQueue delivers a peer's batches in order until none are left.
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

// keepOnly cancels and forgets the senders of all peers not in names.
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

// deliver sends b and waits for the acknowledgement. If a reused stream fails, it retries once on a new one, since the
// old connection may have died while idle.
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
		r.bus.Sent.Emit(event.Sent{Via: event.Fanout, Deltas: 1, Changes: b.size, Bytes: len(req.GetDelta())})
	}
	return nil
}

// errPushLost withholds the acknowledgement for a push that fault injection has dropped.
var errPushLost = errors.New("an injected fault has lost the push")

// Receive merges the mutations in a direct push. If the push carries a version vector instead, Receive pulls
// whatever is missing. A nil result acknowledges the push.
func (r *Replicator) Receive(ctx context.Context, from string, req *wire.PushRequest) error {
	if r.isPushLost(from) {
		return errPushLost
	}
	r.heard.set(from)
	ms, decodeErr := crdt.Decode(req.GetDelta())
	if !crdt.Joinable(decodeErr) {
		return r.refuse("push", from, decodeErr)
	}
	if err := r.store.Merge(ms, replica.Delivery{Via: event.Fanout, From: from, Bytes: len(req.GetDelta())}); err != nil {
		return r.refuse("push", from, err)
	}
	if decodeErr != nil {
		_ = r.refuse("push", from, decodeErr)
	}
	if errors.Is(decodeErr, crdt.ErrNewer) { // don't acknowledge mutations that we couldn't store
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
	// Try the cheaper pull first: usually only the sender's own mutations are missing.
	_, err = r.pullOnce(ctx, client, from, ownOnly)
	if err == nil && r.store.Covers(theirs) {
		return nil
	}
	return r.PullWith(ctx, client, from)
}
