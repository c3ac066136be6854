package fault

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/peer"
)

const (
	callTimeout = time.Second           // limits a call to another node
	killTimeout = time.Second           // limits the wait until a killed process is gone
	healTimeout = 3 * time.Second       // limits the wait until nodes see each other alive after a heal
	pauseDelay  = 50 * time.Millisecond // between answering a node that asks to be paused, and pausing it
	killDelay   = 10 * time.Millisecond // between answering a kill request and ending this process
	maxMessage  = 4 << 20               // the size of the largest request, in bytes
)

// An rpc is a request that one Controller sends to the Controllers of several nodes.
type rpc[Request, Reply any] struct {
	path string
	call func(*peer.Link, context.Context, *connect.Request[Request]) (*connect.Response[Reply], error)
	// handle carries out the request on the node of c. by is the process that has sent the request.
	handle func(c *Controller, by lot.Host, r *Request) *Reply
}

var (
	injectRPC = rpc[wire.InjectRequest, wire.InjectReply]{
		path:   wireconnect.PeerInjectProcedure,
		call:   (*peer.Link).Inject,
		handle: (*Controller).handleInject,
	}
	healRPC = rpc[wire.HealRequest, wire.HealReply]{
		path:   wireconnect.PeerHealProcedure,
		call:   (*peer.Link).Heal,
		handle: (*Controller).handleHeal,
	}
	faultsRPC = rpc[wire.FaultsRequest, wire.FaultsReply]{
		path:   wireconnect.PeerFaultsProcedure,
		call:   (*peer.Link).Faults,
		handle: (*Controller).handleFaults,
	}
	pauseRPC = rpc[wire.PauseRequest, wire.PauseReply]{
		path:   wireconnect.PeerPauseProcedure,
		call:   (*peer.Link).Pause,
		handle: (*Controller).handlePause,
	}
	resumeRPC = rpc[wire.ResumeRequest, wire.ResumeReply]{
		path:   wireconnect.PeerResumeProcedure,
		call:   (*peer.Link).Resume,
		handle: (*Controller).handleResume,
	}
	clockRPC = rpc[wire.ClockRequest, wire.ClockReply]{
		path:   wireconnect.PeerClockProcedure,
		call:   (*peer.Link).Clock,
		handle: (*Controller).handleClock,
	}
	killRPC = rpc[wire.KillRequest, wire.KillReply]{
		path:   wireconnect.PeerKillProcedure,
		call:   (*peer.Link).Kill,
		handle: (*Controller).handleKill,
	}
)

// Handlers returns the handlers for requests from the Controllers of other nodes. The keys are the URL paths. The
// server of this node must include the handlers.
func (c *Controller) Handlers() map[string]http.Handler {
	return map[string]http.Handler{
		injectRPC.path: injectRPC.handler(c),
		healRPC.path:   healRPC.handler(c),
		faultsRPC.path: faultsRPC.handler(c),
		pauseRPC.path:  pauseRPC.handler(c),
		resumeRPC.path: resumeRPC.handler(c),
		clockRPC.path:  clockRPC.handler(c),
		killRPC.path:   killRPC.handler(c),
	}
}

func (r rpc[Request, Reply]) handler(c *Controller) http.Handler {
	return connect.NewUnaryHandler(r.path, func(ctx context.Context, req *connect.Request[Request]) (*connect.Response[Reply], error) {
		id := peer.Caller(ctx)
		caller := lot.Host{Node: id.Name, Incarnation: id.Incarnation}
		return connect.NewResponse(r.handle(c, caller, req.Msg)), nil
	}, connect.WithReadMaxBytes(maxMessage))
}

// send sends a request to a member, which may be this node. Injected faults do not affect the request. A refusal counts
// as an error. send also returns the member with the incarnation that has answered.
func (r rpc[Request, Reply]) send(
	ctx context.Context, c *Controller, to cluster.Member, req *Request,
) (reply *Reply, _ cluster.Member, err error) {
	if to.Self {
		reply = r.handle(c, c.cfg.Bus.Self, req)
	} else {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		link := c.cfg.Direct.Link(to)
		defer link.Close()
		response, err := r.call(link, ctx, connect.NewRequest(req))
		if err != nil {
			return nil, to, err
		}
		reply = response.Msg
		to.Incarnation = link.Peer().Incarnation
	}
	if r, ok := any(reply).(interface{ GetVerdict() *wire.Result }); ok {
		err = peer.DecodeResult(r.GetVerdict())
	}
	return reply, to, err
}

// multicast sends the same request to several members at once. The keys of replies and failed are their names. If a name
// has several processes, each address gets one call, and a reply counts more than a failure.
func (r rpc[Request, Reply]) multicast(
	ctx context.Context, c *Controller, to []cluster.Member, req *Request,
) (replies map[string]*Reply, failed map[string]error) {
	replies = make(map[string]*Reply)
	failed = make(map[string]error)
	var mu sync.Mutex
	var calls sync.WaitGroup
	for i, m := range to {
		if slices.ContainsFunc(to[:i], func(o cluster.Member) bool { return o.Name == m.Name && o.Addr == m.Addr }) {
			continue
		}
		calls.Go(func() {
			reply, _, err := r.send(ctx, c, m, req)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[m.Name] = err
			} else {
				replies[m.Name] = reply
			}
		})
	}
	calls.Wait()
	for name := range replies {
		delete(failed, name)
	}
	return replies, failed
}

// isRefusal reports whether the called node has answered, and has refused the request.
func isRefusal(err error) bool {
	_, ok := errors.AsType[*lot.Refusal](err)
	return ok
}

// userError turns the error of a call to a member into an error for the user. It returns nil for nil.
func userError(m cluster.Member, err error) error {
	switch {
	case err == nil || isRefusal(err):
		return err
	case peer.IsGone(err):
		return lot.Refuse(lot.Unreachable, `%s has failed; "members" lists the nodes`, m.Name)
	}
	return lot.Refuse(lot.Unreachable, `%s does not answer; if it is paused, type "resume %[1]s"`, m.Name)
}
