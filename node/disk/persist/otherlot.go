package persist

import (
	"context"
	"maps"

	"parking/lot/crdt"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replicate"
)

// PullWith implements join.Puller. A directory knows its cluster only by name, so it may have the lot of another
// cluster. PullWith tells the user if the vehicles from the disk mix with those of such a lot.
func (l *Ledger) PullWith(ctx context.Context, client wireconnect.PeerClient, name string) error {
	isOtherLot := l.hasRecoveredVehicles && l.hasDisjointHistory(ctx, client, name)
	before := l.vehicleDigest()
	err := l.Ledger.PullWith(ctx, client, name)
	if isOtherLot && l.vehicleDigest() != before { // a new node that has started first has another lot, too, but an empty one
		l.bus.NoticeOnce("other lot", "%s has another lot than the one that %s keeps, and the two have merged, with the vehicles of both; "+
			"if this is a mistake, track_exit removes a vehicle, and a --cluster for each lot keeps them apart", l.journal.FS, name)
	}
	return err
}

// hasDisjointHistory reports whether another node has none of the changes that this one has. Two replicas of one lot share
// at least its first settings. After an error, it returns false.
func (l *Ledger) hasDisjointHistory(ctx context.Context, client wireconnect.PeerClient, name string) bool {
	ours := l.replica.Version()
	theirs, err := replicate.VersionOf(ctx, client, name, l.replica)
	return err == nil && len(maps.Collect(ours.Meet(theirs).Seen())) == 0
}

func (l *Ledger) vehicleDigest() (digest crdt.Digest) {
	l.replica.View(func(d *crdt.Document) { digest = d.VehicleDigest() })
	return digest
}
