package gates

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/phrase"
)

const (
	// CallTimeout bounds each attempt at a gate request, unless [Config.RecordTimeout] is longer.
	CallTimeout = 2 * time.Second
	// While a gate has no reachable owner, a request is retried every retryInterval for up to retryTimeout.
	retryTimeout  = 2 * time.Second
	retryInterval = 20 * time.Millisecond
)

// ErrUnreached is returned when a request couldn't be delivered to the gate's node. The request had no effect.
var ErrUnreached = errors.New("gates: the gate's node cannot be reached")

// Peers makes RPCs to other nodes' Controllers. Its methods fail with [ErrUnreached], a [*lot.Refusal], or any error
// from [Supervisor.Pass].
type Peers interface {
	Ping(ctx context.Context, node string) error
	Pass(ctx context.Context, node string, g lot.GateID, p Passage) (lot.Receipt, error)
	Crash(ctx context.Context, node string, g lot.GateID) error
	HandOver(ctx context.Context, node string, g lot.GateID, to, reason string) error
	Take(ctx context.Context, node string, g lot.GateID, reason string) (lot.Receipt, error)
}

// Pass sends a vehicle through a gate, wherever the gate runs.
func (c *Controller) Pass(ctx context.Context, g lot.GateID, p Passage) (receipt lot.Receipt, err error) {
	err = c.callOwner(ctx, g, func(ctx context.Context, node string) error {
		if node == c.Self.Node {
			receipt, err = c.Supervisor.Pass(ctx, g, p)
		} else {
			receipt, err = c.Peers.Pass(ctx, node, g, p)
		}
		return err
	})
	return receipt, err
}

// Crash makes a gate panic, wherever it runs.
func (c *Controller) Crash(ctx context.Context, g lot.GateID) error {
	return c.callOwner(ctx, g, func(ctx context.Context, node string) error {
		if node == c.Self.Node {
			return c.Supervisor.Crash(ctx, g)
		}
		return c.Peers.Crash(ctx, node, g)
	})
}

// Move asks a gate's current owner to hand it over to the named node.
func (c *Controller) Move(ctx context.Context, g lot.GateID, to string) error {
	if err := c.Ready(ctx); err != nil {
		return err
	}
	if err := c.CheckNode(to); err != nil {
		return err
	}
	if owner, ok := c.owner(g); ok && owner.Node == to {
		return errAlreadyOn(g, to)
	}
	reason := ReasonMoved + c.Self.Node
	return c.callOwner(ctx, g, func(ctx context.Context, node string) error {
		if node == c.Self.Node {
			_, err := c.HandOver(ctx, g, to, reason)
			return err
		}
		return c.Peers.HandOver(ctx, node, g, to, reason)
	})
}

