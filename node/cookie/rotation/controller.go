// Package rotation changes the cluster's cookie, the secret that all nodes share, while the
// cluster runs.
//
// One node coordinates a rotation. All nodes take each step before any node takes the next one:
//
//  1. stage: accept the next cookie beside the current one;
//  2. use: use the next cookie, and still accept the former one;
//  3. drop: refuse the former cookie.
//
// So any two nodes have a cookie in common at any moment. If the coordinator dies, the other nodes finish the rotation
// without it: a node starts to use the staged cookie when it meets a node that already uses this cookie.
package rotation

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/event"
)

// A CookieStore keeps the cookie for the next start of this node. Its methods may wait for a disk.
// Only one goroutine at a time calls Keep. An error's text must be one line.
type CookieStore interface {
	Source() string            // returns the store's name for users, such as "--cookie" or "the file NAME"
	Check(cookie string) error // returns why Keep would fail, and changes nothing
	Keep(cookie string) error  // replaces the cookie in the store
	Load() (string, error)     // returns the cookie that is in the store now
}

// noStore stands for a missing CookieStore. Its methods Check and Keep always fail.
type noStore struct{}

func (noStore) Source() string        { return "its configuration" }
func (noStore) Check(string) error    { return errors.New("its next start needs the new cookie") }
func (s noStore) Keep(c string) error { return s.Check(c) }
func (noStore) Load() (string, error) { return "", nil }

// A Config has the dependencies of a Controller. They all belong to the same node.
type Config struct {
	Self   string
	Ring   *cookie.Ring                       // the cookies that the node accepts and uses
	Store  CookieStore                        // nil if no store can keep a new cookie
	Derive func(string) (*cookie.Keys, error) // cookie.Derive, except in tests

	Ready   func(context.Context) error // blocks until the node has joined
	Members func() []cluster.Member     // sorted by name
	Client  func(name string) (wireconnect.PeerClient, bool)

	// The controller calls Changed after each change of the accepted cookies. use is true if the
	// cookie in use has changed, too.
	Changed func(use bool)

	Bus *event.Bus
	Log *slog.Logger
}

// A Controller takes part in all rotations of the cluster's cookie. It coordinates the rotations that its node's user
// starts.
type Controller struct {
	cfg      Config
	mu       sync.Mutex // held while an input changes the state
	state    atomic.Pointer[state]
	deadline *time.Timer // fires at the state's deadline
	derived  atomic.Pointer[derivation]
}

// A derivation is a cookie with its keys.
type derivation struct {
	text string
	keys *cookie.Keys
}

// New returns the controller of a node that has not taken part in a rotation since its start.
func New(cfg Config) *Controller {
	if cfg.Store == nil {
		cfg.Store = noStore{}
	}
	c := &Controller{cfg: cfg, deadline: time.NewTimer(0)}
	c.deadline.Stop()
	c.state.Store(new(state))
	return c
}

// Run does the parts of a rotation that need no order from the coordinator. It drops a second cookie when the lease of
// this cookie ends. Some seconds after each drop, it closes the connections that were made with the dropped cookie. It
// also switches to the next cookie when another node already uses it. Run returns when ctx ends.
func (c *Controller) Run(ctx context.Context) {
	for {
		var in input // of kind tick, unless another node uses the staged cookie
		select {
		case <-ctx.Done():
			return
		case <-c.deadline.C:
		case <-c.cfg.Ring.Ahead():
			if keys, ok := c.cfg.Ring.Seen(); ok {
				in = input{kind: follow, fingerprint: keys.Fingerprint()}
			}
		}
		_, _ = c.apply(ctx, in)
	}
}

// apply passes an input to the state machine and carries out the resulting actions. The error saveErr
// says why the store could not keep the new cookie.
func (c *Controller) apply(ctx context.Context, in input) (saveErr, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return nil, lot.Refuse(lot.Unreachable, "the change of the cookie timed out, because the node is busy; try again")
	}
	ring := c.cfg.Ring
	store := c.cfg.Store
	next, eff, err := c.state.Load().step(time.Now(), ring, in)
	if err != nil {
		return nil, err
	}
	c.state.Store(&next)
	if !next.deadline.IsZero() {
		c.deadline.Reset(time.Until(next.deadline))
	}
	if eff.ringChanged {
		c.cfg.Changed(eff.primaryChanged)
		c.cfg.Log.Info("changed cookies", "accepted", ring.Fingerprints(), "by", next.coordinator)
	}
	if eff.closeConns {
		closed := ring.Sever()
		if closed > 0 { // these connections came from nodes that still used the former cookie
			c.cfg.Log.Warn("connections by the former cookie were cut", "connections", closed)
		}
	}
	if eff.save != "" {
		saveErr = store.Keep(eff.save)
	}
	if eff.primaryChanged && next.coordinator != c.cfg.Self {
		note := "it is kept in " + store.Source()
		if saveErr != nil {
			note = saveErr.Error()
		}
		c.cfg.Bus.Notice("%s has rotated the cluster's cookie; %s", next.coordinator, note)
	}
	return saveErr, nil
}

