package news

import (
	"context"
	"time"

	"parking/gates"
	"parking/node/core/wait"
)

// transferInterval is the shortest time between two events about moved gates. One event reports all gates that have moved in
// this time.
const transferInterval = 15 * time.Millisecond

// PublishTransfers publishes which gates have moved or closed since the holdings reported, until ctx ends.
//
// It compares claims, and does not listen to event.Gate, because every node reports a move, and only one starts the
// gate. A whole state or a returning member can also change who holds a gate, without any new claim.
func (f *Feed) PublishTransfers(ctx context.Context, c *gates.Controller, reported gates.Holdings) {
	self := f.bus.Self
	for {
		changed := f.bus.SiteChanged.Next()
		holdings := c.Holdings()
		for _, t := range holdings.TransfersSince(reported, self) {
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
		reported = holdings
		if !wait.Until(ctx, changed) || !wait.For(ctx, transferInterval) {
			return
		}
	}
}
