package join

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/wait"
)

const (
	directJoins = 6 // maximum number of members to join directly; the rest learn of us by gossip
	// timePerMember scales the Hello timeout with cluster size. A large cluster starting on a few cores responds
	// slowly, and timing out would leave this node without those members' state.
	timePerMember = 50 * time.Millisecond
	// How long, and how often, to retry Hello while waiting for the loser of a name conflict to back off.
	yieldTimeout, yieldInterval = 5 * time.Second, 50 * time.Millisecond
)

// A syncRound accumulates the replies to one pullAll.
type syncRound struct {
	// exchanged limits a cluster merge to one membership exchange, because exchanges queue up while the gates are held.
	// It is not a sync.Once because goroutines blocked on a mutex stall synctest's clock.
	exchanged atomic.Bool

	mu       sync.Mutex
	refusal  error // a member's rejection of this node, unless it was temporary
	hasReady bool  // some member is ready
	hasOlder bool  // some ready member has been ready longer than us, or has already joined others
	hasState bool  // catchUp succeeded with some member
	unlisted bool  // some member doesn't list us as alive
}

// pullAll syncs with the live members so that this node sees existing gate claims before making its own. It returns an
// error only if a member rejects this node, typically over a name conflict. Failed pulls are not errors.
func (j *Joiner) pullAll(ctx context.Context) (refusal error) {
	j.View.AwaitRefresh(ctx) // Serf adds members one at a time, so the view may be partial right after a join
	var s syncRound
	others := j.View.Others()
	first := others
	if j.hasSharedLog() {
		// Any member can supply the log, so save TLS handshakes by asking only the ones we watch. That still detects a
		// name conflict: both nodes watch the same members, each member lists only one of them, and an unlisted node
		// falls back to asking everyone.
		first = cluster.WatchedBy(j.Self.Node, others)
	}
	j.syncMembers(ctx, &s, first)
	if s.unlisted || !s.hasState {
		j.syncMembers(ctx, &s, without(others, first))
	}
	if s.hasOlder && j.Life.IsReady() {
		changed := j.Ledger.AdoptCluster()
		if changed {
			j.Bus.ClusterJoined.Emit(event.ClusterJoined{})
		}
	}
	if s.hasReady {
		j.setJoined()
	}
	return s.refusal
}

// hasSharedLog reports whether the ledger is a replicated log (Raft) rather than a CRDT.
func (j *Joiner) hasSharedLog() bool { return j.Kind != replica.DefaultLedger }

// syncMembers greets and pulls from the named members concurrently, and records the results in s.
func (j *Joiner) syncMembers(ctx context.Context, s *syncRound, names []string) {
	timeout := max(replyTimeout, time.Duration(len(j.View.Others()))*timePerMember)
	if j.Life.IsReady() { // startup isn't waiting on us, so allow for the slowest link
		timeout = max(timeout, peer.MaxRoundTrip)
	}
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			link, err := j.awaitLink(ctx, name)
			if err != nil {
				return
			}
			result := j.syncMember(ctx, s, link, timeout, i < directJoins)
			j.recordResult(s, link.Host, result)
		})
	}
	calls.Wait()
}

type syncResult struct {
	reply  *wire.HelloReply // nil if the member didn't reply to Hello
	behind bool             // a full state transfer is still needed
	err    error
}

// syncMember sends Hello to a member and, if it accepts this node, pulls from it. timeout applies to each Hello. See
// catchUp for mayJoin.
func (j *Joiner) syncMember(ctx context.Context, s *syncRound, link *cluster.Link, timeout time.Duration, mayJoin bool) syncResult {
	var r syncResult
	r.reply, r.err = j.helloMember(ctx, link, timeout)
	if r.err == nil {
		r.behind, r.err = j.catchUp(ctx, link, r.reply, mayJoin)
	}
	if r.err != nil {
		if !j.Life.IsReady() {
			j.lotState.markAwaited()
		}
		return r
	}
	j.returnGates(r.reply) // first, so that hasUnlistedClaimant sees the restored claims
	if j.Life.IsReady() && r.reply.GetMet() && j.hasUnlistedClaimant() {
		alreadyExchanged := s.exchanged.Swap(true)
		if !alreadyExchanged {
			j.exchangeMembers(link)
			j.View.AwaitRefresh(ctx)
		}
	}
	if !r.behind {
		j.notePull(r.reply)
	}
	return r
}

