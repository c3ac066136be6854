package gates

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parking/lot"
)

// Retire hands every gate of this node over to other nodes, because this node is leaving. If no other
// node takes a gate before ctx ends, the gate stops. A successor that refuses or misses a ping is skipped for the next best.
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
					_, err = c.Peers.Take(ctx, to.Node, g, c.Self.Node+" left")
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

// placeWithout returns the host on which each gate would run if the excluded hosts were dead.
func (c *Controller) placeWithout(excluded ...Host) map[lot.GateID]Host {
	live := slices.DeleteFunc(Live(c.Members()), func(h Host) bool { return slices.Contains(excluded, h) })
	site := c.Ledger.Site()
	return Place(site.Gates, live, Holders(site, live))
}

// HandOver stops a gate that runs on this node and asks another node to run it. If the other node
// refuses, the gate starts here again. The receipt describes the other node's claim.
func (c *Controller) HandOver(ctx context.Context, g lot.GateID, to, reason string) (claim lot.Receipt, err error) {
	if to == c.Self.Node {
		return claim, errAlreadyOn(g, to)
	}
	if err := c.Peers.Ping(ctx, to); err != nil { // a gate must not stop for a node that does not answer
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

// Take claims a gate that another node has stopped, and starts it on this node. Before the call, this
// replica must have everything that the gate recorded on the other node.
func (c *Controller) Take(ctx context.Context, from string, g lot.GateID, reason string) (claim lot.Receipt, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.retired:
		return claim, lot.Refuse(lot.Refused, "%s is leaving, and takes no gate", c.Self.Node)
	case ctx.Err() != nil: // the other node has given up waiting, and runs the gate again
		return claim, lot.Refuse(lot.Refused, "%s was too slow to take gate %d", c.Self.Node, g)
	}
	next := Claim{Host: c.Self, Epoch: lot.HighestEpoch(c.Ledger.Site().Claims[g]) + 1, Reason: reason}
	claim, err = c.Ledger.Record(ctx, lot.Request{Claims: []lot.GateClaim{{Gate: g, Claim: next}}, For: from})
	if err == nil {
		c.Start(g)
	}
	return claim, err
}

func errAlreadyOn(g lot.GateID, name string) error {
	return lot.Refuse(lot.Refused, "gate %d runs on %s already", g, name)
}

// A Transfer tells users that a host has taken over gates, or that a user has closed gates.
type Transfer struct {
	To     Host
	Gates  []lot.GateID
	Reason string
	From   Host // the previous host, if To wrongly believed that it had failed; otherwise zero
	Closed bool // a user has reduced the number of gates; To is zero then
}

// Holdings records which live host held each gate at one moment.
type Holdings struct {
	total  int                  // the number of gates
	claims map[lot.GateID]Claim // the winning claim to each gate
	live   []Host
}

// Holdings returns the current holders of the gates.
func (c *Controller) Holdings() Holdings {
	site := c.Ledger.Site()
	h := Holdings{total: site.Gates, claims: make(map[lot.GateID]Claim), live: Live(c.Members())}
	for g := lot.GateID(1); int(g) <= site.Gates; g++ {
		if claim, ok := Winner(site.Claims[g], h.live); ok {
			h.claims[g] = claim
		}
	}
	return h
}

// TransfersSince returns the gates that have moved to other hosts or closed between the earlier holdings last and h.
// self is the node whose users read the reasons.
//
// If no live host holds a gate in h, TransfersSince copies the holder from last into h, so that the next call still
// knows this holder. A gate can lack a holder after a partition, because a claim may arrive before its host is a member
// again.
func (h Holdings) TransfersSince(last Holdings, self Host) (transfers []Transfer) {
	closed := Transfer{Closed: true, Reason: fmt.Sprintf("set gates %d", h.total)}
	for g := lot.GateID(1); int(g) <= max(last.total, h.total); g++ {
		was, had := last.claims[g]
		claim, held := h.claims[g]
		hasNewOwner := !had || was.Host != claim.Host
		settlesSplit := claim.Epoch > was.Epoch && claim.Reason == ReasonSplit
		isTransfer := hasNewOwner || settlesSplit
		switch {
		case int(g) > h.total:
			closed.Gates = append(closed.Gates, g)
		case !held && had:
			h.claims[g] = was
		case held && isTransfer:
			t := Transfer{To: claim.Host, Reason: claim.Reason}
			oldOwnerIsAlive := had && slices.Contains(h.live, was.Host)
			switch {
			case oldOwnerIsAlive && claim.Host != self && claim.Reason == was.Host.Node+" failed":
				t.Reason = ""
				t.From = was.Host // the previous host had not failed
			case oldOwnerIsAlive && claim.Reason == was.Host.Node+" is gone": // a restart without --join
				t.Reason = "started without " + was.Host.Node
			case claim.Reason == ReasonMoved+self.Node:
				t.Reason = "as ordered here"
			}
			wasClosed := int(g) > last.total && last.total > 0
			if wasClosed && claim.Reason != ReasonNew {
				t.Reason = "open again" // a claim from before the gate was closed is still valid
			}
			i := slices.IndexFunc(transfers, func(o Transfer) bool { return o.To == t.To && o.Reason == t.Reason && o.From == t.From })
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
