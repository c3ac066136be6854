package core

import (
	"cmp"
	"context"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/node/core/replica"
	"parking/node/event"
)

type ackKey struct{}

// WithAck returns a context for writes that wait until the given number of other nodes has confirmed them. It
// overrides Config.Ack.
func WithAck(ctx context.Context, others int) context.Context {
	return context.WithValue(ctx, ackKey{}, others)
}

// RequiredAcks returns the number of other nodes that must confirm a write with this context.
func (n *Node) RequiredAcks(ctx context.Context) int {
	if others, set := ctx.Value(ackKey{}).(int); set {
		return others
	}
	return n.cfg.Ack
}

// TrackEntry records an entry at this replica, even if the lot is full, because the vehicle is already inside. The
// returned spaces show by how many vehicles the lot is overbooked.
func (n *Node) TrackEntry(ctx context.Context, p lot.Plate, g lot.GateID) (after lot.Spaces, err error) {
	return n.Track(ctx, lot.Movement{Plate: p, Gate: g})
}

// TrackExit records an exit at this replica.
func (n *Node) TrackExit(ctx context.Context, p lot.Plate, g lot.GateID) (after lot.Spaces, err error) {
	return n.Track(ctx, lot.Movement{Plate: p, Gate: g, Out: true})
}

// Track records movements at this replica. If one of them is not allowed, Track records none.
func (n *Node) Track(ctx context.Context, moves ...lot.Movement) (after lot.Spaces, err error) {
	var first lot.Movement
	if len(moves) > 0 {
		first = moves[0]
	}
	r := lot.Request{Movements: moves, Acks: n.RequiredAcks(ctx)}
	c, err := n.beginCommand(ctx, r, first)
	if err != nil {
		return after, err
	}
	receipt, err := n.Ledger.Record(ctx, r)
	if err != nil && len(moves) > 0 {
		refused := moves[receipt.Refused]
		c.Plate = refused.Plate
		c.Gate = refused.Gate
	}
	n.endCommand(c, receipt, err)
	return receipt.Spaces, err
}

// Enter sends a vehicle into the lot through a gate, which may run on any node. It returns once this replica has the
// new entry. After an error nothing has changed, unless the error's code is lot.Unknown.
func (n *Node) Enter(ctx context.Context, g lot.GateID, p lot.Plate) error {
	return n.sendThroughGate(ctx, lot.Movement{Plate: p, Gate: g})
}

// Exit sends a vehicle out of the lot through a gate. Apart from that it behaves like Enter.
func (n *Node) Exit(ctx context.Context, g lot.GateID, p lot.Plate) error {
	return n.sendThroughGate(ctx, lot.Movement{Plate: p, Gate: g, Out: true})
}

func (n *Node) sendThroughGate(ctx context.Context, m lot.Movement) error {
	r := lot.Request{Movements: []lot.Movement{m}, Gate: m.Gate, Acks: n.RequiredAcks(ctx)}
	c, err := n.beginCommand(ctx, r, m)
	if err != nil {
		return err
	}
	receipt, err := n.Controller.Pass(ctx, m.Gate, gates.Passage{Plate: m.Plate, Out: m.Out, For: n.Self.Node})
	c.AtGate = true
	c.GateTook = time.Since(c.Start)
	if err == nil {
		err = n.Ledger.Confirm(ctx, receipt, r.Acks)
	} else if lot.CodeOf(err) == lot.Unreachable { // if the majority is missing, report this instead
		err = cmp.Or(n.Ledger.CheckQuorum(), err)
	}
	n.endCommand(c, receipt, err)
	return err
}

// SetSpaces sets the number of spaces for all nodes.
func (n *Node) SetSpaces(ctx context.Context, v int) error {
	return n.changeSetting(ctx, lot.Setting{Name: "spaces", Value: v}, lot.CheckSpaces(v))
}

// SetGates sets the number of gates for all nodes.
func (n *Node) SetGates(ctx context.Context, v int) error {
	return n.changeSetting(ctx, lot.Setting{Name: "gates", Value: v}, lot.CheckGates(v))
}

func (n *Node) changeSetting(ctx context.Context, s lot.Setting, invalid error) error {
	if invalid != nil {
		return invalid
	}
	r := lot.Request{Settings: []lot.Setting{s}, Acks: n.RequiredAcks(ctx)}
	c, err := n.beginCommand(ctx, r, lot.Movement{})
	if err != nil {
		return err
	}
	receipt, err := n.Ledger.Record(ctx, r)
	n.Controller.Reconcile()
	n.endCommand(c, receipt, err)
	return err
}

// beginCommand checks a request of this node's user, and waits until the node is ready and the other nodes have kept
// pace. Unless it fails, the caller must pass the command to endCommand.
func (n *Node) beginCommand(ctx context.Context, r lot.Request, m lot.Movement) (event.Command, error) {
	if err := n.Ledger.Check(r); err != nil {
		return event.Command{}, err
	}
	if err := n.Life.Await(ctx); err != nil {
		return event.Command{}, err
	}
	c := event.Command{
		Name:       replica.CommandName(r, m),
		Plate:      m.Plate,
		Gate:       m.Gate,
		Acks:       r.Acks,
		Start:      time.Now(),
		StartStamp: n.Replica.Clock(),
	}
	n.Ledger.Pace(ctx)
	if n.hasLostName.Load() {
		return c, lot.Refuse(lot.Unreachable, "another node is called %s now, so this one changes nothing; start it with another --sname",
			n.Self.Node)
	}
	return c, nil
}

// endCommand announces the result of a command on the bus.
func (n *Node) endCommand(c event.Command, receipt lot.Receipt, err error) {
	c.Host = receipt.Host
	c.First, c.Last = receipt.First, receipt.Last
	c.Stamp = n.Replica.Clock()
	if err != nil {
		c.Code = lot.CodeOf(err)
	}
	n.Bus.Command.Emit(c)
}
