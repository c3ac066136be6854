package fault

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/member"
)

const (
	callTimeout = time.Second           // limits a call that injects, removes or lists faults
	killTimeout = 2 * time.Second       // limits a call that kills a node
	healTimeout = 3 * time.Second       // limits the wait until nodes see each other alive after a heal
	pauseDelay  = 50 * time.Millisecond // between answering a node that asks to be paused, and pausing it
	killDelay   = 10 * time.Millisecond // between answering a kill request and ending this process
	maxMessage  = 4 << 20               // the size of the largest request or reply, in bytes
)

// A remoteCall is a request that one Controller sends to the Controllers of several nodes.
type remoteCall[Request, Reply any] struct {
	path string
	// answer carries out the request on the node of c. by is the process that has sent the request.
	answer func(c *Controller, by lot.Host, r *Request) *Reply
}

var (
	injectCall = remoteCall[wire.InjectRequest, wire.InjectReply]{wireconnect.PeerInjectProcedure, (*Controller).answerInject}
	healCall   = remoteCall[wire.HealRequest, wire.HealReply]{wireconnect.PeerHealProcedure, (*Controller).answerHeal}
	faultsCall = remoteCall[wire.FaultsRequest, wire.FaultsReply]{wireconnect.PeerFaultsProcedure, (*Controller).answerFaults}
	pauseCall  = remoteCall[wire.PauseRequest, wire.PauseReply]{wireconnect.PeerPauseProcedure, (*Controller).answerPause}
	resumeCall = remoteCall[wire.ResumeRequest, wire.ResumeReply]{wireconnect.PeerResumeProcedure, (*Controller).answerResume}
	clockCall  = remoteCall[wire.ClockRequest, wire.ClockReply]{wireconnect.PeerClockProcedure, (*Controller).answerClock}
	killCall   = remoteCall[wire.KillRequest, wire.KillReply]{wireconnect.PeerKillProcedure, (*Controller).answerKill}
)

// Handlers returns the handlers for requests from the Controllers of other nodes. The keys are the URL paths. The
// server of this node must include the handlers.
func (c *Controller) Handlers() map[string]http.Handler {
	return map[string]http.Handler{
		injectCall.path: injectCall.handler(c), healCall.path: healCall.handler(c), faultsCall.path: faultsCall.handler(c),
		pauseCall.path: pauseCall.handler(c), resumeCall.path: resumeCall.handler(c), clockCall.path: clockCall.handler(c),
		killCall.path: killCall.handler(c),
	}
}

func (r remoteCall[Request, Reply]) handler(c *Controller) http.Handler {
	return connect.NewUnaryHandler(r.path, func(ctx context.Context, req *connect.Request[Request]) (*connect.Response[Reply], error) {
		by := peer.Caller(ctx)
		return connect.NewResponse(r.answer(c, lot.Host{Node: by.Name, Incarnation: by.Incarnation}, req.Msg)), nil
	}, connect.WithReadMaxBytes(maxMessage))
}

// sendTo sends the same request to several members at once. Injected faults do not affect the request. The keys of
// replies and failed are the names of the members; a refusal counts as a failure. If this node is one of the members,
// it carries the request out first, and the others get the request only if this node accepts it.
func (r remoteCall[Request, Reply]) sendTo(
	ctx context.Context, c *Controller, to []cluster.Member, req *Request,
) (replies map[string]*Reply, failed map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	replies, failed = make(map[string]*Reply), make(map[string]error)
	var mu sync.Mutex
	add := func(name string, reply *Reply, err error) {
		if r, ok := any(reply).(interface{ GetVerdict() *wire.Result }); ok && err == nil {
			err = peer.DecodeResult(r.GetVerdict())
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failed[name] = err
		} else {
			replies[name] = reply
		}
	}
	if slices.ContainsFunc(to, func(m cluster.Member) bool { return m.Self }) {
		if add(c.cfg.Self, r.answer(c, lot.Host{Node: c.cfg.Self}, req), nil); len(failed) > 0 {
			return replies, failed
		}
	}
	var others sync.WaitGroup
	for _, m := range to {
		if !m.Self {
			others.Go(func() {
				link := c.cfg.Direct.Link(m)
				defer link.Close()
				client := connect.NewClient[Request, Reply](link.HTTP, link.URL+r.path, connect.WithReadMaxBytes(maxMessage))
				if reply, err := client.CallUnary(ctx, connect.NewRequest(req)); err != nil {
					add(m.Name, nil, err)
				} else {
					add(m.Name, reply.Msg, nil)
				}
			})
		}
	}
	others.Wait()
	return replies, failed
}

