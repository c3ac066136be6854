package join

import (
	"context"
	"errors"
	"slices"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

// neighbourTimeout is how long Start keeps redialling a node of this host.
const neighbourTimeout = 300 * time.Millisecond

// An unreachedNeighbour is a node of this host that Start could not join, although it did not refuse.
type unreachedNeighbour struct {
	cluster.Neighbour
	err error
}

func (n unreachedNeighbour) host() lot.Host {
	return lot.Host{Node: n.Name, Incarnation: n.Incarnation}
}

// joinNeighbours joins the nodes of this host that this node does not list as members yet.
func (j *Joiner) joinNeighbours(ctx context.Context, neighbours []cluster.Neighbour) (unreached []unreachedNeighbour, _ error) {
	for _, n := range neighbours {
		err := j.joinNeighbour(ctx, n)
		switch {
		case errors.Is(err, errStranger), // a node of another cluster may use the port now
			errors.Is(err, errAddress) && len(j.View.Others()) > 0: // this node has other members, so it need not end
			j.reportRefusal(n.Addr, err)
		case errors.Is(err, errRefused):
			return nil, err
		case peer.IsGone(err) && n.PID == 0: // the directory does not vouch for a process
		case err != nil && !errors.Is(err, errPartitioned):
			unreached = append(unreached, unreachedNeighbour{n, err})
		}
	}
	return unreached, nil
}

func (j *Joiner) joinNeighbour(ctx context.Context, n cluster.Neighbour) error {
	deadline := time.Now().Add(neighbourTimeout)
	for ctx.Err() == nil {
		m, _ := j.View.Find(n.Name)
		inSerf, _ := j.View.InSerf(n.Name)
		isKnown := m.Status == member.Alive || inSerf.Incarnation == n.Incarnation
		isMember := isKnown && m.Addr == n.Addr
		if isMember || j.Faults.IsCut(n.Name) {
			break
		}
		hs, err := j.greet(ctx, n.Addr)
		if err == nil {
			err = j.joinNode(ctx, hs)
			hs.Close()
		}
		if err == nil || errors.Is(err, errRefused) || !time.Now().Before(deadline) {
			return err
		}
		wait.For(ctx, 100*time.Millisecond)
	}
	return nil
}

// reportNeighbours tells the user about the neighbours that are still running, unless this node has got the lot from
// another member. It lists those that may have the lot as silent members, so that the census waits for them.
func (j *Joiner) reportNeighbours(ctx context.Context, unreached []unreachedNeighbour) {
	var awaited []unreachedNeighbour
	for _, n := range unreached {
		if j.lotState.isPulled() || !j.isRunning(n.Neighbour) {
			continue
		}
		j.Bus.Notice("%s is running on this host at %s, but %s cannot reach it (%v); "+
			"check whether it is stopped or a firewall blocks it; trying again", n.Name, n.Addr, j.Self.Node, peer.Cause(n.err))
		if n.Ledger == "" || n.Ledger == j.Kind {
			j.lotState.markStale() // a running node's lot is newer than the one on this node's disk
			awaited = append(awaited, n)
			j.View.Remember(n.host(), n.Addr)
			j.View.AwaitRefresh(ctx)
		}
	}
	j.unreached.Store(awaited)
}

// IsDialling reports whether a starting node may still come across a silent neighbour.
func IsDialling(j *Joiner) bool { return j.unreached.Load() == nil }

// checkNeighbours keeps each unreached neighbour among the silent members until it answers or exits. Its port cannot
// show that it has exited, because a firewall may drop or reject connections either way.
func (j *Joiner) checkNeighbours(ctx context.Context) {
	var awaited []unreachedNeighbour
	for _, n := range j.unreachedNeighbours() {
		switch m, _ := j.View.Find(n.Name); {
		case m.Host() != n.host() || m.Status != member.Failed: // Serf lists it now, or its successor
		case !j.isRunning(n.Neighbour) || j.isRefusedBy(ctx, m):
			cluster.Forget(j.View, n.host())
		default:
			awaited = append(awaited, n)
			j.View.Remember(n.host(), n.Addr)
		}
	}
	j.unreached.Store(awaited)
}

// isRefusedBy finds out whether a neighbour has another ledger, which nodes before 0.5.0 don't publish.
func (j *Joiner) isRefusedBy(ctx context.Context, m cluster.Member) bool {
	_, err := j.redial(ctx, m, replyTimeout)
	return isFinalRefusal(err)
}

func (j *Joiner) unreachedNeighbours() []unreachedNeighbour {
	unreached, _ := j.unreached.Load().([]unreachedNeighbour)
	return unreached
}

// isUnreached reports whether checkNeighbours decides when the process h is gone.
func (j *Joiner) isUnreached(h lot.Host) bool {
	return slices.ContainsFunc(j.unreachedNeighbours(), func(n unreachedNeighbour) bool { return n.host() == h && n.PID != 0 })
}

// isRunning reports whether a neighbour's process may still exist. A stopped one cannot restore files that were deleted.
func (j *Joiner) isRunning(n cluster.Neighbour) bool {
	listed, err := j.Directory.Neighbours()
	if err != nil || slices.Contains(listed, n) {
		return true
	}
	if processes, ok := j.Directory.(interface{ IsStopped(pid int) (bool, bool) }); ok {
		isStopped, _ := processes.IsStopped(n.PID)
		return isStopped
	}
	return false
}
