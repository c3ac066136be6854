// Package gaterpc carries requests to gates from node to node. A Client sends the requests of a gates.Controller,
// and a Server answers the requests of other nodes.
//
// A request contains the version vector of its sender's replica. With it, the gate can first wait for changes that only
// the sender has, so that it does not contradict what the sender's user has seen. An answer contains the changes that
// the gate made, so that the sender's replica gets them at once.
package gaterpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"connectrpc.com/connect"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
)

// pingTimeout is how long Ping waits for an answer.
const pingTimeout = 500 * time.Millisecond

// A Merger is the part of core.Ledger that brings the changes around a request to a gate into this replica.
type Merger interface {
	Pace(ctx context.Context)                                 // slows down a writer that is faster than the other nodes
	RequestPull(node string)                                  // gets missing changes from a node soon; does not block
	PullFrom(ctx context.Context, node string) error          // gets missing changes from a node
	Merge(ms []crdt.Mutation, d replica.Delivery) (err error) // adds the changes that a gate has sent with its answer
}

// A Client sends requests to the gates of other nodes. It implements gates.Peers.
type Client struct {
	Links    *cluster.Links
	Replica  *replica.Store
	Ledger   Merger
	Refusals peer.Refuser // hears of changes in an answer that this node cannot read
	Log      *slog.Logger
}

// Ping returns an error if the node with the given name does not answer.
func (c *Client) Ping(ctx context.Context, node string) error {
	link, ok := c.Links.Link(node)
	if !ok {
		return lot.Refuse(lot.Unreachable, "%s is not there; members lists the nodes", node)
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := link.Digest(ctx, connect.NewRequest(&wire.DigestRequest{})); err != nil {
		return lot.Refuse(lot.Unreachable, "%s does not answer (%v); try again in a moment", node, peer.Cause(err))
	}
	return nil
}

// Pass sends a vehicle through a gate on another node.
func (c *Client) Pass(ctx context.Context, node string, g lot.GateID, p gates.Passage) (r lot.Receipt, err error) {
	link, ok := c.Links.Link(node)
	if !ok {
		return r, gates.ErrElsewhere
	}
	reply, err := link.Pass(ctx, connect.NewRequest(&wire.PassRequest{
		Gate:    uint32(g),
		Plate:   string(p.Plate),
		Out:     p.Out,
		Version: crdt.EncodeVersion(c.Replica.Version()),
	}))
	if err != nil {
		return r, c.callError(err, "gate %d on %s was asked", g, node)
	}
	ms, err := c.merge(node, reply.Msg.GetDelta())
	if err != nil && !crdt.Joinable(err) {
		return r, err
	}
	if refusal := decodeResult(reply.Msg.GetVerdict()); refusal != nil {
		return r, refusal
	}
	r = replica.Receipt(ms)
	r.Delta = reply.Msg.GetDelta()
	switch {
	case err == nil || slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return m.Plate == p.Plate }):
		return r, nil // this node could read the change of this plate
	case errors.Is(err, crdt.ErrNewer):
		return r, lot.Refuse(lot.Unknown,
			"unknown: gate %d has done it, and has recorded it in a way that %s does not know; upgrade this node",
			g, c.Replica.Self().Node())
	}
	return r, err
}

// Crash makes a gate on another node panic.
func (c *Client) Crash(ctx context.Context, node string, g lot.GateID) error {
	return c.sendOrder(ctx, node, &wire.OrderRequest{Gate: uint32(g), Order: &wire.OrderRequest_Crash{Crash: true}})
}

// HandOver asks the node that runs a gate to hand it over to another node.
func (c *Client) HandOver(ctx context.Context, node string, g lot.GateID, to, reason string) error {
	return c.sendOrder(ctx, node, &wire.OrderRequest{Gate: uint32(g), Order: &wire.OrderRequest_MoveTo{MoveTo: to}, Reason: reason})
}

// sendOrder sends a request to crash a gate or to hand it over.
func (c *Client) sendOrder(ctx context.Context, node string, req *wire.OrderRequest) error {
	link, ok := c.Links.Link(node)
	if !ok {
		return gates.ErrElsewhere
	}
	reply, err := link.Order(ctx, connect.NewRequest(req))
	if err != nil {
		return c.callError(err, "gate %d on %s was asked", req.GetGate(), node)
	}
	if _, err := c.merge(node, reply.Msg.GetDelta()); !crdt.Joinable(err) {
		return err
	}
	return decodeResult(reply.Msg.GetVerdict())
}

// Take asks another node to run a gate that this node has stopped.
func (c *Client) Take(ctx context.Context, node string, g lot.GateID, reason string) (r lot.Receipt, err error) {
	link, ok := c.Links.Link(node)
	if !ok {
		return r, lot.Refuse(lot.Unreachable, "%s is not there to take gate %d; members lists the nodes", node, g)
	}
	ctx, cancel := context.WithTimeout(ctx, gates.CallTimeout)
	defer cancel()
	reply, err := link.Take(ctx, connect.NewRequest(&wire.TakeRequest{
		Gate:    uint32(g),
		Reason:  reason,
		Version: crdt.EncodeVersion(c.Replica.Version()),
	}))
	switch {
	case errors.Is(err, peer.ErrDial):
		return r, lot.Refuse(lot.Unreachable, "%s does not answer and did not take gate %d; try again in a moment", node, g)
	case err != nil:
		return r, c.callError(err, "gate %d was being handed to %s", g, node)
	}
	if _, err := c.merge(node, reply.Msg.GetDelta()); !crdt.Joinable(err) {
		return r, err
	}
	return lot.Receipt{Delta: reply.Msg.GetDelta()}, decodeResult(reply.Msg.GetVerdict())
}

// merge adds the changes in a node's answer to the ledger. If it returns an error for which crdt.Joinable is
// true, it has skipped unreadable changes and added the others.
func (c *Client) merge(node string, delta []byte) ([]crdt.Mutation, error) {
	ms, err := crdt.Decode(delta)
	if !crdt.Joinable(err) {
		return nil, err
	}
	if err != nil {
		c.Refusals.Refuse("answer", "a gate's node", err)
	}
	if mergeErr := c.Ledger.Merge(ms, replica.Delivery{Way: event.Answer, From: node, Bytes: len(delta)}); mergeErr != nil {
		return nil, mergeErr
	}
	return ms, err
}

// callError translates the error of a call. If the request was not sent, the result is ErrUnreached, and the caller
// may send the request again. Otherwise the result is a refusal that says that the outcome is unknown.
func (c *Client) callError(err error, format string, args ...any) error {
	if errors.Is(err, peer.ErrDial) {
		return fmt.Errorf("%w: %w", gates.ErrUnreached, err)
	}
	c.Log.Info("a call was lost", "err", err)
	return lot.Refuse(lot.Unknown, "unknown: %s and has not answered; read shows whether it was done", fmt.Sprintf(format, args...))
}

// decodeResult decodes the result that another node has encoded with encodeResult.
func decodeResult(v *wire.Result) error {
	if v.GetElsewhere() {
		return gates.ErrElsewhere
	}
	return peer.DecodeResult(v)
}
