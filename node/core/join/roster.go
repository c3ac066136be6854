package join

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/member"
	"parking/node/wait"
)

// redialWait is how long a restarted node's old cluster may take to redial it.
const redialWait = redialInterval + time.Second

// A Roster serves the Names RPC, which tells a [Newcomer] the names in use and reserves one for it until it joins.
// node.Node.registerHandlers wires it up.
type Roster struct {
	Joiner *Joiner
	Others func() []cluster.Member // nodes known from injected faults or a stored Raft group; Addr may be empty

	mu           sync.Mutex
	reservations []reservation
}

// A reservation stops two concurrent newcomers from choosing the same name. It expires after joinTimeout in case the
// newcomer never joins.
type reservation struct {
	former lot.Host // the reserved name, with the incarnation that the view had for it at the time
	by     lot.Host
	dir    string // IP and runtime directory; newcomers that share both use a lock file instead
	at     time.Time
}

// Names lists the members, the departed nodes that are still being redialled, and r.Others. It also makes the requested
// reservation, unless another newcomer holds that name. Injected faults don't affect the call.
//
// A node that has just started alone delays its reply, so that it doesn't give away names from its old cluster.
func (r *Roster) Names(ctx context.Context, req *wire.NamesRequest) (*wire.NamesReply, error) {
	j := r.Joiner
	for j.mayBeRedialled() {
		if !wait.For(ctx, yieldInterval) {
			break
		}
	}
	// Read the reservations before the view. A reservation ends when its node enters the view, so the opposite order
	// could miss the name in both.
	reserved := r.reserve(callerOf(ctx), ipOf(peer.CallerAddr(ctx)), req)
	reply := &wire.NamesReply{Reserved: reserved}
	add := func(m cluster.Member, hasExited bool) {
		reply.Processes = append(reply.Processes,
			&wire.NamesReply_Process{Node: m.Name, Incarnation: m.Incarnation, Addr: m.Addr, HasEnded: hasExited})
	}
	for _, m := range j.View.All() {
		add(m, hasExited(j.View, m))
	}
	departed, _ := j.departed.Load().([]cluster.Member)
	for _, m := range slices.Concat(departed, r.Others()) {
		if _, isListed := j.View.Find(m.Name); !isListed {
			add(m, m.Status == member.Left)
		}
	}
	if m := j.joinState.lastReadyCaller.Load(); m != nil && !j.joinState.hasJoined() {
		add(*m, false)
	}
	return reply, nil
}

// mayBeRedialled reports whether this node started alone so recently that an old cluster on other hosts may still be
// about to dial it.
func (j *Joiner) mayBeRedialled() bool {
	return !j.Addr.Addr().IsLoopback() && !j.joinState.hasJoined() && time.Since(j.Life.Since(lifecycle.Joining)) < redialWait
}

// reserve replaces a newcomer's reservation with the one in req, and returns the names that are reserved for others.
func (r *Roster) reserve(by lot.Host, from netip.Addr, req *wire.NamesRequest) (reserved []string) {
	listed := func(name string) lot.Host {
		m, _ := r.Joiner.View.Find(name)
		return lot.Host{Node: name, Incarnation: m.Incarnation}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reservations = slices.DeleteFunc(r.reservations, func(o reservation) bool {
		return o.by == by || listed(o.former.Node) != o.former || time.Since(o.at) > joinTimeout
	})
	dir := from.String() + " " + req.GetRuntimeDir()
	for _, o := range r.reservations {
		if o.dir != dir {
			reserved = append(reserved, o.former.Node)
		}
	}
	if name := req.GetReserve(); name != "" && !slices.Contains(reserved, name) {
		r.reservations = append(r.reservations, reservation{listed(name), by, dir, time.Now()})
	}
	return reserved
}
