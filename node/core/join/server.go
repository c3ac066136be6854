package join

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

// A Server decides whether another node may join, and which process owns a name.
type Server struct{ Joiner *Joiner }

// Hello checks whether the caller may join. The caller needs the same kind of ledger as this node, a name that no
// other member has, and an address that all members can reach.
func (s Server) Hello(ctx context.Context, req *connect.Request[wire.HelloRequest]) (*connect.Response[wire.HelloReply], error) {
	j := s.Joiner
	caller := callerOf(ctx)
	addr := req.Msg.GetAddr()
	digest := j.Replica.Digest()
	reply := &wire.HelloReply{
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
	answer := func(refusal string) (*connect.Response[wire.HelloReply], error) {
		reply.Refusal = refusal
		return connect.NewResponse(reply), nil
	}
	if by := j.Rotating(); by != "" && !reply.GetListed() { // a newcomer may have the cookie that is being replaced
		reply.Passing = true
		return answer("the cluster's cookie is being rotated by " + by + "; start this node again in a moment, with the new one")
	}
	if l := req.Msg.GetLedger(); l != j.Kind {
		return answer(fmt.Sprintf("this cluster runs --ledger %[1]s, not %[2]s; "+
			"start this node with --ledger %[1]s, or %[3]s with --ledger %[2]s", j.Kind, l, j.Self.Node))
	}
	if m, _ := j.View.Find(caller.Node); m.Host() != caller || j.isUnreached(caller) {
		why, err := j.checkAddress(ctx, caller.Node, addr, req.Peer().Addr)
		if err != nil {
			return nil, connect.NewError(connect.CodeUnavailable, err)
		}
		if why != "" {
			return answer(why)
		}
	}
	if req.Msg.GetWantsPull() {
		j.pullFromCaller(ctx, caller.Node, addr)
	}
	owner, taken, err := j.nameOwner(ctx, caller, addr)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	if taken {
		reply.Taken = owner.Addr
		reply.Members = append(j.View.Others(), j.Self.Node)
		return answer("the cluster has a node called " + owner.Name + " already, at " + owner.Addr + "; give another --sname")
	}
	if _, err := netip.ParseAddrPort(addr); err == nil {
		wait.TrySend(j.search.callers, addr) // if this queue is full, the caller will call Hello again
	}
	if req.Msg.GetIsStarting() {
		j.joinState.noteStartingCaller()
	} else {
		j.joinState.noteReadyCaller(cluster.Member{Member: member.Member{Name: caller.Node, Addr: addr, Incarnation: caller.Incarnation}})
	}
	return answer("")
}

// AwaitNameOwner implements cluster.Names. A process loses its name if it does not answer for a while, and another one
// joins with this name. The new process counts only once it is ready, because a starting node may still give up the name:
// see keepsName. If both have joined on different sides of a cut, neither has replaced the other. Then h loses the name after
// tieChecks seconds. With the lower incarnation it gets twice as long, so that another member can end its rival first.
// Each member decides on its own, so on rare occasions both processes lose.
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

// isMemberReady asks a member whether it is ready. It returns false if that process does not answer.
func (j *Joiner) isMemberReady(ctx context.Context, m cluster.Member) bool {
	link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	reply, _ := j.hello(ctx, link, ownerTimeout) // returns the reply even if the member refuses this node
	return reply.GetIncarnation() == m.Incarnation && reply.GetReadyMs() > 0
}

// callerOf returns the node that has made the call with the context ctx.
func callerOf(ctx context.Context) lot.Host {
	id := peer.Caller(ctx)
	return lot.Host{Node: id.Name, Incarnation: id.Incarnation}
}

// readyMillis returns for how many milliseconds this node has been ready, or 0 if it is not ready.
func (j *Joiner) readyMillis() uint64 {
	if !j.Life.IsReady() {
		return 0
	}
	return uint64(time.Since(j.Life.Since(lifecycle.Ready)).Milliseconds()) + 1
}

// nameOwner returns the member with the name of a newcomer. taken reports whether that member is another live
// node. If the member does not answer, the newcomer gets the name and replaces the member in the view. If
// this node cannot find out in time whether the member is alive, nameOwner returns an error.
func (j *Joiner) nameOwner(ctx context.Context, newcomer lot.Host, addr string) (owner cluster.Member, taken bool, err error) {
	m, ok := j.View.Find(newcomer.Node)
	switch {
	case !ok, m.Host() == newcomer, m.Addr == addr && !m.Self: // a member at the newcomer's address is its former process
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
	ownerTimeout = time.Second      // how long the owner of a name may be silent before it loses the name
	minSilence   = ownerTimeout / 5 // a shorter silence does not prove that a node is dead
	tieChecks    = 10               // see AwaitNameOwner
)

// isResponding reports whether the process of a member answers. It waits for ownerTimeout, but for at most three
// quarters of the time until the deadline of ctx. It returns an error if this time is too short to be sure.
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
		_, err := link.Digest(asking, connect.NewRequest(&wire.DigestRequest{}))
		if err == nil || ctx.Err() == nil {
			return err == nil && link.Peer().Incarnation == m.Incarnation, nil
		}
	}
	return false, fmt.Errorf("the cluster does not know yet whether %s at %s still runs; try again in a moment", m.Name, m.Addr)
}
