package join

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/event"
)

const (
	directJoins = 6 // limits the members that a new node joins directly; gossip informs the others
	// A call of Hello gets this much time for each member. If a large cluster starts on a few cores, its members answer
	// late, and a node that took them for silent would be ready without their state.
	timePerMember = 50 * time.Millisecond
	// While another starting node has the same name as this one, this node repeats Hello every yieldInterval, for up to
	// yieldTimeout.
	yieldTimeout, yieldInterval = 5 * time.Second, 50 * time.Millisecond
)

// A survey is what the members have answered to one call of pullAll.
type survey struct {
	// A merging node asks for only one member list, because exchanges queue up while the gates are held. A sync.Once would
	// block the other callers on a mutex during the exchange, which stops virtual time in tests.
	exchanged atomic.Bool

	mu       sync.Mutex
	refusal  error // of a member that lists another node with this node's name
	hasReady bool  // a member is ready
	hasOlder bool  // the cluster of a ready member is older than this node's
	hasState bool  // this node has the state of a member
	unlisted bool  // a member does not list this node
}

// pullAll pulls the state of each member, so that this node knows all claims to gates before it claims one. If another
// node with this node's name has joined at the same time, pullAll returns the refusal of a member.
func (j *Joiner) pullAll(ctx context.Context) (refusal error) {
	j.View.AwaitRefresh(ctx) // Serf adds members one by one, so just after a join the view may show only some of them
	var s survey
	others := j.View.Others()
	first := others
	if j.hasSharedLog() {
		// The others matter only for this node's name, and each would cost a TLS handshake. Two nodes of one name watch
		// the same members, and a member lists only one of the two. So the other one goes on to ask all members.
		first = cluster.WatchedBy(j.Self.Node, others)
	}
	j.ask(ctx, &s, first)
	if s.unlisted || !s.hasState {
		j.ask(ctx, &s, slices.DeleteFunc(slices.Clone(others), func(name string) bool { return slices.Contains(first, name) }))
	}
	if s.hasOlder && j.Life.IsReady() && j.Ledger.AdoptCluster() {
		j.Bus.ClusterJoined.Emit(event.ClusterJoined{})
	}
	if s.hasReady {
		j.setJoined()
	}
	return s.refusal
}

// hasSharedLog reports whether all members follow one log, so that this node gets the state of all from any of them.
func (j *Joiner) hasSharedLog() bool { return j.Kind != replica.DefaultLedger }

// ask calls Hello on the named members at the same time, pulls from them, and adds their answers to s.
func (j *Joiner) ask(ctx context.Context, s *survey, names []string) {
	timeout := max(answerTimeout, time.Duration(len(j.View.Others()))*timePerMember)
	if j.Life.IsReady() { // no prompt waits, so even the slowest link gets its round trip
		timeout = max(timeout, peer.MaxRoundTrip)
	}
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			link, err := j.awaitLink(ctx, name)
			if err != nil {
				return
			}
			reply, err := j.helloMember(ctx, link, timeout)
			behind := false
			if err == nil {
				behind, err = j.catchUp(ctx, link, reply, i < directJoins)
			}
			if err == nil {
				j.returnGates(reply) // first, so that hasUnlistedClaimant sees their owners
			}
			if err == nil && j.Life.IsReady() && reply.GetMet() && j.hasUnlistedClaimant() && !s.exchanged.Swap(true) {
				j.exchangeMembers(link)
				j.View.AwaitRefresh(ctx)
			}
			if err != nil && !j.Life.IsReady() {
				j.awaitsLot.Store(true)
			} else if err == nil && !behind {
				j.notePull(reply)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.hasState = s.hasState || err == nil
			s.unlisted = s.unlisted || reply != nil && !reply.GetListed()
			if reply != nil && (behind || err != nil) && !j.Life.IsReady() {
				j.unsynced = append(j.unsynced, link.Host)
			}
			if errors.Is(err, errRefused) && !errors.Is(err, errRotating) {
				s.refusal = err
			} else if err != nil {
				j.Log.Debug("first pull failed", "peer", name, "err", err)
			} else if age := reply.GetReadyMs(); age > 0 {
				s.hasReady, s.hasOlder = true, s.hasOlder || reply.GetMet() || age > j.readyMillis()
			}
		})
	}
	calls.Wait()
}

// catchUp pulls from a member that has answered Hello, unless it has the same state. behind reports whether this replica
// still needs the member's whole state. With mayJoin, a starting node first exchanges lists of members, if that matters.
func (j *Joiner) catchUp(ctx context.Context, link *cluster.Link, reply *wire.HelloReply, mayJoin bool) (behind bool, err error) {
	name, ours := link.Host.Node, j.Replica.Digest()
	differs := !j.hasSharedLog() && !bytes.Equal(reply.GetDigest(), ours[:])
	// The member pulls in turn. If it got claims before it lists their nodes, it would take their gates.
	if mayJoin && !j.Life.IsReady() && (differs || !reply.GetListed()) {
		j.exchangeMembers(link)
	}
	switch {
	case !differs && !j.hasSharedLog(): // a log may be ahead of both replicas
		return false, nil
	case !j.Life.IsReady() && j.hasFullState: // after the start, another goroutine uses hasFullState
		// This node already has the complete state of one node. From the others it needs only the changes that it lacks.
		return j.Ledger.PullChanges(ctx, name)
	}
	return false, j.Ledger.PullFrom(ctx, name)
}

// hasUnlistedClaimant reports whether an open gate is claimed by a node that this one has never heard of. When clusters merge,
// a claim can arrive before gossip announces its node, and the gate would look like an orphan.
func (j *Joiner) hasUnlistedClaimant() bool {
	site := j.Replica.Site()
	for g, claims := range site.Claims {
		for _, c := range claims {
			if _, isListed := j.View.Find(c.Host.Node); !isListed && int(g) <= site.Gates {
				return true
			}
		}
	}
	return false
}

// exchangeMembers merges this node's member list with a member's, without waiting for gossip.
func (j *Joiner) exchangeMembers(link *cluster.Link) {
	if err := j.View.Join(link.Addr()); err != nil {
		j.Log.Info("member lists not exchanged; gossip will spread them", "peer", link.Host.Node, "err", err)
	}
}

// helloMember calls Hello on a member. If another starting node has this node's name, but must give it up (see
// keepsName), helloMember tries again until the member accepts this node.
func (j *Joiner) helloMember(ctx context.Context, link *cluster.Link, timeout time.Duration) (*wire.HelloReply, error) {
	deadline := time.Now().Add(yieldTimeout)
	for {
		reply, err := j.hello(ctx, link.Link, timeout)
		if reply.GetTaken() == "" || time.Now().After(deadline) || !j.keepsName(ctx, reply.GetTaken()) || !wait.For(ctx, yieldInterval) {
			return reply, err
		}
	}
}

// keepsName reports whether this node keeps its name although the node at addr has the same name. Two nodes can have
// one name if they have joined through different members at the same time. Of two starting nodes, the one with the
// lower incarnation number keeps the name. If the other node does not answer, this node keeps the name.
func (j *Joiner) keepsName(ctx context.Context, addr string) bool {
	if j.Life.IsReady() {
		return false
	}
	link := peer.NewLink(j.Dialer, j.Credentials, j.Self.Node, addr)
	defer link.Close()
	other, _ := j.hello(ctx, link, answerTimeout) // returns the reply even if the other node refuses this one
	return other == nil || other.GetReadyMs() == 0 && other.GetIncarnation() > j.Self.Incarnation
}
