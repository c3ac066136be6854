package join

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/member"
)

// How long a leaving node waits for a member. These are short because a user is waiting to quit.
const (
	survivorTimeout = 300 * time.Millisecond // for Survivors, where a timeout counts as still running
	// Timing out on these causes a warning, so they allow for a TLS handshake on a slow link or a busy host.
	failedMemberTimeout = time.Second
	liveMemberTimeout   = 2 * time.Second
)

// catchUpInterval is how often a leaving node checks whether a Raft follower has caught up.
const catchUpInterval = 20 * time.Millisecond

// Survivors returns the other processes that may still be running with the lot. It asks each one directly, because an
// injected partition can hide a crash or restart from the view. A process that doesn't reply counts as a survivor. One
// that is leaving doesn't, or nodes that leave together would each rely on the other's copy.
func Survivors(j *Joiner) []lot.Host {
	ctx, cancel := context.WithTimeout(context.Background(), survivorTimeout)
	defer cancel()
	return j.askMembers(func(link *peer.Link, m cluster.Member) bool {
		reply, err := askCensus(ctx, link)
		isOtherProcess := link.Peer().Name != "" && !leadsTo(link, m.Host())
		if isOtherProcess || peer.IsGone(err) || errors.Is(err, credential.ErrCookie) {
			return false
		}
		return !reply.GetLacksLot() && !reply.GetLeaving()
	})
}

// FindCopies determines who would still have the lot if this node exited now. Unlike [Survivors], it counts only
// members that reply, since the view lists even a suspended laptop as alive for several seconds.
//
// It returns with hasSuccessor set as soon as it finds a live member that can take over. Otherwise cutOff lists the
// members that are marked as failed but reply that they have a lot, as happens across an injected partition.
func FindCopies(j *Joiner) (cutOff []lot.Host, hasSuccessor bool) {
	search, stop := context.WithCancel(context.Background())
	defer stop()
	var found atomic.Bool
	cutOff = j.askMembers(func(link *peer.Link, m cluster.Member) bool {
		timeout := failedMemberTimeout
		if m.Status == member.Alive {
			timeout = liveMemberTimeout
		}
		ctx, cancel := context.WithTimeout(search, timeout)
		defer cancel()
		reply, err := askCensus(ctx, link)
		// A node that is still starting, or is too old to know the call, answers with an error.
		hasAnswered := err == nil || connect.IsWireError(err) || connect.CodeOf(err) == connect.CodeUnimplemented
		if !hasAnswered || !leadsTo(link, m.Host()) || reply.GetLeaving() {
			return false
		}
		if m.Status != member.Alive {
			return !reply.GetLacksLot()
		}
		if j.canTakeOver(ctx, link, m.Name) {
			found.Store(true)
			stop()
		}
		return false
	})
	return cutOff, found.Load()
}

// canTakeOver reports whether a live member would end up with the lot after this node leaves. Any CRDT replica can
// merge it. A Raft node must catch up before ctx is done, because it receives nothing across a cut or without a quorum.
//
// Even a majority of lagging followers doesn't count. They may be unable to reach each other, and one that has an entry
// only in its log would then quit without a warning.
func (j *Joiner) canTakeOver(ctx context.Context, link *peer.Link, name string) bool {
	if !j.hasSharedLog() {
		return true
	}
	ours := j.Replica.Version() // read once, or steady writes could keep us ahead
	for {
		theirs, err := replicate.VersionOf(ctx, link, name, j.Replica)
		if err != nil {
			return false
		}
		if theirs.Covers(ours) {
			return true
		}
		if !wait.For(ctx, catchUpInterval) {
			return false
		}
	}
}

func askCensus(ctx context.Context, link *peer.Link) (*wire.CountReply, error) {
	reply, err := wireconnect.NewCensusClient(link.HTTP, link.URL).Count(ctx, connect.NewRequest(&wire.CountRequest{}))
	if err != nil {
		return nil, err
	}
	return reply.Msg, nil
}

// IsCopied reports whether any of survivors has every change in this node's replica. It fetches their version vectors
// directly, bypassing injected faults.
func IsCopied(j *Joiner, survivors []lot.Host) bool {
	ctx, cancel := context.WithTimeout(context.Background(), failedMemberTimeout)
	defer cancel()
	ours := j.Replica.Version()
	holders := j.askMembers(func(link *peer.Link, m cluster.Member) bool {
		if !slices.Contains(survivors, m.Host()) {
			return false
		}
		theirs, err := replicate.VersionOf(ctx, link, m.Name, j.Replica)
		return err == nil && theirs.Covers(ours)
	})
	return len(holders) > 0
}

// askMembers calls ask concurrently for every other live or silent member, and returns those for which it returned
// true. The links bypass injected faults.
func (j *Joiner) askMembers(ask func(*peer.Link, cluster.Member) bool) []lot.Host {
	members := j.View.All()
	silent := j.View.Silent()
	hosts := make([]lot.Host, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		mayBeRunning := m.Status == member.Alive || slices.Contains(silent, m.Name)
		if m.Self || !mayBeRunning {
			continue
		}
		calls.Go(func() {
			link := peer.NewLink(directDialer{j.Network}, j.Credentials, m.Name, m.Addr)
			defer link.Close()
			if ask(link, m) {
				hosts[i] = m.Host()
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(hosts, func(h lot.Host) bool { return h == lot.Host{} })
}
