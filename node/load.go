package node

import (
	"context"
	"slices"

	"parking/lot"
	"parking/node/lab/saved"
)

// A LoadResult says what Load has changed.
type LoadResult struct {
	Loaded  int // the number of vehicles that Load has added
	Present int // the number of vehicles that were in the lot already; Load has not changed them
	Dropped int // the number of conflicting entries that Load has left out, because the ledger raft cannot store them
	Spaces  lot.Spaces
}

// Load adds saved vehicles to the lot, with the gate, the node and the time of each entry, and gives the lot its saved
// numbers of spaces and gates. With the ledger crdt, the lot also gets conflicting entries back, and may have more
// vehicles than spaces. With raft, Load refuses if the spaces do not suffice.
func (n *Node) Load(ctx context.Context, vehicles []lot.Vehicle, spaces, gates int) (r LoadResult, err error) {
	if err := n.Life.Await(ctx); err != nil {
		return r, err
	}
	if err := n.CatchUp(ctx); err != nil {
		return r, err
	}
	missing := slices.DeleteFunc(slices.Clone(vehicles), func(v lot.Vehicle) bool {
		_, in := n.Vehicle(v.Plate)
		return in
	})
	taken := n.Replica.Spaces().Taken + len(missing)
	if n.raftLedger != nil && taken > spaces {
		return r, lot.Refuse(lot.Full, "the lot would have %d vehicles in %d spaces, which --ledger raft never allows; nothing was loaded",
			taken, spaces)
	}
	if err := n.loadSettings(ctx, spaces, gates); err != nil {
		return r, err
	}
	if n.raftLedger == nil {
		ms := saved.Load(n.Replica, missing)
		err = saved.AwaitAcks(ctx, n.Replica, ms, n.RequiredAcks(ctx))
		if err == nil && n.storage != nil {
			err = n.storage.crdt.CheckStored()
		}
		r.Loaded = len(missing)
	} else {
		r.Loaded, err = n.raftLedger.Load(ctx, missing)
		if err != nil {
			err = lot.Refuse(lot.CodeOf(err), "%d of %d vehicles were loaded, then: %v; load the file again to add the others",
				r.Loaded, len(missing), err)
		}
		for _, v := range missing {
			r.Dropped += len(v.Conflicts)
		}
	}
	r.Present = len(vehicles) - r.Loaded
	r.Spaces = n.Replica.Spaces()
	return r, err
}

// loadSettings sets the numbers of spaces and gates, unless the lot has these numbers already.
func (n *Node) loadSettings(ctx context.Context, spaces, gates int) error {
	var settings []lot.Setting
	site := n.Ledger.Site()
	if site.Spaces != spaces {
		settings = append(settings, lot.Setting{Name: "spaces", Value: spaces})
	}
	if site.Gates != gates {
		settings = append(settings, lot.Setting{Name: "gates", Value: gates})
	}
	if len(settings) == 0 {
		return nil
	}
	_, err := n.Ledger.Record(ctx, lot.Request{Settings: settings})
	n.Controller.Reconcile()
	return err
}
