package rotation

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/cookie"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	stepTimeout    = 5 * time.Second        // limits the time in which all nodes take one step
	forgetTimeout  = time.Second            // limits the time in which all nodes forget a cancelled cookie
	useAttempts    = 3                      // how often the coordinator sends the step "use" to a silent node
	packetLifetime = 200 * time.Millisecond // how long a gossip packet with the former encryption may take to arrive
)

// A Result says which cookie a rotation has replaced, and how the rotation went at each node.
type Result struct {
	From, To string // fingerprints of the former and the new cookie
	Nodes    []NodeResult
}

// A NodeResult describes how a rotation went at one node.
type NodeResult struct {
	Node   string
	Turned bool   // the node uses the new cookie
	Kept   bool   // the node's next start will also use the new cookie
	Source string // the store from which the next start reads its cookie
	Why    string // the reason if Turned or Kept is false
	Away   bool   // the node had failed before the rotation
}

// RotateCookie makes all live nodes use a new cookie, without breaking their connections. If next is empty, the new
// cookie is random, and at least one node must be able to keep it for its next start.
//
// An error means that no node has changed its cookie. Once a node has changed its cookie, the rotation goes
// on even if ctx ends, and the result names the nodes that missed it. RotateCookie waits at most five seconds for the
// replies to each request.
func (c *Controller) RotateCookie(ctx context.Context, next string) (r Result, err error) {
	if err := c.cfg.Ready(ctx); err != nil {
		return r, err
	}
	isGenerated := next == ""
	if isGenerated {
		next = cookie.Random()
	}
	to, err := c.derive(next)
	if err != nil {
		return r, err
	}
	r.From = c.cfg.Ring.InUse().Fingerprint()
	r.To = to.Fingerprint()
	if r.From == r.To {
		return r, errInUse
	}
	co := &coordinator{Controller: c, rotation: rand.Uint64(), replies: make(map[string]reply)}
	start := time.Now()
	err = co.stage(ctx, next, isGenerated)
	if err == nil {
		isTooLate := ctx.Err() != nil || time.Since(start) > LockLease/2
		if isTooLate {
			err = lot.Refuse(lot.Timeout, "the nodes took too long; nothing was changed; try again")
		}
	}
	ctx = context.WithoutCancel(ctx)
	if err != nil { // a node that does not get this request forgets the staged cookie after stagedTTL
		co.sendStep(ctx, forgetTimeout, co.nodes(), &wire.CookieRequest{Step: &wire.CookieRequest_Forget{Forget: r.To}})
		return r, err
	}
	for name := range co.replies {
		co.replies[name] = reply{}
	}
	for range useAttempts {
		useNext := &wire.CookieRequest{Step: &wire.CookieRequest_Use{Use: []byte(next)}}
		co.sendStep(ctx, stepTimeout, co.pendingNodes(), useNext)
	}
	r.Nodes = co.results(isGenerated)
	wait.For(ctx, packetLifetime)
	co.sendStep(ctx, stepTimeout, co.nodes(), &wire.CookieRequest{Step: &wire.CookieRequest_Drop{Drop: r.From}})
	return r, nil
}

// A coordinator sends the steps of one rotation to all nodes.
type coordinator struct {
	*Controller
	rotation uint64
	mu       sync.Mutex       // guards replies during a step
	replies  map[string]reply // the latest reply of each node, by name
}

// A reply is the answer of a node to the current step. Turned is true if the node has taken the step.
type reply struct {
	NodeResult
	err error // the reason if Turned is false
}

// nodes returns the names of all nodes that take part in the rotation, sorted.
func (co *coordinator) nodes() []string { return slices.Sorted(maps.Keys(co.replies)) }

// pendingNodes returns the sorted names of the nodes that have not taken the current step. It includes nodes
// that have joined the cluster since the last step.
func (co *coordinator) pendingNodes() []string {
	for _, m := range co.cfg.Members() {
		if _, known := co.replies[m.Name]; !known && m.Status == member.Alive {
			co.replies[m.Name] = reply{}
		}
	}
	return slices.DeleteFunc(co.nodes(), func(name string) bool { return co.replies[name].Turned })
}

// sendStep sends a step to the named nodes at the same time and waits for their replies.
func (co *coordinator) sendStep(ctx context.Context, timeout time.Duration, names []string, step *wire.CookieRequest) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	step.Rotation = co.rotation
	var calls sync.WaitGroup
	for _, name := range names {
		calls.Go(func() {
			r := co.call(ctx, name, step)
			co.mu.Lock()
			defer co.mu.Unlock()
			co.replies[name] = r
		})
	}
	calls.Wait()
}

