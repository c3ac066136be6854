package replicate

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event"
)

// chunkSize is the largest size, in bytes, of one encoded batch of mutations in the answer to a pull.
const chunkSize = 256 << 10

// handOverTimeout limits the wait until another node has everything that a leaving node has.
const handOverTimeout = time.Second

// A Server answers the calls that the replicators of other nodes make.
type Server struct{ Replicator *Replicator }

// Digest returns the digest of this replica. A caller with the same digest need not pull.
func (s Server) Digest(context.Context, *connect.Request[wire.DigestRequest]) (*connect.Response[wire.DigestReply], error) {
	var digest, vehicles crdt.Digest
	s.Replicator.store.View(func(d *crdt.Document) {
		digest = d.Digest()
		vehicles = d.VehicleDigest()
	})
	return connect.NewResponse(&wire.DigestReply{Digest: digest[:], Vehicles: vehicles[:]}), nil
}

// Pull streams the mutations that the caller lacks.
func (s Server) Pull(ctx context.Context, req *connect.Request[wire.PullRequest], stream *connect.ServerStream[wire.PullChunk]) error {
	caller := peer.Caller(ctx)
	// Only a request with a digest has the caller's whole version. Answer refuses a malformed one.
	if v, err := crdt.DecodeVersion(req.Msg.GetVersion()); err == nil && len(req.Msg.GetDigest()) > 0 {
		RecordVersion(s.Replicator, lot.Host{Node: caller.Name, Incarnation: caller.Incarnation}, v)
	}
	if err := s.Replicator.Answer(caller.Name, req.Msg, stream.Send); err != nil {
		return connect.NewError(connect.CodeInvalidArgument, err)
	}
	return nil
}

// Answer answers a pull request of a peer, and calls send with each chunk of the answer. If the peer has mutations
// that this replica lacks, this node then pulls from the peer.
func (r *Replicator) Answer(peer string, req *wire.PullRequest, send func(*wire.PullChunk) error) error {
	theirs, err := crdt.DecodeVersion(req.GetVersion())
	if err != nil {
		return r.refuse("pull request", peer, err)
	}
	r.senders.recordProgress(peer, theirs.Max(r.store.Self()))
	if req.GetOwn() {
		return r.answerOwn(peer, theirs, send)
	}
	var (
		same    bool // the two replicas are equal
		covered bool // this replica has everything that the peer has
		ours    crdt.Version
		delta   []crdt.Mutation
		state   *crdt.State
	)
	r.store.View(func(d *crdt.Document) {
		digest := d.Digest()
		same = string(digest[:]) == string(req.GetDigest())
		if same {
			return
		}
		ours = d.Version()
		covered = d.Covers(theirs)
		delta, state = d.Since(theirs)
		if len(delta) == 0 && state == nil && covered {
			// The versions are equal but the digests differ, so some node has forged a mutation. Once each replica has
			// merged the state of the other, the two are equal again.
			state = d.State().For(theirs)
		}
	})
	if same {
		return send(&wire.PullChunk{Leaving: r.leaving.Load()})
	}
	if !covered {
		r.RequestPull(peer)
	}
	behind := state != nil && req.GetNews()
	err = send(&wire.PullChunk{Version: crdt.EncodeVersion(ours), Leaving: r.leaving.Load(), Behind: behind})
	if err != nil || behind {
		return err
	}
	if state != nil {
		size := 0
		for c := range state.Chunks {
			if err := send(&wire.PullChunk{State: c}); err != nil {
				return err
			}
			size += sizeOf(c)
		}
		r.bus.Sent.Emit(event.Sent{Way: event.State, Deltas: 1, Bytes: size})
	}
	return r.sendDelta(delta, send)
}

// answerOwn sends only those mutations that this replica has made and the peer lacks.
func (r *Replicator) answerOwn(peer string, theirs crdt.Version, send func(*wire.PullChunk) error) error {
	var delta []crdt.Mutation
	var complete bool
	r.store.View(func(d *crdt.Document) { delta, complete = d.Own(theirs) })
	if !complete {
		return send(&wire.PullChunk{Behind: true})
	}
	if len(delta) >= largeDelta {
		r.senders.setPulling(peer)
	}
	return r.sendDelta(delta, send)
}

func (r *Replicator) sendDelta(delta []crdt.Mutation, send func(*wire.PullChunk) error) error {
	sent := event.Sent{Way: event.Pull, Changes: len(delta)}
	for _, d := range crdt.Pack(chunkSize, delta) {
		if err := send(&wire.PullChunk{Delta: d}); err != nil {
			return err
		}
		sent.Deltas++
		sent.Bytes += len(d)
	}
	if sent.Deltas > 0 {
		r.bus.Sent.Emit(sent)
	}
	return nil
}

// sizeOf returns the number of bytes in a chunk of a state, without its version vector.
func sizeOf(c *wire.StateChunk) int {
	return len(c.GetLive()) + len(c.GetHeld()) + len(c.GetEarly())
}

// HandOver makes the other nodes pull everything that this replica has, because this node is about to leave. It
// reports whether a node that stays has everything in time, or else whether earlier confirmations show that nothing is
// lost. From now on, this node's answers to pulls say that it is leaving.
func (r *Replicator) HandOver(ctx context.Context) bool {
	r.leaving.Store(true)
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	ours := r.store.Version()
	var replicated atomic.Bool
	var leavers sync.Map // by name
	var peers sync.WaitGroup
	for _, name := range r.peers.Names() {
		peers.Go(func() {
			for pause := time.Millisecond; ; pause = min(2*pause, 10*time.Millisecond) {
				client, known := r.peers.Client(name)
				if !known {
					return
				}
				got, err := r.pullAll(ctx, client, name) // our request makes the peer pull from us
				switch {
				case err != nil:
				case got.leaving:
					leavers.Store(name, true)
					return
				case got.version.Covers(ours):
					replicated.Store(true)
					cancel()
					return
				}
				if !wait.For(ctx, pause) {
					return
				}
			}
		})
	}
	peers.Wait()
	if replicated.Load() {
		return true
	}
	isLeaving := func(h lot.Host) bool {
		_, ok := leavers.Load(h.Node)
		return ok
	}
	hasTimedOut := ctx.Err() != nil // otherwise the others leave, too
	staying := slices.DeleteFunc(r.cfg.Survivors(), isLeaving)
	if IsCopied(r, staying) {
		return true
	}
	if hasTimedOut {
		r.gossipFirstChanges()
		r.bus.Notice("%s leaves, but no other node has confirmed its latest changes; without --data, they may be lost", r.cfg.Self)
	}
	return false
}
