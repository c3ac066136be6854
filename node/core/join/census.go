package join

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/member"
)

// A node that finds nobody takes its empty replica for the lot. It must not do so while it knows of a silent member,
// as after a restart behind a cut: a rolling restart would go on, and end the last node that has the lot. Such a node
// takes a census, until it has the lot or no member can have it. These calls carry no changes, and ignore injected faults.

// The interval between two censuses doubles up to maxCensusInterval, because each call costs a TLS handshake.
const maxCensusInterval = 5 * time.Second

// lacksLot reports whether another member may have the lot, and this node has not got it.
func (j *Joiner) lacksLot() bool {
	if j.hasSharedLog() {
		return j.Replica.Gates() == 0 && len(j.View.Silent()) > 0
	}
	if j.lotState.isHeld() || j.lotState.isGone() {
		return false
	}
	// If this node has started alone, and its members have not started through it, its former cluster has found it.
	wasRediscovered := j.IsJoining() && j.joinState.startedAlone()
	return wasRediscovered || j.lotState.isAwaited() || len(j.View.Silent()) > 0
}

// IsCutOff reports whether a node's copy is no substitute for the lot, which other nodes may have. A node that has a disk,
// or whose --join is silent, may be the last of its cluster, so its copy counts unless it started empty and still is.
// A ledger with a shared log refuses reads instead.
func IsCutOff(j *Joiner) bool {
	isStranded := j.isStranded()
	isWaiting := len(j.unreachedNeighbours()) > 0 // a node before 0.5.0 doesn't wait, and offers an empty lot meanwhile
	isEmpty := j.Replica.Spaces().Taken == 0
	switch {
	case j.hasSharedLog():
		return false
	case j.lacksLot():
		return true
	case !isEmpty:
		return false
	case isWaiting:
		return true
	}
	return isStranded && !j.hasRecordedExit()
}

// isStranded reports whether this node has never joined a ready node, but knows of nodes that it can't reach.
func (j *Joiner) isStranded() bool {
	if j.joinState.hasJoined() {
		return false
	}
	return j.Life.State().Phase() == lifecycle.Isolated || len(j.View.Silent()) > 0
}

// hasRecordedExit distinguishes a lot that this process has emptied from one that it never had.
func (j *Joiner) hasRecordedExit() (found bool) {
	j.Replica.View(func(d *crdt.Document) {
		found = slices.ContainsFunc(d.After(d.Self(), 0), func(m crdt.Mutation) bool { return m.Kind == crdt.Exit })
	})
	return found
}

// offersLot reports whether a node that has pulled this one's state has the lot.
func (j *Joiner) offersLot() bool {
	if j.lotState.isHeld() {
		return true
	}
	return j.Life.IsReady() && !j.lacksLot()
}

// notePull records that this node has pulled the state of the node that has sent the reply.
func (j *Joiner) notePull(reply *wire.HelloReply) {
	switch isReady := reply.GetReadyMs() > 0; {
	case reply.GetLacksLot() && isReady:
		j.lotState.markAwaited()
	case reply.GetLacksLot():
	case isReady:
		j.lotState.markPulled()
	case len(j.unreachedNeighbours()) == 0: // otherwise that node is about to withdraw its offer: see reportNeighbours
		j.lotState.markHeld()
	}
}

// reportLot makes the node unready while it lacks the lot, which the named members may have. A ledger with a shared log
// reports that itself.
func (j *Joiner) reportLot(holders []string) {
	if j.hasSharedLog() || !j.lacksLot() {
		j.Life.Solve(lifecycle.Empty)
		return
	}
	j.lotState.markAwaited()
	who := cmp.Or(strings.Join(holders, " or "), "another node")
	j.Life.Enter(lifecycle.Empty, "cut off from the lot, which "+who+" may have")
}

// AdviseOnSilence says what the user can do about a silent member that may have the lot. A restarted node forgets that
// member, unless a fault names it or it is a neighbour.
func AdviseOnSilence(j *Joiner) string {
	if faults, ok := j.Faults.(interface{ HasFaults() bool }); ok && faults.HasFaults() {
		return "type heal, or check the network"
	}
	if unreached := j.unreachedNeighbours(); len(unreached) > 0 {
		// A stopped process doesn't handle SIGTERM until it continues.
		return fmt.Sprintf(`run "kill -CONT %d" to resume the process or "kill -9 %[1]d" to kill it, or check the firewall`,
			unreached[0].PID)
	}
	return "check the network, or give up that lot by restarting all nodes that are waiting for it, each with its --sname"
}

// findLot takes a census whenever this node lacks the lot, until ctx ends.
func (j *Joiner) findLot(ctx context.Context) {
	for interval := minPullBackoff; ctx.Err() == nil; {
		changed := j.View.Changed()
		var again <-chan time.Time
		j.checkNeighbours(ctx)
		if len(j.unreachedNeighbours()) > 0 {
			again = time.After(interval)
		}
		j.reportLot(j.View.Silent())
		if j.lacksLot() {
			holders := j.takeCensus(ctx)
			j.lotState.noteCensus(holders)
			j.reportLot(holders)
			again = time.After(interval)
		}
		select {
		case <-ctx.Done():
		case <-changed:
			interval = minPullBackoff
		case <-again:
			interval = min(2*interval, maxCensusInterval)
		}
	}
}

// takeCensus asks all members at once, and returns those that may have the lot.
func (j *Joiner) takeCensus(ctx context.Context) (holders []string) {
	members := j.View.All()
	holders = make([]string, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() {
			if m.Self || m.Status == member.Left {
				return
			}
			if j.askForLot(ctx, m) {
				holders[i] = m.Name
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(holders, func(name string) bool { return name == "" })
}

// askForLot reports whether a member may have the lot, and pulls it if the link allows that.
func (j *Joiner) askForLot(ctx context.Context, m cluster.Member) (mayHave bool) {
	if j.strangers.IsPaused(m.Addr) {
		return true
	}
	link := peer.NewLink(directDialer{j.Network}, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	asking, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	reply, err := askCensus(asking, link)
	j.strangers.Record(m.Addr, err)
	switch {
	case peer.IsGone(err) && !j.isUnreached(m.Host()):
		j.View.MarkFailed(m.Host(), "connection refused")
		return false
	case err == nil && reply.GetLacksLot():
		return false
	case err == nil || connect.CodeOf(err) == connect.CodeUnimplemented: // a node of an old version cannot tell
		if err := j.Ledger.PullFrom(ctx, m.Name); err == nil {
			j.lotState.markHeld()
		}
	}
	return true
}

// Count answers a census. If the lot is gone, the first node to notice that must not make the others wait for its empty one.
func (s Server) Count(context.Context, *connect.Request[wire.CountRequest]) (*connect.Response[wire.CountReply], error) {
	j := s.Joiner
	joinsNeighbours := j.Directory != nil && !j.Apart
	if joinsNeighbours && IsDialling(j) && j.lotState.isHeld() { // a silent neighbour would outrank the disk
		return nil, connect.NewError(connect.CodeUnavailable, errors.New("this node is still starting"))
	}
	isEmpty := j.lotState.isGone() && j.Replica.Spaces().Taken == 0
	return connect.NewResponse(&wire.CountReply{
		LacksLot: isEmpty || !j.offersLot(),
		Leaving:  j.Life.State().Phase() >= lifecycle.Leaving,
	}), nil
}
