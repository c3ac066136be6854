package consensus

import (
	"context"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/consensus/raft"
	"parking/node/core/replica"
	"parking/node/wait"
)

// The CRDT ledger fetches missing changes from peers. Under Raft every change comes from the log, so the corresponding
// methods in this file wait for the log instead.

// PullChanges is equivalent to [Ledger.PullFrom]. It never reports that the replica is behind.
func (l *Ledger) PullChanges(ctx context.Context, node string) (behind bool, err error) {
	return false, l.PullFrom(ctx, node)
}

// maxSilence is how long awaitRelease must hear nothing from the leader to conclude that this node has been removed. It
// exceeds the usual gap between the leader's messages. awaitRelease adds a quarter of a round trip, by which a slow link
// can widen that gap.
const maxSilence = 250 * time.Millisecond

// groupTimeout bounds the wait for the group to bootstrap in PullFrom, and for the log to catch up in Merge.
const groupTimeout = 3 * time.Second

// PullFrom waits for the group to bootstrap, if the nodes have only just started, and then calls [Ledger.CatchUp]. The
// node's name is used only in the error message.
func (l *Ledger) PullFrom(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	for !l.loop.Status().IsBootstrapped {
		if !wait.For(ctx, 5*time.Millisecond) {
			return lot.Refuse(lot.Unreachable, "%s and %s have no common group yet", l.Self.Node, node)
		}
	}
	return l.CatchUp(ctx)
}

// Merge waits until the log has delivered ms, the mutations in a remote gate's reply. It doesn't merge them itself,
// since only the log may change the replica.
func (l *Ledger) Merge(ms []crdt.Mutation, _ replica.Delivery) error {
	ctx, cancel := context.WithTimeout(context.Background(), groupTimeout)
	defer cancel()
	hasAll := func(d *crdt.Document) bool {
		return !slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return !d.Has(m.Dot) })
	}
	if !l.Replica.WaitUntil(ctx, hasAll) {
		return lot.Refuse(lot.Unknown,
			`unknown: the gate has sent an answer, but %s has not received the change yet; "read" shows whether it was done`, l.Self.Node)
	}
	return nil
}

// handOverTimeout allows for the worst case, in which this node is the leader. Electing a successor and having it
// remove this node take up to six round trips.
func handOverTimeout(rttWithFsync time.Duration) time.Duration {
	return time.Second + min(6*rttWithFsync, 3*time.Second)
}

// HandOver implements core.Ledger. hasSuccessor reports whether the group carries on with the lot, and has released this
// node in time. isSafe is always true, since a majority has every committed change.
func (l *Ledger) HandOver(ctx context.Context) (isSafe, hasSuccessor bool) {
	// A learner needs no release, and a dead leader is as silent as one that has granted it. Only a read shows that there is
	// still a majority. A node with a disk needn't know, since it keeps its copy.
	hasMajority := l.HasQuorum()
	if hasMajority && l.Journal == nil {
		hasMajority = l.CatchUp(ctx) == nil
	}
	isReleased := l.awaitRelease(ctx)
	return true, hasMajority && isReleased
}

// awaitRelease asks the leader to remove this node from the voters before it exits, and reports whether that happened in
// time. A node with a disk keeps its vote, so it waits only until it is not the leader. If all the other nodes are
// leaving too, there is nobody to hand over to, and it returns false at once.
func (l *Ledger) awaitRelease(ctx context.Context) bool {
	l.loop.Add(raft.Input{IsLeaving: true})
	_, roundTrip := l.transport.slowestLink()
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout(l.transport.rttWithFsync()))
	defer cancel()
	for !l.transport.areOthersLeaving() {
		s := l.loop.Status()
		if !slices.Contains(s.Voters, s.Self.ID) {
			return true
		}
		isLeader := s.Leader == s.Self.ID
		isFollower := s.Leader != 0 && !isLeader
		if isFollower && s.Silence() > maxSilence+roundTrip/4 {
			return true // a leader stops sending to a member that it has removed
		}
		if l.Journal != nil && !isLeader {
			return true
		}
		if l.Journal != nil && l.Journal.Err() != nil {
			return true
		}
		if !wait.For(ctx, 5*time.Millisecond) {
			l.Log.Warn("left before the Raft group had released this node")
			break
		}
	}
	return false
}
