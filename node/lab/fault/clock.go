package fault

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/event/news"
)

const maxClockOffset = 365 * 24 * time.Hour

// A Clock is a node's wall clock, which a [Controller] can skew.
type Clock struct {
	now    func() time.Time // true time
	offset atomic.Int64     // skew, as a time.Duration
}

// NewClock returns a Clock that follows now, initially without skew.
func NewClock(now func() time.Time) *Clock { return &Clock{now: now} }

// Now returns the current time, including any skew.
func (c *Clock) Now() time.Time { return c.now().Add(time.Duration(c.offset.Load())) }

func checkClockOffset(d time.Duration) error {
	if d.Abs() > maxClockOffset {
		return lot.Refuse(lot.Range, "clock %v: it can be off by %d days at most", d, maxClockOffset/(24*time.Hour))
	}
	return checkMilliseconds("clock", d)
}

// checkMilliseconds rejects durations that the wire format would truncate.
func checkMilliseconds(what string, d time.Duration) error {
	if d%time.Millisecond != 0 {
		return lot.Refuse(lot.Range, "%s %v: give whole milliseconds", what, d)
	}
	return nil
}

// SetClock skews the named node's clock by d, replacing any earlier skew. Zero resets it. command becomes [Fault.What].
func (c *Controller) SetClock(ctx context.Context, name string, d time.Duration, command string) error {
	if err := cmp.Or(c.CheckFaults(), c.cfg.Ready(ctx), checkClockOffset(d), c.checkNames(name)); err != nil {
		return err
	}
	res := c.sync(ctx, named(name))[name]
	if res.err == nil {
		req := &wire.ClockRequest{OffsetMs: d.Milliseconds(), What: peer.ValidText(command)}
		_, _, res.err = clockRPC.send(ctx, c, res.Member, req)
	}
	if res.err == nil {
		c.sync(ctx, everyNode) // spread the record, so that the fault is listed even while its node is paused
	}
	return userError(res.Member, res.err)
}

func (c *Controller) handleClock(by lot.Host, req *wire.ClockRequest) *wire.ClockReply {
	d := time.Duration(req.GetOffsetMs()) * time.Millisecond
	err := cmp.Or(c.CheckFaults(), checkClockOffset(d))
	if err == nil {
		c.replaceClock(d, by.Node, req.GetWhat())
	}
	return &wire.ClockReply{Result: peer.EncodeResult(err)}
}

// replaceClock sets the local skew to d, records it as a new fault unless d is 0, and tombstones the previous one.
func (c *Controller) replaceClock(d time.Duration, by, command string) (wasSkewed bool) {
	self, _ := cluster.Lookup(c.cfg.Members(), c.cfg.Self)
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.clockFault
	if d == 0 {
		c.setClock(nil, 0, by)
	} else {
		f := Fault{ID: rand.Uint64(), What: peer.Clip(command), By: by, Since: c.cfg.Clock.now(), Node: c.cfg.Self}
		c.setClock(&f, d, by)
		c.store(record{Fault: f, endpoints: map[string]endpoint{c.cfg.Self: endpointAt(self)}})
	}
	if old != nil {
		c.store(record{Fault: Fault{ID: old.ID}, healed: healing{at: time.Now(), by: by}})
	}
	return old != nil
}

// setClock applies skew d and publishes the change, leaving the records alone. f is nil for a reset. The caller must
// hold c.mu.
func (c *Controller) setClock(f *Fault, d time.Duration, by string) {
	c.cfg.Clock.offset.Store(int64(d))
	if old := c.clockFault; old != nil {
		c.publish(*old, news.FaultChanged{Transition: news.Healed, By: by, Replaced: f != nil})
	}
	c.clockFault = f
	if f != nil {
		c.publish(*f, news.FaultChanged{Transition: news.Injected, By: by})
	}
}