// call sends a step to one node, which may be this node itself.
func (co *coordinator) call(ctx context.Context, name string, step *wire.CookieRequest) reply {
	rpc := Server{Rotations: co.Controller}.Cookie
	if name != co.cfg.Self {
		client, ok := co.cfg.Client(name)
		if !ok {
			return reply{err: peer.ErrDial}
		}
		rpc = client.Cookie
	}
	r, err := rpc(ctx, connect.NewRequest(step))
	if err == nil {
		err = peer.DecodeResult(r.Msg.GetVerdict())
	}
	if err != nil {
		co.cfg.Log.Info("a node has not taken a step of the rotation", "node", name, "err", err)
		return reply{err: err}
	}
	return reply{NodeResult: NodeResult{
		Node:   name,
		Turned: true,
		Kept:   r.Msg.GetKept(),
		Source: peer.ClipLine(r.Msg.GetSource()),
		Why:    peer.ClipLine(r.Msg.GetWhy()),
	}}
}

// stage makes all live nodes accept the next cookie. An error says why a node refuses. The first node by name gets the
// order before the others. That node accepts only one rotation at a time. So if several users start rotations at once,
// only one begins.
func (co *coordinator) stage(ctx context.Context, next string, isGenerated bool) error {
	names := co.pendingNodes()
	names = names[:min(1, len(names))]
	for len(names) > 0 {
		co.sendStep(ctx, stepTimeout, names, &wire.CookieRequest{Step: &wire.CookieRequest_Stage{Stage: []byte(next)}})
		if err := co.stageError(names, utf8.ValidString(next)); err != nil {
			return err
		}
		names = co.pendingNodes()
	}
	for _, r := range co.replies {
		if !isGenerated || r.Kept {
			return nil
		}
	}
	return lot.Refuse(lot.Refused,
		"no node can write a new cookie to its cookie file; put one into a file yourself and give that: cookie rotate FILE")
}

// stageError returns an error that says in one line why some of the named nodes have not staged the cookie. isText is
// false if the cookie is not UTF-8. Older versions of parking refuse such a cookie.
func (co *coordinator) stageError(names []string, isText bool) error {
	var older, textOnly, unreachable []string
	for _, name := range names {
		err := co.replies[name].err
		r, refused := errors.AsType[*lot.Refusal](err)
		switch code := connect.CodeOf(err); {
		case err == nil:
		case refused && name == co.cfg.Self:
			return r
		case refused:
			return lot.Refuse(r.Code, "%s: %s; nothing was changed", name, r.Text)
		case code == connect.CodeUnimplemented:
			older = append(older, name)
		case code == connect.CodeInvalidArgument && !isText:
			textOnly = append(textOnly, name)
		case isUnreachable(err):
			unreachable = append(unreachable, name)
		default:
			return lot.Refuse(lot.Refused, "%s cannot take the cookie: %s; nothing was changed", name, peer.ClipLine(err.Error()))
		}
	}
	switch {
	case len(older) > 0:
		return lot.Refuse(lot.Refused,
			"the older version of parking on %s cannot rotate the cookie; nothing was changed; upgrade first",
			strings.Join(older, " "))
	case len(textOnly) > 0:
		return lot.Refuse(lot.Refused, "the cookie is not UTF-8 text, and the older version of parking on %s cannot take it; "+
			"nothing was changed; upgrade first, or give a cookie of plain characters",
			strings.Join(textOnly, " "))
	case len(unreachable) > 0:
		return lot.Refuse(lot.Unreachable,
			"%s cannot be reached; nothing was changed; rotate again when members shows it alive and reachable, or failed",
			strings.Join(unreachable, " "))
	}
	return nil
}

// isUnreachable reports whether a failed RPC is down to the connection or a timeout, rather than an error from the peer.
func isUnreachable(err error) bool {
	switch connect.CodeOf(err) {
	case connect.CodeUnavailable, connect.CodeDeadlineExceeded, connect.CodeCanceled:
		return true
	}
	return !connect.IsWireError(err)
}

// results returns how the rotation went at each node. It includes nodes that had failed before the rotation.
func (co *coordinator) results(isGenerated bool) (all []NodeResult) {
	for _, m := range co.cfg.Members() {
		r, tookPart := co.replies[m.Name]
		switch {
		case r.Turned:
			all = append(all, r.NodeResult)
		case tookPart:
			all = append(all, NodeResult{Node: m.Name, Why: "it did not answer"})
		case m.Status == member.Failed:
			all = append(all, NodeResult{Node: m.Name, Away: true, Why: "it was away"})
		}
	}
	if !isGenerated || slices.ContainsFunc(all, func(n NodeResult) bool { return n.Kept }) {
		return all
	}
	for i := range all { // no store has kept the cookie, for example because the disks are full
		if all[i].Turned {
			all[i].Why = "no node could write the new cookie to its cookie file; " +
				"put one into a file yourself, and give that before a node ends: cookie rotate FILE"
		}
	}
	return all
}
