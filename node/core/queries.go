package core

import (
	"cmp"
	"context"
	"slices"

	"parking/gates"
	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
)

// Changed returns a channel that closes after the next change to the lot, the gates or the members. Select on Done,
// too, because nothing changes after the node has ended.
func (n *Node) Changed() <-chan struct{} { return n.Bus.Changed.Next() }

// Events returns the bus on which this node announces everything that happens. Functions that are attached to the
// bus after the start of Run may miss events.
func (n *Node) Events() *event.Bus { return n.Bus }

// Gates returns the number of gates of the lot.
func (n *Node) Gates() int { return cmp.Or(n.Replica.Gates(), n.cfg.Gates.Value) }

// Spaces returns the number of taken and of free spaces in this replica's lot.
func (n *Node) Spaces() lot.Spaces { return n.withDefaultTotal(n.Replica.Spaces()) }

// withDefaultTotal adds the number of spaces from this node's configuration if the lot has none yet.
func (n *Node) withDefaultTotal(s lot.Spaces) lot.Spaces {
	s.Total = cmp.Or(s.Total, n.cfg.Spaces.Value)
	return s
}

// Read returns this replica's lot.
func (n *Node) Read() replica.Reading {
	r := n.Replica.Read()
	r.Ledger = n.Ledger.Kind()
	r.Spaces = n.withDefaultTotal(r.Spaces)
	return r
}

// Vehicle returns the vehicle with a plate, and reports whether it is in this replica's lot.
func (n *Node) Vehicle(p lot.Plate) (lot.Vehicle, bool) { return n.Replica.Vehicle(p) }

// GateStates returns the states of all gates, sorted by gate, or nil before the node is ready.
func (n *Node) GateStates() []gates.State {
	if !n.Life.IsReady() {
		return nil
	}
	return n.Controller.States()
}

// Crash makes a gate panic on the node that runs it. The supervisor of that gate restarts it.
func (n *Node) Crash(ctx context.Context, g lot.GateID) error { return n.Controller.Crash(ctx, g) }

// Move moves a gate to the node with the given name.
func (n *Node) Move(ctx context.Context, g lot.GateID, to string) error {
	return n.Controller.Move(ctx, g, to)
}

// Rebalance moves as few gates as possible until no node runs two gates more than another node. It returns the number
// of moves.
func (n *Node) Rebalance(ctx context.Context) (moved int, err error) {
	return n.Controller.Rebalance(ctx)
}

// Members returns all members in this node's view, sorted by name. It returns nil before the node is ready. Nodes that
// have failed or left stay in the view for a while.
func (n *Node) Members() []cluster.Member {
	if !n.Life.IsReady() {
		return nil
	}
	return slices.Clone(n.View.All())
}

// Ready returns a channel that closes once the node has joined the nodes that it found and has their state, or has
// found no other node. If the node cannot start, only Done closes.
func (n *Node) Ready() <-chan struct{} { return n.Life.Ready() }

// Done returns a channel that closes when Run has returned.
func (n *Node) Done() <-chan struct{} { return n.Life.Done() }

// Name returns the node's name.
func (n *Node) Name() string { return n.Self.Node }

// Cluster returns the cluster's name.
func (n *Node) Cluster() string { return n.cfg.Cluster }

// Addr returns the HOST:PORT by which other nodes can join this one, or "" before the node is ready.
func (n *Node) Addr() string {
	if !n.Life.IsReady() {
		return ""
	}
	return n.Mux.Addr().String()
}
