package persist

import (
	"context"
	"maps"

	"parking/lot/crdt"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replicate"
)

// PullWith pulls from the named node like the wrapped ledger, and warns the user if that merges the recovered vehicles
// with an unrelated lot. This can happen because a data directory identifies its cluster only by name.
func (l *Ledger) PullWith(ctx context.Context, client wireconnect.PeerClient, name string) error {
	isOtherLot := l.hasRecoveredVehicles && l.hasDisjointHistory(ctx, client, name)
	before := l.vehicleDigest()
	err := l.Ledger.PullWith(ctx, client, name)
	if isOtherLot && l.vehicleDigest() != before { // a fresh node that started first is unrelated too, but adds no vehicles
		l.bus.NoticeOnce("other lot", "%s has another lot than the one that %s keeps, and the two have merged, with the vehicles of both; "+
			"if this is a mistake, track_exit removes a vehicle, and a --cluster for each lot keeps them apart", l.journal.FS, name)
	}
	return err
}

// hasDisjointHistory reports whether the named node's version vector has no dots in common with ours. Replicas of the
// same lot share at least the initial settings. It returns false if the vector can't be fetched.
func (l *Ledger) hasDisjointHistory(ctx context.Context, client wireconnect.PeerClient, name string) bool {
	ours := l.replica.Version()
	theirs, err := replicate.VersionOf(ctx, client, name, l.replica)
	return err == nil && len(maps.Collect(ours.Meet(theirs).Seen())) == 0
}

func (l *Ledger) vehicleDigest() (digest crdt.Digest) {
	l.replica.View(func(d *crdt.Document) { digest = d.VehicleDigest() })
	return digest
}
