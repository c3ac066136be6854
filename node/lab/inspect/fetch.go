package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replica"
	"parking/node/core/replicate"
)

const (
	// fetchTimeout limits the time for the whole comparison with another replica.
	fetchTimeout = 10 * time.Second
	// maxFetched is the largest number of mutations that fetchReplica accepts: twice as many as the log of a replica keeps.
	maxFetched = 2 * crdt.DefaultLog
)

// fetchReplica fetches what the replica of another node has, and changes neither replica. The collector missing
// receives the changes that only the other node has.
func fetchReplica(
	ctx context.Context, ours *replica.Store, client wireconnect.PeerClient, name string, missing *collector,
) (theirs peerReplica, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, fetchTimeout, fmt.Errorf("%s takes too long to answer", name))
	defer cancel()
	reply, err := client.Digest(ctx, connect.NewRequest(&wire.DigestRequest{}))
	if err != nil {
		return theirs, err
	}
	if len(reply.Msg.GetDigest()) != len(theirs.digest) {
		return theirs, crdt.ErrMalformed
	}
	theirs.digest = crdt.Digest(reply.Msg.GetDigest())
	theirs.isSame = theirs.digest == ours.Digest()
	if theirs.isSame {
		return theirs, nil
	}
	// First fetch only the peer's version vector, with which each answer begins. The version in this request is empty,
	// so the peer would usually have to send a whole state next. It sends none, because the field News excludes states.
	enough := errors.New("enough")
	readVersion := func(c *wire.PullChunk) (err error) {
		if c.GetVersion() == nil {
			return enough
		}
		theirs.version, err = crdt.DecodeVersion(c.GetVersion())
		return err
	}
	probe := &wire.PullRequest{Schema: wire.Schema, Version: &wire.Version{}, News: true}
	err = replicate.Stream(ctx, client, name, probe, readVersion)
	if err != nil && !errors.Is(err, enough) {
		return theirs, err
	}
	// The version in the request covers only mutations that both replicas have. If it covered mutations that the peer
	// lacks, the peer would pull them from this node.
	both := ours.Version().Meet(theirs.version)
	var state crdt.Stager
	received := 0
	req := &wire.PullRequest{Schema: wire.Schema, Version: crdt.EncodeVersion(both)}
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
