package join

import (
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/member"
)

// survivorTimeout is how long Survivors waits for a member. It is short because a user is waiting to quit.
const survivorTimeout = 300 * time.Millisecond

// Survivors returns the other processes that may still be running with the lot. An injected cut hides a death or a
// restart from the view, so Survivors also asks each process directly. One that stays silent counts as running.
func Survivors(j *Joiner) []lot.Host {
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
			reply, err := wireconnect.NewCensusClient(link.HTTP, link.URL).Count(ctx, connect.NewRequest(&wire.CountRequest{}))
			isGone := peer.IsGone(err) || err == nil && (reply.Msg.GetLacksLot() || link.Peer().Incarnation != m.Incarnation)
			if !isGone {
				hosts[i] = m.Host()
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(hosts, func(h lot.Host) bool { return h == lot.Host{} })
}
