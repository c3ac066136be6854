package node

import (
	"context"

	"parking/lot"
)

// Enter admits a vehicle through a gate, which may be running on any node, and returns once the local replica has the
// entry. An error means that nothing has changed, unless its code is [lot.Unknown]. The gate refuses if its own node
// sees a full lot.
//
// Before Ready, Enter waits, and fails if ctx ends or the node stops first. After Done, it returns an error. On a ready
// node, cancelling ctx doesn't reliably prevent the entry, and the error has a code instead of wrapping ctx.Err. That code
// is [lot.Unknown] if the gate may still admit the vehicle.
func (n *Node) Enter(ctx context.Context, g lot.GateID, p lot.Plate) error {
	answered := n.feed.AwaitAnswer(p)
	defer answered()
	return n.core.Enter(ctx, g, p)
}

// Exit is like [Node.Enter], but lets a vehicle out.
func (n *Node) Exit(ctx context.Context, g lot.GateID, p lot.Plate) error {
	answered := n.feed.AwaitAnswer(p)
	defer answered()
	return n.core.Exit(ctx, g, p)
}

// TrackEntry records that a vehicle has already entered, without involving the gate. The CRDT ledger accepts the entry
// even if the lot is full, in which case the result shows how far it is over capacity. Raft refuses it.
//
// See [Node.Track] for errors, the context, and calls before Ready or after Done.
func (n *Node) TrackEntry(ctx context.Context, p lot.Plate, g lot.GateID) (after lot.Spaces, err error) {
	return n.core.TrackEntry(ctx, p, g)
}

// TrackExit is like [Node.TrackEntry], but records that a vehicle has left. g may be 0 if the gate is unknown.
func (n *Node) TrackExit(ctx context.Context, p lot.Plate, g lot.GateID) (after lot.Spaces, err error) {
	return n.core.TrackExit(ctx, p, g)
}

// Track records several entries and exits in order. If any of them is refused, none is recorded. An error means that
// nothing changed, unless its code is [lot.Unknown]; see [lot.CodeOf].
//
// Under Raft, success means that a majority has the change. The CRDT ledger confirms it as soon as the local replica has
// it, so a crash can still lose it; see [Config.Ack].
//
// Before Ready, Track waits, and fails if ctx ends or the node stops first. After Done, it returns an error.
//
// On a ready node, cancelling ctx doesn't prevent the write:
//
//   - The CRDT ledger records it anyway. If ctx ends before the peers that [WithAck] requires have acknowledged it, the
//     code is [lot.Unknown].
//   - Raft ignores ctx, so the call can outlast its deadline. It has a timeout of its own, 2 to 5 seconds.
//
// Under Raft, don't let a batch enter or exit the same plate twice in a row. The batch is refused, as it should be, but
// a later verdict can mistake that refusal for a violation and say "broken".
func (n *Node) Track(ctx context.Context, moves ...lot.Movement) (after lot.Spaces, err error) {
	return n.core.Track(ctx, moves...)
}

// SetSpaces sets the lot's capacity for the whole cluster. It treats ctx, Ready and Done as [Node.Track] does.
func (n *Node) SetSpaces(ctx context.Context, v int) error { return n.core.SetSpaces(ctx, v) }

// SetGates sets the number of gates for the whole cluster. It treats ctx, Ready and Done as [Node.Track] does.
func (n *Node) SetGates(ctx context.Context, v int) error { return n.core.SetGates(ctx, v) }