// recordResult adds the result of syncing with h to s. During startup, a member that replied but couldn't be fully
// synced is left for pullMissing to retry.
func (j *Joiner) recordResult(s *syncRound, h lot.Host, r syncResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.err == nil {
		s.hasState = true
	}
	if r.reply != nil {
		if !r.reply.GetListed() {
			s.unlisted = true
		}
		isIncomplete := r.behind || r.err != nil
		if isIncomplete && !j.Life.IsReady() {
			j.syncState.unsynced = append(j.syncState.unsynced, h)
		}
	}
	switch age := r.reply.GetReadyMs(); {
	case isFinalRefusal(r.err):
		s.refusal = r.err
	case r.err != nil:
		j.Log.Debug("first pull failed", "peer", h.Node, "err", r.err)
	case age > 0:
		s.hasReady = true
		s.hasOlder = s.hasOlder || r.reply.GetMet() || age > j.readyMillis()
	}
}

// catchUp pulls from a member that accepted our Hello. With the CRDT ledger, matching digests skip the pull. behind
// reports that a full state transfer is still needed. mayJoin lets a starting node exchange membership first.
func (j *Joiner) catchUp(ctx context.Context, link *cluster.Link, reply *wire.HelloReply, mayJoin bool) (behind bool, err error) {
	name := link.Host.Node
	ours := j.Replica.Digest()
	differs := !j.hasSharedLog() && !bytes.Equal(reply.GetDigest(), ours[:])
	// Membership goes first because the member will pull from us too. If it saw claims by nodes it doesn't know, it
	// would take over their gates.
	needsExchange := differs || !reply.GetListed()
	if mayJoin && !j.Life.IsReady() && needsExchange {
		j.exchangeMembers(link)
	}
	switch {
	case !differs && !j.hasSharedLog(): // equal digests prove nothing under Raft: both replicas may trail the log
		return false, nil
	case !j.Life.IsReady() && j.syncState.hasFullState: // order matters: once ready, another goroutine owns hasFullState
		// One full state transfer is enough; take only deltas from the other members.
		return j.Ledger.PullChanges(ctx, name)
	}
	return false, j.Ledger.PullFrom(ctx, name)
}

// hasUnlistedClaimant reports whether an open gate is claimed by a node missing from the membership view. During a
// cluster merge, claims can outrun membership gossip, making such a gate look orphaned.
func (j *Joiner) hasUnlistedClaimant() bool {
	layout := j.Replica.Layout()
	for g, claims := range layout.Claims {
		for _, c := range claims {
			if _, isListed := j.View.Find(c.Host.Node); !isListed && int(g) <= layout.Gates {
				return true
			}
		}
	}
	return false
}

// exchangeMembers syncs membership with one member now instead of waiting for gossip. It is best effort.
func (j *Joiner) exchangeMembers(link *cluster.Link) {
	if err := j.View.Join(link.Addr()); err != nil {
		j.Log.Info("member lists not exchanged; gossip will spread them", "peer", link.Host.Node, "err", err)
	}
}

// helloMember sends Hello to a member. If the member reports a name conflict that this node wins (see keepsName), it
// retries for up to yieldTimeout.
func (j *Joiner) helloMember(ctx context.Context, link *cluster.Link, timeout time.Duration) (*wire.HelloReply, error) {
	deadline := time.Now().Add(yieldTimeout)
	for {
		reply, err := j.hello(ctx, link.Link, timeout)
		rival := reply.GetTaken()
		if rival == "" || time.Now().After(deadline) {
			return reply, err
		}
		if !j.keepsName(ctx, rival) {
			return reply, err
		}
		if !wait.For(ctx, yieldInterval) {
			return reply, err
		}
	}
}

// keepsName reports whether this node wins a name conflict with the node at addr. Conflicts arise when two nodes join
// concurrently through different members. A starting node wins if its rival is unreachable, or is also starting and
// has a higher incarnation. A ready node never contests the name here.
func (j *Joiner) keepsName(ctx context.Context, addr string) bool {
	if j.Life.IsReady() {
		return false
	}
	link := peer.NewLink(j.Dialer, j.Credentials, j.Self.Node, addr)
	defer link.Close()
	other, _ := j.hello(ctx, link, replyTimeout) // a rejection still carries a reply
	if other == nil {
		return true
	}
	return other.GetReadyMs() == 0 && other.GetIncarnation() > j.Self.Incarnation
}
