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

// Changed returns a channel that is closed on the next change to the lot, the gates or the membership.
func (n *Node) Changed() <-chan struct{} { return n.Bus.Changed.Next() }

// Events returns the node's event bus. Attach listeners before calling [Node.Run], or they may miss events.
func (n *Node) Events() *event.Bus { return n.Bus }

// Gates returns the lot's number of gates, or the configured number if the lot has no settings yet.
func (n *Node) Gates() int { return cmp.Or(n.Replica.Gates(), n.cfg.Gates.Value) }

// Spaces returns the lot's capacity and occupancy according to the local replica.
func (n *Node) Spaces() lot.Spaces { return n.withDefaultTotal(n.Replica.Spaces()) }

// withDefaultTotal fills in the configured capacity if the lot has no settings yet.
func (n *Node) withDefaultTotal(s lot.Spaces) lot.Spaces {
	s.Total = cmp.Or(s.Total, n.cfg.Spaces.Value)
	return s
}

// Read returns a snapshot of the local replica, which may be stale.
func (n *Node) Read() replica.Reading {
	r := n.Replica.Read()
	r.Ledger = n.Ledger.Kind()
	r.Spaces = n.withDefaultTotal(r.Spaces)
	return r
}

// Vehicle looks up a plate in the local replica and reports whether the vehicle is in the lot.
func (n *Node) Vehicle(p lot.Plate) (lot.Vehicle, bool) { return n.Replica.Vehicle(p) }

// GateStates returns the states of all gates, sorted by gate, or nil before Ready.
func (n *Node) GateStates() []gates.State {
	if !n.Life.IsReady() {
		return nil
	}
	return n.Controller.States()
}

// Crash makes gate g panic, on whichever node runs it. Its supervisor then restarts it.
func (n *Node) Crash(ctx context.Context, g lot.GateID) error { return n.Controller.Crash(ctx, g) }

// Move hands gate g over to the named node.
func (n *Node) Move(ctx context.Context, g lot.GateID, to string) error {
	return n.Controller.Move(ctx, g, to)
}

// Rebalance evens out the gates with as few moves as possible, until the nodes' gate counts differ by at most one.
func (n *Node) Rebalance(ctx context.Context) (moved int, err error) {
	return n.Controller.Rebalance(ctx)
}

// Members returns the known members sorted by name, including those that have failed or left, or nil before Ready.
func (n *Node) Members() []cluster.Member {
	if !n.Life.IsReady() {
		return nil
	}
	return slices.Clone(n.View.All())
}

// Ready returns a channel that is closed once the node has joined any peers that it found and tried to fetch their state.
func (n *Node) Ready() <-chan struct{} { return n.Life.Ready() }

// Done returns a channel that is closed when Run has nothing left to do, even after a failed start.
func (n *Node) Done() <-chan struct{} { return n.done }

// Name returns the node's name, which is unique within the cluster.
func (n *Node) Name() string { return n.Self.Node }

// Cluster returns the cluster's name.
func (n *Node) Cluster() string { return n.cfg.Cluster }

// Addr returns the HOST:PORT address at which other nodes can join this one, or "" before Ready.
func (n *Node) Addr() string {
	if !n.Life.IsReady() {
		return ""
	}
	return n.Mux.Addr().String()
}
