package join

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/event"
)

const (
	viewTimeout   = 3 * time.Second        // how long to wait after a join until the other node is a member
	mergeInterval = 100 * time.Millisecond // between two attempts to merge clusters
	maxClaimDelay = time.Minute            // how long a missing state keeps this node from claiming gates

	// The interval between attempts to pull a missing state doubles from minPullBackoff to maxPullBackoff.
	minPullBackoff, maxPullBackoff = 100 * time.Millisecond, 2 * time.Second
)

// joinNode joins a node that has accepted this one. Before its first join, this node pulls the state of the other node.
// So the members never list a node that has no state yet. If this node has founded a cluster of its own, it also adopts
// the settings and gate claims of the other cluster before it joins.
func (j *Joiner) joinNode(ctx context.Context, hs *handshake) error {
	if !j.Life.IsReady() {
		j.joinState.markAccepted()
	}
	if !j.joinState.hasJoined() {
		j.Gates.Hold() // a gate must not move before this node sees the members that have claimed gates
		defer j.Gates.Release()
		if err := j.Ledger.PullWith(ctx, hs, hs.host.Node); err != nil {
			return fmt.Errorf("no state from the node at %s: %w", hs.Addr(), peer.Cause(err))
		}
		j.syncState.hasFullState = true
		j.notePull(hs.reply)
		j.Ledger.Open()
		j.Ledger.AdoptCluster()
		j.returnGates(hs.reply)
	}
	if err := j.View.Join(hs.addr); err != nil {
		return err
	}
	j.Life.Solve(lifecycle.Conflicted)
	profile := hs.reply.GetProfile()
	hasOtherProfile := profile != "" && profile != string(j.Profile)
	if hasOtherProfile && !j.Addr.Addr().IsLoopback() {
		j.Bus.NoticeOnce("profile", "%s has --profile %s, and %s has %s; with laptop, a node declares slow nodes failed, "+
			"so give all nodes on a network --profile lan", j.Self.Node, j.Profile, hs.host.Node, profile)
	}
	if hs.reply.GetReadyMs() > 0 {
		j.setJoined()
	}
	if _, err := j.awaitLink(ctx, hs.host.Node); err != nil {
		return err
	}
	if !j.Life.IsReady() {
		return nil // Start will pull from every member in pullAll
	}
	if err := j.Ledger.PullFrom(ctx, hs.host.Node); err != nil {
		return err
	}
	j.Bus.ClusterJoined.Emit(event.ClusterJoined{})
	return nil
}

// returnGates gives back the gates that this node took while it was alone, if the peer has been running for longer.
// Otherwise the whole cluster has probably restarted, and the previous owners are gone.
func (j *Joiner) returnGates(reply *wire.HelloReply) {
	if !j.hasSharedLog() && reply.GetReadyMs() > j.readyMillis() {
		replica.RestoreClaims(j.Replica)
	}
}

func (j *Joiner) setJoined() {
	j.joinState.markJoined()
	j.Life.Solve(lifecycle.Isolated)
}

// awaitLink waits until the node called name is a member and this node has a link to it, and returns the link.
func (j *Joiner) awaitLink(ctx context.Context, name string) (*cluster.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	link, ok := j.Links.AwaitLink(ctx, name)
	if !ok {
		return nil, fmt.Errorf("this node has joined %s, but does not list it as a member", name)
	}
	return link, nil
}

// IsJoining reports whether this node has founded a cluster and now sees other members, but has not joined a ready node
// yet. Until it has joined one, it must not claim gates, because it may not know all claims.
func (j *Joiner) IsJoining() bool {
	return j.Life.IsReady() && !j.joinState.hasJoined() && len(j.View.Others()) > 0
}

// mergeClusters runs until ctx ends. If this node has founded a cluster and then sees other members, mergeClusters
// pulls their states. If their cluster is older, this node adopts the settings and gate claims of the older cluster.
func (j *Joiner) mergeClusters(ctx context.Context) {
	for {
		changed := j.View.Changed()
		var again <-chan time.Time
		if j.IsJoining() {
			j.Gates.Hold()
			_ = j.pullAll(ctx) // ignore a refusal: only a starting node must end after one
			j.Gates.Release()
			again = time.After(mergeInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
	}
}

// pullMissing pulls the states of the members from which Start could not get them. Until it has all these states, this
// node is in the phase Syncing. For up to maxClaimDelay it also claims no gates.
func (j *Joiner) pullMissing(ctx context.Context) {
	if len(j.syncState.unsynced) == 0 {
		return
	}
	release := sync.OnceFunc(j.Gates.Release)
	defer release()
	timer := time.AfterFunc(maxClaimDelay, release)
	defer timer.Stop()
	for interval := minPullBackoff; ; interval = min(2*interval, maxPullBackoff) {
		j.syncState.unsynced = slices.DeleteFunc(j.syncState.unsynced, func(h lot.Host) bool { return j.pullStateOf(ctx, h) })
		if len(j.syncState.unsynced) == 0 {
			j.Life.Solve(lifecycle.Syncing)
			return
		}
		j.reportSyncing()
		if !wait.For(ctx, interval) {
			return
		}
	}
}

// pullStateOf pulls the state of another node. It returns true if this replica now has all changes in that state, or if
// that node has ended.
func (j *Joiner) pullStateOf(ctx context.Context, h lot.Host) bool {
	link, ok := j.Links.Link(h.Node)
	if !ok || link.Host != h {
		return true
	}
	err := j.Ledger.PullFrom(ctx, h.Node)
	if err == nil {
		return true
	}
	j.Log.Info("not caught up yet", "peer", h.Node, "err", err)
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	ours := j.Replica.Digest() // a hash of this replica; if the other replica has the same hash, no changes are missing
	reply, err := link.Digest(ctx, connect.NewRequest(&wire.DigestRequest{}))
	return err == nil && string(reply.Msg.GetDigest()) == string(ours[:])
}

func (j *Joiner) reportSyncing() {
	var names []string
	for _, h := range j.syncState.unsynced {
		names = append(names, h.Node)
	}
	j.Life.Enter(lifecycle.Syncing, "catching up from "+strings.Join(names, " "))
}
