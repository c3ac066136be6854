package gates

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parking/lot"
)

// Retire drains a node that is leaving: it stops taking gates, and hands over the ones it runs. If a successor refuses
// or doesn't answer a ping, Retire tries the next best. Gates that no one has taken when ctx is done are stopped
// anyway.
func (c *Controller) Retire(ctx context.Context) {
	c.mu.Lock()
	c.retired = true
	c.mu.Unlock()
	successors := c.placeWithout(c.Self)
	var moves sync.WaitGroup
	for _, g := range c.Running() {
		moves.Go(func() {
			tried := []Host{c.Self}
			to, ok := successors[g]
			for ok && ctx.Err() == nil {
				err := c.Peers.Ping(ctx, to.Node)
				if err == nil {
					c.Stop(g)
					_, err = c.Peers.Take(ctx, to.Node, g, c.Self.Node+ownerLeft)
				}
				if err == nil {
					return
				}
				c.Log.Info("gate not handed over", "gate", g, "to", to.Node, "err", err)
				tried = append(tried, to)
				to, ok = c.placeWithout(tried...)[g]
			}
			c.Stop(g)
		})
	}
	moves.Wait()
}

// placeWithout returns the placement that would result if the excluded hosts were down.
func (c *Controller) placeWithout(excluded ...Host) map[lot.GateID]Host {
	live := slices.DeleteFunc(Live(c.Members()), func(h Host) bool { return slices.Contains(excluded, h) })
	layout := c.Ledger.Layout()
	return Place(layout.Gates, live, Owners(layout, live))
}

// HandOver stops a local gate, asks another node to take it, and returns the receipt for that node's claim. If the
// handover fails, the gate restarts here, provided that this node still owns it.
func (c *Controller) HandOver(ctx context.Context, g lot.GateID, to, reason string) (claim lot.Receipt, err error) {
	if to == c.Self.Node {
		return claim, errAlreadyOn(g, to)
	}
	if err := c.Peers.Ping(ctx, to); err != nil { // don't interrupt the gate for a node that is down
		return claim, err
	}
	c.mu.Lock()
	if c.retired || c.moving[g] || !c.Runs(g) {
		c.mu.Unlock()
		return claim, ErrElsewhere
	}
	c.moving[g] = true
	c.mu.Unlock()
	c.Stop(g)
	claim, err = c.Peers.Take(ctx, to, g, reason)
	c.mu.Lock()
	delete(c.moving, g)
	c.mu.Unlock()
	c.Reconcile()
	return claim, err
}

// Take is the receiving side of a handover: it claims and starts a gate that its old owner, from, has stopped. The
// caller must first bring this replica up to date with everything that the gate recorded there.
func (c *Controller) Take(ctx context.Context, from string, g lot.GateID, reason string) (claim lot.Receipt, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.retired:
		return claim, lot.Refuse(lot.Refused, "%s is leaving, and takes no gate", c.Self.Node)
	case ctx.Err() != nil: // the old owner may have given up and restarted the gate
		return claim, lot.Refuse(lot.Refused, "%s was too slow to take gate %d", c.Self.Node, g)
	}
	next := Claim{Host: c.Self, Epoch: lot.HighestEpoch(c.Ledger.Layout().Claims[g]) + 1, Reason: reason}
	claim, err = c.Ledger.Record(ctx, lot.Request{Claims: []lot.GateClaim{{Gate: g, Claim: next}}, For: from})
	if err == nil {
		c.Start(g)
	}
	return claim, err
}

func errAlreadyOn(g lot.GateID, name string) error {
	return lot.Refuse(lot.Refused, "gate %d runs on %s already", g, name)
}

// A Transfer reports, for display, that some gates have a new owner or have been closed.
type Transfer struct {
	To     Host
	Gates  []lot.GateID
	Reason string
	From   Host // the previous owner, set only if To wrongly believed that it had failed
	Closed bool // the gate count was lowered; To is zero
}

// An Ownership is a snapshot of which host owns each gate.
type Ownership struct {
	total  int                  // number of gates
	claims map[lot.GateID]Claim // winning claim for each gate
	live   []Host
}

// Ownership takes a snapshot of gate ownership as this node sees it.
func (c *Controller) Ownership() Ownership {
	layout := c.Ledger.Layout()
	o := Ownership{total: layout.Gates, claims: make(map[lot.GateID]Claim), live: Live(c.Members())}
	for g := lot.GateID(1); int(g) <= layout.Gates; g++ {
		if claim, ok := Winner(layout.Claims[g], o.live); ok {
			o.claims[g] = claim
		}
	}
	return o
}

// TransfersSince returns the gates that have changed owner or closed since last, an earlier snapshot, grouped by owner
// and reason. Reasons are worded from self's point of view.
//
// It modifies o: a gate with no live owner inherits its owner from last, so that the next comparison still knows where
// the gate came from. This happens after a partition, when a claim can arrive before its host is marked alive.
func (o Ownership) TransfersSince(last Ownership, self Host) (transfers []Transfer) {
	closed := Transfer{Closed: true, Reason: fmt.Sprintf("set gates %d", o.total)}
	for g := lot.GateID(1); int(g) <= max(last.total, o.total); g++ {
		was, wasOwned := last.claims[g]
		claim, isOwned := o.claims[g]
		hasNewOwner := !wasOwned || was.Host != claim.Host
		settlesSplit := claim.Epoch > was.Epoch && claim.Reason == ReasonSplit
		isTransfer := hasNewOwner || settlesSplit
		switch {
		case int(g) > o.total:
			closed.Gates = append(closed.Gates, g)
		case !isOwned && wasOwned:
			o.claims[g] = was
		case isOwned && isTransfer:
			t := Transfer{To: claim.Host, Reason: claim.Reason}
			oldOwnerIsAlive := wasOwned && slices.Contains(o.live, was.Host)
			switch {
			case oldOwnerIsAlive && claim.Host != self && claim.Reason == was.Host.Node+ownerFailed:
				t.Reason = ""
				t.From = was.Host // it was alive after all
			case oldOwnerIsAlive && claim.Reason == was.Host.Node+ownerGone: // restarted without --join
				t.Reason = "started without " + was.Host.Node
			case claim.Reason == ReasonMoved+self.Node:
				t.Reason = "as ordered here"
			}
			wasClosed := int(g) > last.total && last.total > 0
			if wasClosed && claim.Reason != ReasonNew {
				t.Reason = "open again" // closing a gate doesn't remove its claims
			}
			i := slices.IndexFunc(transfers, func(u Transfer) bool { return u.To == t.To && u.Reason == t.Reason && u.From == t.From })
			if i < 0 {
				i = len(transfers)
				transfers = append(transfers, t)
			}
			transfers[i].Gates = append(transfers[i].Gates, g)
		}
	}
	if closed.Gates != nil {
		transfers = append(transfers, closed)
	}
	return transfers
}
