// Package gaterpc forwards gate requests between nodes. A [Client] sends them on behalf of a gates.Controller, and a
// [Server] handles them. Start with client.go.
//
// Pass and Take requests carry the caller's version vector, so that the gate's node can catch up first and not
// contradict what the caller has already seen. Replies carry the resulting mutations as a delta, so that the caller can
// read its own writes.
package gaterpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/phrase"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
)

const pingTimeout = 500 * time.Millisecond

// A Merger is the part of core.Ledger that syncs the local replica before and after a gate request.
type Merger interface {
	Pace(ctx context.Context)                                 // applies backpressure while peers are lagging
	RequestPull(node string)                                  // schedules a pull without blocking
	PullFrom(ctx context.Context, node string) error          // blocks until caught up with node
	Merge(ms []crdt.Mutation, d replica.Delivery) (err error) // merges a reply's mutations or, under Raft, waits for them
}

// A Client implements gates.Peers by making RPCs to other nodes.
type Client struct {
	Links    *cluster.Links
	Replica  *replica.Store
	Ledger   Merger
	Refusals peer.Refuser // notified of undecodable mutations in replies
	Log      *slog.Logger
}

// Ping returns an error unless node responds within half a second.
func (c *Client) Ping(ctx context.Context, node string) error {
	link, ok := c.Links.Link(node)
	if !ok {
		return lot.Refuse(lot.Unreachable, `%s is not there; "members" lists the nodes`, node)
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := link.Digest(ctx, &wire.DigestRequest{}); err != nil {
		return lot.Refuse(lot.Unreachable, "%s does not answer (%v); "+phrase.TryAgain, node, peer.Cause(err))
	}
	return nil
}

// Pass sends a vehicle through gate g on node, and merges the resulting mutations into the local replica before
// returning.
func (c *Client) Pass(ctx context.Context, node string, g lot.GateID, p gates.Passage) (r lot.Receipt, err error) {
	link, ok := c.Links.Link(node)
	if !ok {
		return r, gates.ErrElsewhere
	}
	reply, err := link.Pass(ctx, &wire.PassRequest{
		Gate:    uint32(g),
		Plate:   string(p.Plate),
		Out:     p.Out,
		Version: crdt.EncodeVersion(c.Replica.Version()),
	})
	if err != nil {
		return r, c.callError(err, "gate %d on %s was asked", g, node)
	}
	ms, err := c.merge(node, reply.GetDelta())
	if err != nil && !crdt.Joinable(err) {
		return r, err
	}
	if refusal := decodeResult(reply.GetResult()); refusal != nil {
		return r, refusal
	}
	r = replica.Receipt(ms)
	r.Delta = reply.GetDelta()
	switch {
	case err == nil || slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return m.Plate == p.Plate }):
		return r, nil // any skipped mutations weren't needed for this plate
	case errors.Is(err, crdt.ErrNewer):
		return r, lot.Refuse(lot.Unknown,
			"unknown: gate %d has done it, and has recorded it in a way that %s does not know; upgrade this node",
			g, c.Replica.Self().Node())
	}
	return r, err
}

// Crash asks node to make gate g panic.
func (c *Client) Crash(ctx context.Context, node string, g lot.GateID) error {
	return c.sendOrder(ctx, node, &wire.OrderRequest{Gate: uint32(g), Order: &wire.OrderRequest_Crash{Crash: true}})
}

// HandOver asks node, the current owner of gate g, to transfer the gate to another node.
func (c *Client) HandOver(ctx context.Context, node string, g lot.GateID, to, reason string) error {
	return c.sendOrder(ctx, node, &wire.OrderRequest{Gate: uint32(g), Order: &wire.OrderRequest_MoveTo{MoveTo: to}, Reason: reason})
}

func (c *Client) sendOrder(ctx context.Context, node string, req *wire.OrderRequest) error {
	link, ok := c.Links.Link(node)
	if !ok {
		return gates.ErrElsewhere
	}
	reply, err := link.Order(ctx, req)
	if err != nil {
		return c.callError(err, "gate %d on %s was asked", req.GetGate(), node)
	}
	if _, err := c.merge(node, reply.GetDelta()); !crdt.Joinable(err) {
		return err
	}
	return decodeResult(reply.GetResult())
}

// Take asks node to claim and start gate g, which this node has already stopped.
func (c *Client) Take(ctx context.Context, node string, g lot.GateID, reason string) (r lot.Receipt, err error) {
	link, ok := c.Links.Link(node)
	if !ok {
		return r, lot.Refuse(lot.Unreachable, `%s is not there to take gate %d; "members" lists the nodes`, node, g)
	}
	ctx, cancel := context.WithTimeout(ctx, gates.CallTimeout)
	defer cancel()
	reply, err := link.Take(ctx, &wire.TakeRequest{
		Gate:    uint32(g),
		Reason:  reason,
		Version: crdt.EncodeVersion(c.Replica.Version()),
	})
	switch {
	case errors.Is(err, peer.ErrDial):
		return r, lot.Refuse(lot.Unreachable, "%s does not answer and did not take gate %d; "+phrase.TryAgain, node, g)
	case err != nil:
		return r, c.callError(err, "gate %d was being handed to %s", g, node)
	}
	if _, err := c.merge(node, reply.GetDelta()); !crdt.Joinable(err) {
		return r, err
	}
	return lot.Receipt{Delta: reply.GetDelta()}, decodeResult(reply.GetResult())
}

// merge decodes a reply's delta and merges it into the ledger. An error that satisfies crdt.Joinable means that
// undecodable mutations were skipped and the rest were merged.
func (c *Client) merge(node string, delta []byte) ([]crdt.Mutation, error) {
	ms, err := crdt.Decode(delta)
	if !crdt.Joinable(err) {
		return nil, err
	}
	if err != nil {
		c.Refusals.Refuse("answer", "a gate's node", err)
	}
	if mergeErr := c.Ledger.Merge(ms, replica.Delivery{Via: event.Answer, From: node, Bytes: len(delta)}); mergeErr != nil {
		return nil, mergeErr
	}
	return ms, err
}

// callError classifies a failed RPC. A request that was never sent is safe to retry, and yields gates.ErrUnreached. Any
// other may have taken effect, so its outcome is reported as unknown.
func (c *Client) callError(err error, format string, args ...any) error {
	if errors.Is(err, peer.ErrDial) {
		return fmt.Errorf("%w: %w", gates.ErrUnreached, err)
	}
	c.Log.Info("a call was lost", "err", err)
	return lot.Refuse(lot.Unknown, `unknown: %s and has not answered; "read" shows whether it was done`, fmt.Sprintf(format, args...))
}

func decodeResult(v *wire.Result) error {
	if v.GetElsewhere() {
		return gates.ErrElsewhere
	}
	return peer.DecodeResult(v)
}
