package join

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"connectrpc.com/connect"

	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
)

// RequirePeer makes Start fail if every address in Join leads back to this node, unless it gets a vehicle from a
// neighbour. Without neighbours, a vehicle on its disk will do. Call it before Start. It isn't one of the Options because
// those are public API.
func RequirePeer(j *Joiner, hasDisk bool) {
	j.requiresPeer = true
	j.hasDisk = hasDisk
}

// FoundOnlyItself reports whether [RequirePeer] made this node fall back on a neighbour or its disk. Either may be far
// behind the node that is down. Call it only after Start has returned.
func FoundOnlyItself(j *Joiner) bool { return j.joinsItself }

func (j *Joiner) errOnlySelf() error {
	return &UnreachableError{fmt.Errorf("%w at %s: only this process is listening there; "+
		"start that node first, or pass --bind %s if this is meant to be that node", errUnreachable, j.Join[0], j.Addr)}
}

// scriptName replaces a default name that a script mustn't use; see avoidStoppedMember.
const scriptName = "script"

// avoidStoppedMember returns name, unless that would make a script without a disk stand in for the stopped member whose
// port it has taken. That member couldn't restart while the script runs, and a Raft leader would conclude that it has
// lost its disk and drop its vote.
func (q *nameQuery) avoidStoppedMember(name string, u nameUse) string {
	findsOnlyItself := len(q.Join) > 0 && q.ownAddrs == len(q.Join)
	if !q.IsDisklessScript || !findsOnlyItself {
		return name
	}
	wasMember := slices.Contains(u.local, name) || slices.Contains(u.remote, name)
	if wasMember && !slices.Contains(u.running, scriptName) {
		return scriptName
	}
	return name
}

// mayGetVehicle reports whether one of the neighbours has a vehicle. If there are no neighbours, it checks this node instead.
// It asks without joining, because an empty neighbour may be waiting for the same address. That neighbour would stop
// dialling it, adopt an old copy from this node's disk, or found a Raft group with a node that is about to exit.
func (j *Joiner) mayGetVehicle(ctx context.Context, neighbours []cluster.Neighbour) bool {
	hasVehicle := j.Replica.Spaces().Taken > 0
	if len(neighbours) == 0 {
		return hasVehicle
	}
	if j.hasSharedLog() && j.hasDisk && !hasVehicle { // it could be given the missing node's vote, and would keep it after exiting
		return false
	}
	empty := crdt.New(crdt.Replica{}, 0).VehicleDigest()
	return slices.ContainsFunc(neighbours, func(n cluster.Neighbour) bool {
		link := peer.NewLink(directDialer{j.Network}, j.Credentials, n.Name, n.Addr)
		defer link.Close()
		asking, cancel := context.WithTimeout(ctx, liveMemberTimeout)
		defer cancel()
		reply, err := link.Digest(asking, connect.NewRequest(&wire.DigestRequest{}))
		return err == nil && !bytes.Equal(reply.Msg.GetVehicles(), empty[:])
	})
}

// awaitVehicle reports whether this node has a vehicle after joining. If it has none, it first waits for the Raft log,
// which pullAll does only if a member answers Hello in time.
func (j *Joiner) awaitVehicle(ctx context.Context) bool {
	others := j.View.Others()
	hasWaited := len(j.syncState.unsynced) > 0
	if j.Replica.Spaces().Taken == 0 && j.hasSharedLog() && len(others) > 0 && !hasWaited {
		_ = j.Ledger.PullFrom(ctx, others[0]) // a failure leaves the lot empty
	}
	return j.Replica.Spaces().Taken > 0
}
