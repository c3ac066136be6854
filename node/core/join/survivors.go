package join

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/core/replicate"
	"parking/node/member"
)

// survivorTimeout is how long askMembers waits for a member. It is short because a user is waiting to quit.
const survivorTimeout = 300 * time.Millisecond

// Survivors returns the other processes that may still be running with the lot. An injected cut hides a death or a
// restart from the view, so Survivors also asks each process directly. One that stays silent counts as running.
// One that is leaving doesn't, or nodes that leave together would each rely on the other's copy.
func Survivors(j *Joiner) []lot.Host {
	return j.askMembers(func(ctx context.Context, link *peer.Link, h lot.Host) bool {
		reply, err := wireconnect.NewCensusClient(link.HTTP, link.URL).Count(ctx, connect.NewRequest(&wire.CountRequest{}))
		isOther := link.Peer().Name != "" && !leadsTo(link, h) || errors.Is(err, credential.ErrCookie)
		return !peer.IsGone(err) && !isOther && (err != nil || !reply.Msg.GetLacksLot() && !reply.Msg.GetLeaving())
	})
}

// IsCopied asks the survivors directly, and reports whether one of them has everything in this node's replica.
func IsCopied(j *Joiner, survivors []lot.Host) bool {
	ours := j.Replica.Version()
	return len(j.askMembers(func(ctx context.Context, link *peer.Link, h lot.Host) bool {
		if !slices.Contains(survivors, h) {
			return false
		}
		theirs, err := replicate.VersionOf(ctx, link, h.Node, j.Replica)
		return err == nil && theirs.Covers(ours)
	})) > 0
}

// askMembers calls ask for all live and silent members at once, and returns those for which it is true.
func (j *Joiner) askMembers(ask func(context.Context, *peer.Link, lot.Host) bool) []lot.Host {
	ctx, cancel := context.WithTimeout(context.Background(), survivorTimeout)
	defer cancel()
	members, silent := j.View.All(), j.View.Silent()
	hosts := make([]lot.Host, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		if m.Self || m.Status != member.Alive && !slices.Contains(silent, m.Name) {
			continue
		}
		calls.Go(func() {
			link := peer.NewLink(directDialer{j.Network}, j.Credentials, m.Name, m.Addr)
			defer link.Close()
			if ask(ctx, link, m.Host()) {
				hosts[i] = m.Host()
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(hosts, func(h lot.Host) bool { return h == lot.Host{} })
}
