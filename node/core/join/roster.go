package join

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/wait"
	"parking/node/member"
)

// redialWait is how long the former cluster of a restarted node needs to call it.
const redialWait = redialInterval + time.Second

// A Roster tells each [Newcomer] which names this node knows, and keeps a name for it until it has joined.
type Roster struct {
	Joiner *Joiner
	Others func() []cluster.Member // the nodes that other parts of this node know; Addr may be empty

	mu           sync.Mutex
	reservations []reservation
}

// A reservation keeps two newcomers that start at once from choosing one name. It expires after joinTimeout in case its
// newcomer never joins.
type reservation struct {
	former lot.Host // the name, and the incarnation that the view listed for it then
	by     lot.Host
	dir    string // the newcomer's IP address and runtime directory, in which a locked file decides
	at     time.Time
}

// Names answers a newcomer. Injected faults do not affect the call.
//
// Besides the members, it lists the departed nodes that this one still dials, and r.Others: the nodes in a fault or a stored
// Raft group. A node that has just started alone delays its answer, so that it doesn't give away its former cluster's names.
func (r *Roster) Names(ctx context.Context, req *connect.Request[wire.NamesRequest]) (*connect.Response[wire.NamesReply], error) {
	j := r.Joiner
	for j.mayBeRedialled() {
		if !wait.For(ctx, yieldInterval) {
			break
		}
	}
	// The reservations come first, because each ends when the view lists its node.
	reserved := r.reserve(callerOf(ctx), ipOf(req.Peer().Addr), req.Msg)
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
	return connect.NewResponse(reply), nil
}

// mayBeRedialled reports whether this node has just started alone, and so cannot know yet whether it has a cluster on
// other computers.
func (j *Joiner) mayBeRedialled() bool {
	return !j.Addr.Addr().IsLoopback() && !j.joinState.hasJoined() && time.Since(j.Life.Since(lifecycle.Joining)) < redialWait
}

// reserve replaces the reservation of a newcomer, and returns the names that it cannot have.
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