// Rebalance spreads the gates evenly over the live nodes with as few moves as possible, and returns how many it moved.
// If there is nothing to move, it waits briefly for every gate to have an owner, and fails if one doesn't.
func (c *Controller) Rebalance(ctx context.Context) (moved int, err error) {
	if err := c.Ready(ctx); err != nil {
		return 0, err
	}
	live := Live(c.Members())
	layout := c.Ledger.Layout()
	for _, m := range Spread(layout.Gates, live, Owners(layout, live)) {
		err := c.Move(ctx, m.Gate, m.To.Node)
		// A failed move is harmless if another node has just made the same one.
		owner, ok := c.owner(m.Gate)
		hasArrived := ok && owner == m.To
		if err != nil && !hasArrived {
			return moved, err
		}
		moved++
	}
	if moved > 0 {
		return moved, nil
	}
	// Spread treats orphans as already placed, so a balanced plan doesn't prove that every gate is running.
	for g := lot.GateID(1); int(g) <= layout.Gates; g++ {
		if err := c.awaitOwner(ctx, g); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// awaitOwner waits up to retryTimeout for a gate to have a live owner. If that is this node, the gate must also be
// running.
func (c *Controller) awaitOwner(ctx context.Context, g lot.GateID) error {
	return c.callOwner(ctx, g, func(_ context.Context, node string) error {
		if node == c.Self.Node && !c.Runs(g) {
			return ErrElsewhere
		}
		return nil
	})
}

func (c *Controller) owner(g lot.GateID) (Host, bool) {
	claim, ok := Winner(c.Ledger.Layout().Claims[g], Live(c.Members()))
	return claim.Host, ok
}

// callOwner calls send with the name of the gate's owner. It retries for up to retryTimeout while the gate is orphaned,
// moving or unreachable, since those attempts have no effect.
//
// Delivery is at most once: a request that the gate may have handled is never resent. Retrying a successful entry would
// get it refused as a duplicate, and the user would think that it had failed.
func (c *Controller) callOwner(ctx context.Context, g lot.GateID, send func(ctx context.Context, node string) error) error {
	if err := c.Ready(ctx); err != nil {
		return err
	}
	callTimeout := CallTimeout
	if c.RecordTimeout != nil {
		callTimeout = max(callTimeout, c.RecordTimeout())
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout+callTimeout)
	defer cancel()
	retry := time.NewTicker(retryInterval)
	defer retry.Stop()
	giveUp := time.Now().Add(retryTimeout)
	for {
		if err := lot.CheckGate(g, c.Ledger.Layout().Gates); err != nil {
			return err
		}
		owner, found := c.owner(g)
		err := fmt.Errorf("%w: no node runs it", ErrElsewhere)
		if found {
			call, done := context.WithTimeout(ctx, callTimeout)
			err = send(call, owner.Node)
			done()
		}
		if !errors.Is(err, ErrElsewhere) && !errors.Is(err, ErrUnreached) {
			return Refusal(g, err)
		}
		if time.Now().Before(giveUp) {
			select {
			case <-retry.C:
				continue
			case <-ctx.Done():
			}
		}
		switch {
		case !found:
			return lot.Refuse(lot.Unreachable, "gate %d has no owner right now; "+phrase.TryAgain, g)
		case errors.Is(err, ErrElsewhere):
			return lot.Refuse(lot.Unreachable, "gate %d is on its way to %s, or just starting there; "+phrase.TryAgain, g, owner.Node)
		}
		return lot.Refuse(lot.Unreachable, "gate %d is unreachable: %s does not answer; "+phrase.TryAgain, g, owner.Node)
	}
}

// Refusal converts [ErrBusy] and [ErrCrashed] to user-facing errors, and returns any other error unchanged.
func Refusal(g lot.GateID, err error) error {
	switch {
	case errors.Is(err, ErrBusy):
		return lot.Refuse(lot.Unreachable, "gate %d is busy, and the request timed out; "+phrase.TryAgain, g)
	case errors.Is(err, ErrCrashed):
		return lot.Refuse(lot.Unknown, `unknown: gate %d crashed during the request; "read" shows whether it was done`, g)
	}
	return err
}

// A State is this node's view of one gate.
type State struct {
	Gate    lot.GateID
	Owners  []string // live nodes running the gate, sorted; a partition can leave several
	Epoch   uint64   // highest epoch claimed
	In, Out uint64   // total entries and exits
}

// State returns "running" if one node runs the gate, "orphaned" if no node does, and "split" if several do.
func (s State) State() string {
	switch len(s.Owners) {
	case 0:
		return "orphaned"
	case 1:
		return "running"
	}
	return "split"
}

// States returns the state of every open gate, in order.
func (c *Controller) States() (states []State) {
	live := Live(c.Members())
	layout := c.Ledger.Layout()
	passed := c.Ledger.Passed()
	for g := lot.GateID(1); int(g) <= layout.Gates; g++ {
		claims := layout.Claims[g]
		s := State{Gate: g, Epoch: lot.HighestEpoch(claims), In: passed[g].In, Out: passed[g].Out}
		for _, h := range Claimants(claims, live) {
			if h != c.Self || c.Runs(g) { // a local gate that is starting or being handed over doesn't count
				s.Owners = append(s.Owners, h.Node)
			}
		}
		slices.Sort(s.Owners)
		states = append(states, s)
	}
	return states
}
