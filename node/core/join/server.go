package join

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/member"
	"parking/node/wait"
)

// A Server is the receiving side of the handshake and the census. It also arbitrates name conflicts.
type Server struct{ Joiner *Joiner }

// Hello decides whether the caller may join. The caller must have a recent schema, use the same type of ledger, have a
// name that no other live member has, and advertise an address that the members can reach. A refusal is part of the
// reply; an error means that this node can't decide yet.
func (s Server) Hello(ctx context.Context, req *wire.HelloRequest) (*wire.HelloReply, error) {
	j := s.Joiner
	if j.mayLackPeer() { // the caller may be a script too, whose --join address this one has taken
		return nil, connect.NewError(connect.CodeUnavailable, "it is a script that is still looking for its own --join node")
	}
	caller := callerOf(ctx)
	addr := req.GetAddr()
	digest := j.Replica.Digest()
	reply := &wire.HelloReply{
		Schema:      j.schema,
		Node:        j.Self.Node,
		Incarnation: j.Self.Incarnation,
		Addr:        j.Addr.String(),
		ReadyMs:     j.readyMillis(),
		Met:         j.joinState.hasJoined(),
		Profile:     string(j.Profile),
		Listed:      slices.Contains(j.View.Live(), caller),
		Digest:      digest[:],
		LacksLot:    !j.offersLot(),
	}
	answer := func(refusal string) (*wire.HelloReply, error) {
		reply.Refusal = refusal
		return reply, nil
	}
	if why := j.checkSchema(caller.Node, req.GetSchema()); why != "" {
		return answer(why)
	}
	if by := j.Rotating(); by != "" && !reply.GetListed() { // a newcomer might hold the outgoing cookie
		reply.Passing = true
		return answer("the cluster's cookie is being rotated by " + by + "; start this node again in a moment, with the new one")
	}
	if l := req.GetLedger(); l != j.Kind {
		return answer(fmt.Sprintf("this cluster runs --ledger %[1]s, not %[2]s; "+
			"start this node with --ledger %[1]s, or %[3]s with --ledger %[2]s", j.Kind, l, j.Self.Node))
	}
	if m, _ := j.View.Find(caller.Node); m.Host() != caller || j.isUnreached(caller) {
		why, err := j.checkAddress(ctx, caller.Node, addr, peer.CallerAddr(ctx))
		if err != nil {
			return nil, connect.NewError(connect.CodeUnavailable, err.Error())
		}
		if why != "" {
			return answer(why)
		}
	}
	if req.GetWantsPull() {
		j.pullFromCaller(ctx, caller.Node, addr)
	}
	owner, taken, err := j.nameOwner(ctx, caller, addr)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err.Error())
	}
	if taken {
		reply.Taken = owner.Addr
		reply.Members = append(j.View.Others(), j.Self.Node)
		return answer("the cluster has a node called " + owner.Name + " already, at " + owner.Addr + "; give another --sname")
	}
	if _, err := netip.ParseAddrPort(addr); err == nil {
		wait.TrySend(j.search.callers, addr) // best effort: the caller will send Hello again
	}
	if req.GetIsStarting() {
		j.joinState.noteStartingCaller()
	} else {
		j.joinState.noteReadyCaller(cluster.Member{Member: member.Member{Name: caller.Node, Addr: addr, Incarnation: caller.Incarnation}})
	}
	return answer("")
}

// AwaitNameOwner blocks until h has lost its name to another process, and returns that process. ok is false if ctx is
// done first. It implements [cluster.Names].
//
// A process loses its name if another joins under that name while it is unresponsive. The rival must be ready, because
// a starting node may still back off (see keepsName).
//
// If the two joined on opposite sides of a partition, neither has replaced the other. h then loses after tieChecks
// seconds, or twice that if it has the lower incarnation, which gives another member time to evict its rival first.
// Members decide independently, so on rare occasions both processes lose.
func (s Server) AwaitNameOwner(ctx context.Context, h lot.Host) (owner cluster.Member, ok bool) {
	j := s.Joiner
	for checks := 0; ; {
		changed := j.View.Changed()
		var again <-chan time.Time
		m, _ := j.View.Find(h.Node)
		_, isReplaced := j.View.NameOwner(h)
		maxChecks := 2 * tieChecks
		if m.Incarnation < h.Incarnation {
			maxChecks = tieChecks
		}
		mustYield := isReplaced || checks >= maxChecks
		switch {
		case m.Status != member.Alive || m.Host() == h:
			checks = 0
		case mustYield && j.isMemberReady(ctx, m):
			return m, true
		default:
			again = time.After(time.Second)
		}
		select {
		case <-ctx.Done():
			return cluster.Member{}, false
		case <-changed:
		case <-again:
			checks++
		}
	}
}

// isMemberReady reports whether m's process replies to Hello and has finished starting.
func (j *Joiner) isMemberReady(ctx context.Context, m cluster.Member) bool {
	link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	reply, _ := j.hello(ctx, link, ownerTimeout) // a refusal still carries a reply
	return reply.GetIncarnation() == m.Incarnation && reply.GetReadyMs() > 0
}

func callerOf(ctx context.Context) lot.Host {
	id := peer.Caller(ctx)
	return lot.Host{Node: id.Name, Incarnation: id.Incarnation}
}

// readyMillis returns how long this node has been ready. It rounds up, so that 0 always means not ready.
func (j *Joiner) readyMillis() uint64 {
	if !j.Life.IsReady() {
		return 0
	}
	return uint64(time.Since(j.Life.Since(lifecycle.Ready)).Milliseconds()) + 1
}

// nameOwner looks up the member that has newcomer's name. taken reports whether that is a different process that still
// responds. An unresponsive one loses the name, and as a side effect newcomer replaces it in the view. nameOwner
// returns an error if ctx leaves too little time to tell.
func (j *Joiner) nameOwner(ctx context.Context, newcomer lot.Host, addr string) (owner cluster.Member, taken bool, err error) {
	m, ok := j.View.Find(newcomer.Node)
	switch {
	case !ok, m.Host() == newcomer, m.Addr == addr && !m.Self: // same address: the newcomer is that member, restarted
		return m, false, nil
	case m.Self:
		return m, true, nil
	case m.Status == member.Alive:
		if taken, err := j.isResponding(ctx, m); taken || err != nil {
			return m, taken, err
		}
	}
	if _, err := netip.ParseAddrPort(addr); err != nil {
		return m, false, nil
	}
	if former, ok := j.View.Replace(newcomer, addr); ok {
		j.Log.Info("a new process replaces one that does not answer", "node", m.Name, "addr", addr, "was", former.Addr)
	}
	return m, false, nil
}

const (
	ownerTimeout = time.Second      // how long a name's owner has to respond before losing it
	minSilence   = ownerTimeout / 5 // a shorter timeout is no evidence that a node is down
	tieChecks    = 10               // see AwaitNameOwner
)

// isResponding reports whether m's process replies within ownerTimeout, or three quarters of the time left on ctx if
// that is shorter. It returns an error if that is less than minSilence, or if ctx is done before a reply arrives.
func (j *Joiner) isResponding(ctx context.Context, m cluster.Member) (bool, error) {
	timeout := ownerTimeout
	if d, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(d)*3/4)
	}
	if timeout >= minSilence {
		asking, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
		defer link.Close()
		_, err := link.Digest(asking, &wire.DigestRequest{})
		if err == nil || ctx.Err() == nil {
			return err == nil && link.Peer().Incarnation == m.Incarnation, nil
		}
	}
	return false, fmt.Errorf("the cluster does not know yet whether %s at %s still runs; try again in a moment", m.Name, m.Addr)
}
