package fault

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
)

// A pause is a fault: this node has stopped the process of another node on the same host.
type pause struct {
	Fault
	process cluster.Neighbour
}

// findProcess returns the process of another node. It returns false if the node does not run on this host.
func (c *Controller) findProcess(h lot.Host) (cluster.Neighbour, bool) {
	all, err := c.cfg.Neighbours()
	if err != nil {
		c.cfg.Log.Warn("cannot list the nodes on this host", "err", err)
	}
	for _, n := range all {
		if n.Name == h.Node && n.Incarnation == h.Incarnation && n.PID > 1 {
			return n, true
		}
	}
	return cluster.Neighbour{}, false
}

// pauseProcess stops a process for the time d. If d is 0, the process stays stopped until a user resumes it. by is the
// node at which a user gave the command.
func (c *Controller) pauseProcess(process cluster.Neighbour, d time.Duration, by, command string) error {
	name := process.Name
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.cfg.Signal(process.PID, true); err != nil {
		return lot.Refuse(lot.Refused, "%s cannot be stopped: %v", name, err)
	}
	p := &pause{process: process, Fault: Fault{
		ID: rand.Uint64(), What: peer.Clip(command), By: by, Since: c.cfg.Clock.Now(), Node: name, Stops: true,
	}}
	if old := c.paused[name]; old != nil {
		c.endPause(old, news.FaultChanged{By: by, Replaced: true})
	}
	if d > 0 {
		time.AfterFunc(d, func() { c.resumeProcesses(by, func(o *pause) bool { return o == p }) })
	}
	c.paused[name] = p
	c.publish(p.Fault, news.FaultChanged{Transition: news.Injected, By: by})
	return nil
}

// resumeProcesses continues the selected processes that this node has stopped, and returns the names of their nodes. by
// is the node at which a user gave the command. resumeProcesses never signals a process that has ended, because another
// process may have the same process ID now.
func (c *Controller) resumeProcesses(by string, selected func(*pause) bool) (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.paused) == 0 {
		return nil
	}
	running, err := c.cfg.Neighbours()
	if err != nil {
		c.cfg.Log.Warn("cannot list the nodes on this host", "err", err)
		return nil
	}
	for name, p := range c.paused {
		switch {
		case !slices.Contains(running, p.process):
			c.endPause(p, news.FaultChanged{Reason: name + " ended"})
		case selected(p):
			c.endPause(p, news.FaultChanged{By: by})
			if err := c.cfg.Signal(p.process.PID, false); err != nil {
				c.cfg.Log.Warn("cannot resume a process", "peer", name, "pid", p.process.PID, "err", err)
				continue
			}
			names = append(names, name)
			c.cfg.Reconnect()
		}
	}
	return names
}

// removeEndedPauses forgets the pauses of processes that have ended. It resumes no process.
func (c *Controller) removeEndedPauses() { c.resumeProcesses("", func(*pause) bool { return false }) }

// endPause removes a pause from c.paused, and publishes the end of the pause. The caller must hold c.mu.
func (c *Controller) endPause(p *pause, e news.FaultChanged) {
	delete(c.paused, p.Node)
	e.Transition = news.Healed
	c.publish(p.Fault, e)
}

// Kill ends the process of a node at once, so the node cannot leave the cluster first. An empty name means this node.
func (c *Controller) Kill(ctx context.Context, name string) error {
	if err := c.CheckFaults(); err != nil {
		return err
	}
	if name == "" || name == c.cfg.Self {
		c.endProcess(c.cfg.Self)
		return nil
	}
	if err := c.cfg.Ready(ctx); err != nil {
		return err
	}
	// Continue the process if this node has stopped it, because a stopped process cannot answer.
	if len(c.resumeProcesses(c.cfg.Self, func(p *pause) bool { return p.Node == name })) > 0 {
		_ = c.Back(ctx, name)
	}
	m, err := cluster.Lookup(c.cfg.Members(), name)
	switch {
	case err != nil:
		return err
	case m.Status != member.Alive:
		return lot.Refuse(lot.Unreachable, "%s is %s; members lists the nodes", name, m.Status)
	}
	link := c.cfg.Direct.Link(m)
	defer link.Close()
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	reply, err := link.Kill(ctx, connect.NewRequest(&wire.KillRequest{}))
	if err == nil {
		return peer.DecodeResult(reply.Msg.GetVerdict())
	}
	if errors.Is(err, peer.ErrDial) {
		return err
	}
	// The process may have ended before it could send its reply. Then its address refuses connections.
	for again := true; again; again = wait.For(ctx, 5*time.Millisecond) {
		if link.RefusesConnections() {
			return nil
		}
	}
	return lot.Refuse(lot.Unknown, "unknown: %s was told to die and has not answered; "+
		"members says whether it is alive, and resume %s continues it if it is paused", name, name)
}

// answerKill ends this process shortly after its answer.
func (c *Controller) answerKill(by lot.Host, _ *wire.KillRequest) *wire.KillReply {
	err := c.CheckFaults()
	if err == nil {
		time.AfterFunc(killDelay, func() { c.endProcess(by.Node) })
	}
	return &wire.KillReply{Verdict: peer.EncodeResult(err)}
}

// endProcess ends this process. by is the node at which a user gave the command.
func (c *Controller) endProcess(by string) {
	c.cfg.Bus.End.Emit(event.End{Why: "killed by " + by})
	c.cfg.Die()
}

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
	req := &wire.ClockRequest{OffsetMs: d.Milliseconds(), What: peer.ValidText(command)}
	_, failed := clockCall.sendTo(ctx, c, c.membersNamed(name), req)
	return refusalOf(failed[name], "%s does not answer (%v); members lists the nodes", name, peer.Cause(failed[name]))
}

// answerClock sets the wall clock of this node wrong by the requested offset, or right if the offset is 0.
func (c *Controller) answerClock(by lot.Host, req *wire.ClockRequest) *wire.ClockReply {
	d := time.Duration(req.GetOffsetMs()) * time.Millisecond
	err := cmp.Or(c.CheckFaults(), checkClockOffset(d))
	if err == nil {
		c.setClock(d, by.Node, req.GetWhat())
	}
	return &wire.ClockReply{Verdict: peer.EncodeResult(err)}
}

// setClock sets the clock of this node wrong by d, or right if d is 0. by is the node at which a user gave
// the command. setClock reports whether the clock was wrong before.
func (c *Controller) setClock(d time.Duration, by, command string) (wrong bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cfg.Clock.offset.Store(int64(d))
	old := c.clockFault
	c.clockFault = nil
	if old != nil {
		c.publish(*old, news.FaultChanged{Transition: news.Healed, By: by, Replaced: d != 0})
	}
	if d != 0 {
		f := Fault{ID: rand.Uint64(), What: peer.Clip(command), By: by, Since: c.cfg.Clock.now(), Node: c.cfg.Self}
		c.clockFault = &f
		c.publish(f, news.FaultChanged{Transition: news.Injected, By: by})
	}
	return old != nil
}
