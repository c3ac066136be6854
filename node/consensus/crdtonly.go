package consensus

import (
	"context"

	"parking/lot"
	"parking/lot/wire/wireconnect"
)

// crdtOnly adapts a Ledger to core.Ledger. It has the methods of that interface which mean nothing to a replicated log.
type crdtOnly struct{}

// Found has no effect, because the first leader gives the lot its settings: see initLot.
func (crdtOnly) Found([]lot.Setting) {}

// AdoptCluster has no effect, because all nodes get the same settings and claims from the log.
func (crdtOnly) AdoptCluster() (changed bool) { return false }

// Confirm returns at once, because a majority has confirmed the changes already.
func (crdtOnly) Confirm(context.Context, lot.Receipt, int) error { return nil }

// Pace has no effect, because each writer already waits for a majority.
func (crdtOnly) Pace(context.Context) {}

// Open has no effect, because only the log changes this replica.
func (crdtOnly) Open() {}

// RequestPull has no effect, because the leader sends missing changes without a request.
func (crdtOnly) RequestPull(string) {}

// PullWith has no effect, because it runs before this node is a member of the group, and only members get the log.
func (crdtOnly) PullWith(context.Context, wireconnect.PeerClient, string) error { return nil }