// A Cookie describes a node's cookie without revealing it.
type Cookie struct {
	Fingerprint string   // fingerprint of the cookie in use
	Accepted    []string // fingerprints of all accepted cookies, the one in use first
	Staged      string   // fingerprint of the next cookie, if the node accepts it already
	Former      string   // fingerprint of the previous cookie, while the node still accepts it
	Source      string   // the store from which the next start reads its cookie
	Rotating    string   // the node that coordinates a rotation now, if there is one
}

// Cookie describes this node's cookie.
func (c *Controller) Cookie(ctx context.Context) (Cookie, error) {
	if err := c.cfg.Ready(ctx); err != nil {
		return Cookie{}, err
	}
	accepted := c.cfg.Ring.Fingerprints()
	k := Cookie{Fingerprint: accepted[0], Accepted: accepted, Source: c.cfg.Store.Source(), Rotating: c.Rotating()}
	secondary, isStaged := c.cfg.Ring.Beside()
	switch {
	case isStaged:
		k.Staged = secondary.Fingerprint()
	case secondary != nil:
		k.Former = secondary.Fingerprint()
	}
	return k, nil
}

// Rotating returns the name of the node that coordinates a rotation now, or "" without a rotation.
func (c *Controller) Rotating() string { return c.state.Load().activeCoordinator(time.Now()) }

// AcceptCookie changes the cookie of this node alone, so that a node that missed a rotation can rejoin the
// cluster. If text is empty, the new cookie comes from the node's store. The error saveErr says why the
// store could not keep the new cookie.
func (c *Controller) AcceptCookie(ctx context.Context, text string) (fingerprint string, saveErr, err error) {
	if err := c.cfg.Ready(ctx); err != nil {
		return "", nil, err
	}
	if text == "" {
		text, err = c.cfg.Store.Load()
		if err != nil {
			return "", nil, lot.Refuse(lot.Usage, "%v; give a file: cookie accept FILE", err)
		}
	}
	if text == "" {
		return "", nil, lot.Refuse(lot.Usage, "this node has no cookie file; give one: cookie accept FILE")
	}
	in := input{kind: adopt, coordinator: c.cfg.Self}
	if err := c.setCookie(&in, text); err != nil {
		return "", nil, err
	}
	saveErr, err = c.apply(ctx, in)
	return in.fingerprint, saveErr, err
}

// derive returns the keys of a cookie. It remembers its last result: the steps of a rotation name the same cookie and
// have a time limit, and deriving is slow on purpose.
func (c *Controller) derive(text string) (*cookie.Keys, error) {
	if last := c.derived.Load(); last != nil && last.text == text {
		return last.keys, nil
	}
	keys, err := c.cfg.Derive(text)
	if err != nil {
		return nil, lot.Refuse(lot.Usage, "%v", err)
	}
	c.derived.Store(&derivation{text, keys})
	return keys, nil
}

// setCookie derives the keys of a cookie, and stores the cookie and the keys in an input.
func (c *Controller) setCookie(in *input, text string) error {
	keys, err := c.derive(text)
	if err != nil {
		return err
	}
	in.fingerprint = keys.Fingerprint()
	in.text = text
	in.keys = keys
	return nil
}

// A Server handles the steps of rotations that other nodes coordinate.
type Server struct {
	wireconnect.PeerHandler // answers all other calls
	Rotations               *Controller
}

// Cookie carries out one step of a rotation. If the request has no caller, this node itself coordinates the rotation.
func (s Server) Cookie(ctx context.Context, req *connect.Request[wire.CookieRequest]) (*connect.Response[wire.CookieReply], error) {
	in := input{rotation: req.Msg.GetRotation(), coordinator: cmp.Or(peer.Caller(ctx).Name, s.Rotations.cfg.Self)}
	var err error
	switch step := req.Msg.GetStep().(type) {
	case *wire.CookieRequest_Stage:
		in.kind = stage
		err = s.Rotations.setCookie(&in, string(step.Stage))
	case *wire.CookieRequest_Use:
		in.kind = use
		err = s.Rotations.setCookie(&in, string(step.Use))
	case *wire.CookieRequest_Drop:
		in.kind = drop
		in.fingerprint = step.Drop
	case *wire.CookieRequest_Forget:
		in.kind = drop
		in.fingerprint = step.Forget
	default:
		err = lot.Refuse(lot.Usage, "%s does not know this step of a rotation; give all nodes the same version of parking",
			s.Rotations.cfg.Self)
	}
	var saveErr error
	if err == nil {
		saveErr, err = s.Rotations.apply(ctx, in)
	}
	if in.kind == stage && err == nil {
		saveErr = s.Rotations.cfg.Store.Check(in.text)
	}
	reply := &wire.CookieReply{
		Verdict: peer.EncodeResult(err),
		Source:  peer.ValidText(s.Rotations.cfg.Store.Source()),
		Kept:    saveErr == nil,
	}
	if saveErr != nil {
		reply.Why = peer.ValidText(saveErr.Error())
	}
	return connect.NewResponse(reply), nil
}