// members returns all members that have not left. It includes failed members, because they may be alive behind a broken
// link.
func (c *Controller) members() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(c.cfg.Members()), func(m cluster.Member) bool { return m.Status == member.Left })
}

// membersNamed returns the members with the given names, except members that have left.
func (c *Controller) membersNamed(names ...string) []cluster.Member {
	return slices.DeleteFunc(c.members(), func(m cluster.Member) bool { return !slices.Contains(names, m.Name) })
}

// checkNames returns an error if one of the names does not belong to a member.
func (c *Controller) checkNames(names ...string) error {
	for _, name := range names {
		if _, err := cluster.Lookup(c.cfg.Members(), name); err != nil {
			return err
		}
	}
	return nil
}

// unreachedNames returns the names of the nodes whose calls have failed, sorted. It omits dead nodes, whose addresses
// refuse connections.
func unreachedNames(failed map[string]error) []string {
	names := slices.Sorted(maps.Keys(failed))
	return slices.DeleteFunc(names, func(name string) bool { return errors.Is(failed[name], syscall.ECONNREFUSED) })
}

// refusalOf turns the error of a call into an error for the user. If the called node has refused the request, refusalOf
// returns this refusal. If the node has not answered, refusalOf returns a refusal with the given text. It returns nil
// if err is nil.
func refusalOf(err error, format string, args ...any) error {
	if _, refused := errors.AsType[*lot.Refusal](err); err == nil || refused {
		return err
	}
	return lot.Refuse(lot.Unreachable, format, args...)
}

func encodeFault(f Fault) *wire.Fault {
	w := &wire.Fault{Id: f.ID, What: peer.ValidText(f.What), By: f.By, SinceMs: f.Since.UnixMilli(), Node: f.Node}
	for l, e := range f.Links {
		w.Links = append(w.Links, &wire.Fault_Link{
			From: l.From, To: l.To, Cut: e.Cut, Drop: e.Drop, Dup: e.Dup,
			DelayUs: e.Delay.Microseconds(), JitterUs: e.Jitter.Microseconds(), DropPushes: e.DropPushes,
		})
	}
	return w
}

// maxLinks limits the links of one fault. 100 nodes have this number of links between them.
const maxLinks = 100 * 99

var errMalformed = lot.Refuse(lot.Usage, "malformed fault; give all nodes the same version of parking")

// decodeFault decodes and checks a fault. A valid fault affects either a node or links, but not both.
func decodeFault(w *wire.Fault) (f Fault, err error) {
	f = Fault{
		ID: w.GetId(), What: peer.ClipLine(w.GetWhat()), By: w.GetBy(), Since: time.UnixMilli(w.GetSinceMs()),
		Node: w.GetNode(), Links: make(map[Link]Effect),
	}
	valid := f.ID != 0 && lot.ValidName(f.By) && (f.Node == "" || lot.ValidName(f.Node))
	for _, l := range w.GetLinks() {
		e := Effect{
			Cut: l.GetCut(), Drop: l.GetDrop(), Dup: l.GetDup(),
			Delay: time.Duration(l.GetDelayUs()) * time.Microsecond, Jitter: time.Duration(l.GetJitterUs()) * time.Microsecond,
			DropPushes: l.GetDropPushes(),
		}
		err = cmp.Or(err, e.Check())
		f.Links[Link{From: l.GetFrom(), To: l.GetTo()}] = e
		valid = valid && lot.ValidName(l.GetFrom()) && lot.ValidName(l.GetTo())
	}
	if !valid || len(f.Links) > maxLinks || (len(f.Links) > 0) == (f.Node != "") {
		err = errMalformed
	}
	return f, err
}

func encodeLinks(links []Link) (out []*wire.Fault_Link) {
	for _, l := range links {
		out = append(out, &wire.Fault_Link{From: l.From, To: l.To})
	}
	return out
}

func decodeLinks(links []*wire.Fault_Link) (out []Link) {
	for _, l := range links {
		out = append(out, Link{From: l.GetFrom(), To: l.GetTo()})
	}
	return out
}
