package news

import (
	"context"
	"time"

	"parking/gates"
	"parking/node/wait"
)

// transferInterval is the minimum time between reports. Gates that move within it are coalesced.
const transferInterval = 15 * time.Millisecond

// PublishTransfers publishes changes of gate ownership until ctx is done. reported is the ownership that users
// already know about.
//
// It compares snapshots because every node must report a move, whereas only the new owner sees the gate start.
// Ownership can also change without a new claim, when a full state arrives or a member comes back.
func (f *Feed) PublishTransfers(ctx context.Context, c *gates.Controller, reported gates.Ownership) {
	self := f.bus.Self
	for {
		changed := f.bus.LayoutChanged.Next()
		current := c.Ownership()
		for _, t := range current.TransfersSince(reported, self) {
			e := Event{Kind: GatesClosed, Gates: t.Gates, Reason: t.Reason}
			if !t.Closed {
				e.Kind = GatesRun
				e.Node = t.To.Node
				e.Here = t.To == self
				e.From = t.From.Node
				e.Yours = t.From == self
			}
			f.Publish(e)
		}
		reported = current
		if !wait.Until(ctx, changed) || !wait.For(ctx, transferInterval) {
			return
		}
	}
}
