package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replica"
	"parking/node/core/replicate"
)

const (
	// fetchTimeout bounds all of fetchReplica's RPCs together.
	fetchTimeout = 10 * time.Second
	// maxFetched caps the mutations accepted from a peer, at twice what a replica's log retains.
	maxFetched = 2 * crdt.DefaultLog
)

// fetchReplica pulls from a peer without modifying either replica. If the peer sends a delta, it is added to missing.
func fetchReplica(
	ctx context.Context, ours *replica.Store, client wireconnect.PeerClient, name string, missing *collector,
) (theirs peerReplica, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, fetchTimeout, fmt.Errorf("%s takes too long to answer", name))
	defer cancel()
	reply, err := client.Digest(ctx, &wire.DigestRequest{})
	if err != nil {
		return theirs, err
	}
	if len(reply.GetDigest()) != len(theirs.digest) {
		return theirs, crdt.ErrMalformed
	}
	theirs.digest = crdt.Digest(reply.GetDigest())
	theirs.isSame = theirs.digest == ours.Digest()
	if theirs.isSame {
		return theirs, nil
	}
	// Get the peer's version vector, which starts every response. Our empty version would normally trigger a full state
	// transfer, but News rules that out.
	enough := errors.New("enough")
	readVersion := func(c *wire.PullChunk) (err error) {
		if c.GetVersion() == nil {
			return enough
		}
		theirs.version, err = crdt.DecodeVersion(c.GetVersion())
		return err
	}
	probe := &wire.PullRequest{Version: &wire.Version{}, News: true}
	err = replicate.Stream(ctx, client, name, probe, readVersion)
	if err != nil && !errors.Is(err, enough) {
		return theirs, err
	}
	// Advertise only what both sides have. If the peer saw that we had more, it would pull from us and erase the difference.
	both := ours.Version().Meet(theirs.version)
	var state crdt.Stager
	received := 0
	req := &wire.PullRequest{Version: crdt.EncodeVersion(both)}
	err = replicate.Stream(ctx, client, name, req, func(c *wire.PullChunk) error {
		if c.GetVersion() != nil {
			return readVersion(c)
		}
		if c.GetState() != nil {
			return state.Add(c.GetState())
		}
		ms, err := crdt.Decode(c.GetDelta())
		if !crdt.Joinable(err) {
			return err
		}
		missing.add(ms)
		received += len(ms)
		if received > maxFetched {
			return lot.Refuse(lot.Refused, `this node lacks too many changes of %s to list them; type "await converged" first`, name)
		}
		return nil
	})
	if state.Started() {
		theirs.state = state.State()
	}
	return theirs, err
}
