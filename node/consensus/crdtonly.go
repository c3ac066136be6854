package consensus

import (
	"context"

	"parking/lot"
	"parking/lot/wire/wireconnect"
)

// crdtOnly stubs out the methods of core.Ledger that only the CRDT ledger needs.
type crdtOnly struct{}

// Bootstrap does nothing. The first leader bootstraps the lot instead, in initLot.
func (crdtOnly) Bootstrap([]lot.Setting) {}

// AdoptCluster does nothing, since all nodes get the same settings and claims from the log.
func (crdtOnly) AdoptCluster() (changed bool) { return false }

// Confirm returns at once, since a quorum has already stored the changes.
func (crdtOnly) Confirm(context.Context, lot.Receipt, int) error { return nil }

// Pace does nothing. Waiting for a quorum already gives writers backpressure.
func (crdtOnly) Pace(context.Context) {}

// Open does nothing, since only the log changes the replica.
func (crdtOnly) Open() {}

// RequestPull does nothing, since the leader sends missing entries unprompted.
func (crdtOnly) RequestPull(string) {}

// PullWith does nothing. It is called before this node has joined the group, and only members receive the log.
func (crdtOnly) PullWith(context.Context, wireconnect.PeerClient, string) error { return nil }
