package consensus

import (
	"context"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/raft"
	"parking/node/core/replica"
	"parking/node/core/wait"
)

// With the ledger "crdt", a node asks other nodes for the changes that it lacks. Here all changes come from the log, so the
// methods with the same names wait for the log.

// PullChanges does the same as PullFrom, and always returns false for behind.
func (l *Ledger) PullChanges(ctx context.Context, node string) (behind bool, err error) {
	return false, l.PullFrom(ctx, node)
}

// If a leader is silent for longer than maxSilence, HandOver concludes that the leader has removed this node. Usually,
// the pauses between the messages of a leader are shorter. On a slow link, these pauses are up to a quarter of a round
// trip longer.
const maxSilence = 250 * time.Millisecond

// groupTimeout is how long PullFrom waits until the group exists, and how long Merge waits for changes.
const groupTimeout = 3 * time.Second

// PullFrom waits until this replica has every change that the group has confirmed. If there is no group yet, because
// the nodes have just started, PullFrom first waits until they have founded it.
func (l *Ledger) PullFrom(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	for !l.loop.Status().IsFounded {
		if !wait.For(ctx, 5*time.Millisecond) {
			return lot.Refuse(lot.Unreachable, "%s and %s have no common group yet", l.Self.Node, node)
		}
	}
	return l.CatchUp(ctx)
}

// Merge does not merge the changes that a gate has sent with its answer. It waits until the log has brought them to
// this replica.
func (l *Ledger) Merge(ms []crdt.Mutation, _ replica.Delivery) error {
	ctx, cancel := context.WithTimeout(context.Background(), groupTimeout)
	defer cancel()
	hasAll := func(d *crdt.Document) bool {
		return !slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return !d.Has(m.Dot) })
	}
	if !l.Replica.WaitUntil(ctx, hasAll) {
		return lot.Refuse(lot.Unknown,
			"unknown: the gate has sent an answer, but %s has not received the change yet; read shows whether it was done", l.Self.Node)
	}
	return nil
}

// handOverTimeout returns how long HandOver may take. If this node leads the group, the group first elects another
// leader, which then removes this node. Both together need up to six trips.
func handOverTimeout(rttWithFsync time.Duration) time.Duration {
	return time.Second + min(6*rttWithFsync, 3*time.Second)
}

// HandOver asks the leader to remove this node from the voters, because the node is leaving. It reports whether the
// leader has done so in time. It does not wait if all other nodes leave, too. A node with a disk remains a voter, so
// it only waits until another node leads the group.
func (l *Ledger) HandOver(ctx context.Context) bool {
	l.loop.Add(raft.Input{IsLeaving: true})
	_, roundTrip := l.transport.slowestLink()
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout(l.transport.rttWithFsync()))
	defer cancel()
	for {
		s := l.loop.Status()
		if !slices.Contains(s.Voters, s.Self.ID) {
			return true
		}
		isLeader := s.Leader == s.Self.ID
		isFollower := s.Leader != 0 && !isLeader
		if isFollower && s.Silence() > maxSilence+roundTrip/4 {
			return true // a leader sends nothing to a member that it has removed, so its silence shows the removal, too
		}
		if l.transport.areOthersLeaving() {
			return true
		}
		if l.Journal != nil {
			if !isLeader || l.Journal.Err() != nil {
				return true
			}
		}
		if !wait.For(ctx, 5*time.Millisecond) {
			return false
		}
	}
}
