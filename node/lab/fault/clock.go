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

// maxClockOffset limits the difference between the wall clock of a node and the right time.
const maxClockOffset = 365 * 24 * time.Hour

// A Clock is the wall clock of a node. A Controller can set it wrong.
type Clock struct {
	now    func() time.Time // the right time
	offset atomic.Int64     // a time.Duration that Now adds to the right time
}

// NewClock returns a clock that shows the result of now() until a Controller sets the clock wrong.
func NewClock(now func() time.Time) *Clock { return &Clock{now: now} }

// Now returns the time that the clock shows.
func (c *Clock) Now() time.Time { return c.now().Add(time.Duration(c.offset.Load())) }

// checkClockOffset returns an error if d exceeds maxClockOffset in either direction, or is not in whole milliseconds.
func checkClockOffset(d time.Duration) error {
	if d.Abs() > maxClockOffset {
		return lot.Refuse(lot.Range, "clock %v: it can be off by %d days at most", d, maxClockOffset/(24*time.Hour))
	}
	return checkMilliseconds("clock", d)
}

// checkMilliseconds returns an error if d has a fraction of a millisecond, because messages to other nodes have whole
// milliseconds.
func checkMilliseconds(what string, d time.Duration) error {
	if d%time.Millisecond != 0 {
		return lot.Refuse(lot.Range, "%s %v: give whole milliseconds", what, d)
	}
	return nil
}

// SetClock sets the wall clock of a node wrong by d, or right if d is 0. command describes the fault to users.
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
		c.sync(ctx, everyNode) // so that all nodes list the fault even while its node is paused
	}
	return userError(res.Member, res.err)
}

// handleClock sets the wall clock of this node wrong by the requested offset, or right if the offset is 0.
func (c *Controller) handleClock(by lot.Host, req *wire.ClockRequest) *wire.ClockReply {
	d := time.Duration(req.GetOffsetMs()) * time.Millisecond
	err := cmp.Or(c.CheckFaults(), checkClockOffset(d))
	if err == nil {
		c.replaceClock(d, by.Node, req.GetWhat())
	}
	return &wire.ClockReply{Verdict: peer.EncodeResult(err)}
}

// replaceClock sets the clock of this node wrong by d, or right if d is 0, and changes the records accordingly. by is
// the node at which a user gave the command. replaceClock reports whether the clock was wrong before.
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

// setClock replaces the fault of this node's clock by f, which may be nil. The caller must hold c.mu.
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
