package fault

import (
	"cmp"
	"context"
	"errors"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/event"
	"parking/node/wait"
)

// Kill makes the named node exit without leaving the cluster, like kill -9. An empty name means this node.
func (c *Controller) Kill(ctx context.Context, name string) error {
	if err := c.CheckFaults(); err != nil {
		return err
	}
	if name == "" || name == c.cfg.Self {
		c.exit(c.cfg.Self)
		return nil
	}
	if err := cmp.Or(c.cfg.Ready(ctx), c.checkNames(name)); err != nil {
		return err
	}
	res := c.sync(ctx, named(name))[name]
	if res.isSilent() { // it may be paused, and has to be running to handle the request
		resumed, _, _ := c.resumeEverywhere(ctx, &wire.ResumeRequest{Nodes: []string{name}})
		if len(resumed) > 0 {
			_ = c.awaitResumed(ctx, name)
			res = c.sync(ctx, named(name))[name]
			if res.isSilent() {
				return lot.Refuse(lot.Unreachable, "%s was resumed, but does not answer, so it was not killed; "+
					`if it has missed a cookie rotation, type "kill-node" at its own prompt`, name)
			}
		}
	}
	if res.err != nil {
		return userError(res.Member, res.err)
	}
	_, _, err := killRPC.send(ctx, c, res.Member, &wire.KillRequest{})
	if isRefusal(err) || errors.Is(err, peer.ErrDial) {
		return userError(res.Member, err)
	}
	// The process may exit before or after its reply gets out, so only a refused connection confirms the kill.
	link := c.cfg.Direct.Link(res.Member)
	defer link.Close()
	deadline := time.Now().Add(killTimeout)
	for time.Now().Before(deadline) {
		if !wait.For(ctx, killDelay/2) {
			break
		}
		if link.RefusesConnections() {
			c.recordExit(res.Host(), dead)
			return nil
		}
	}
	if err == nil {
		return nil // a supervisor may already have restarted it
	}
	return lot.Refuse(lot.Unknown, "unknown: %s was told to die and has not answered; "+
		`"members" says whether it is alive, and "resume %s" continues it if it is paused`, name, name)
}

func (c *Controller) handleKill(by lot.Host, _ *wire.KillRequest) *wire.KillReply {
	err := c.CheckFaults()
	if err == nil {
		time.AfterFunc(killDelay, func() { c.exit(by.Node) })
	}
	return &wire.KillReply{Result: peer.EncodeResult(err)}
}

func (c *Controller) exit(by string) {
	c.cfg.Bus.End.Emit(event.End{KilledBy: by})
	c.cfg.Die()
}
