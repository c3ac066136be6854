package fault

import (
	"cmp"
	"context"
	"errors"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event"
)

// Kill ends the process of a node at once, so the node cannot leave the cluster first. An empty name means this node.
func (c *Controller) Kill(ctx context.Context, name string) error {
	if err := c.CheckFaults(); err != nil {
		return err
	}
	if name == "" || name == c.cfg.Self {
		c.endProcess(c.cfg.Self)
		return nil
	}
	if err := cmp.Or(c.cfg.Ready(ctx), c.checkNames(name)); err != nil {
		return err
	}
	a := c.sync(ctx, named(name))[name]
	if a.isSilent() { // a stopped process cannot answer
		if resumed, _, _ := c.resumeEverywhere(ctx, &wire.ResumeRequest{Nodes: []string{name}}); len(resumed) > 0 {
			_ = c.Back(ctx, name)
			if a = c.sync(ctx, named(name))[name]; a.isSilent() {
				return lot.Refuse(lot.Unreachable, "%s was resumed, but does not answer, so it was not killed; "+
					`if it has missed a cookie rotation, type "kill-node" at its own prompt`, name)
			}
		}
	}
	if a.err != nil {
		return explain(a.Member, a.err)
	}
	_, _, err := killCall.send(ctx, c, a.Member, &wire.KillRequest{})
	if isRefusal(err) || errors.Is(err, peer.ErrDial) {
		return explain(a.Member, err)
	}
	// The process ends a moment after its reply, or even before. Then its address refuses connections.
	link := c.cfg.Direct.Link(a.Member)
	defer link.Close()
	for deadline := time.Now().Add(killTimeout); time.Now().Before(deadline) && wait.For(ctx, killDelay/2); {
		if link.RefusesConnections() {
			c.noteExit(a.Host(), dead)
			return nil
		}
	}
	if err == nil {
		return nil // a supervisor may have started the node again at once
	}
	return lot.Refuse(lot.Unknown, "unknown: %s was told to die and has not answered; "+
		`"members" says whether it is alive, and "resume %s" continues it if it is paused`, name, name)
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
	c.cfg.Bus.End.Emit(event.End{Why: phrase.KilledBy + by})
	c.cfg.Die()
}
