// Package rotation replaces the cookie, the cluster's shared secret, without downtime.
//
// The node where the user starts a rotation is its coordinator, and takes every live node's keyring through three
// steps:
//
//  1. stage: accept the new cookie as a secondary;
//  2. use: make it the primary, and keep accepting the old one;
//  3. drop: stop accepting the old one.
//
// No node switches until all have staged, so any two participants always share a cookie. Steps are idempotent. If the
// coordinator dies after any of the other nodes has switched, the rest follow as they meet a peer that uses the new
// cookie, and the old one expires. If none has switched, the staged cookie expires instead.
//
// Start with the per-node state machine in state.go, then read coordinator.go.
package rotation

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/event"
)

// A CookieStore persists the cookie across restarts. Its methods may block on disk I/O, and their error messages must
// fit on one line. Calls to Keep are serialised.
type CookieStore interface {
	Source() string            // describes the store to users, such as "--cookie" or "the file NAME"
	Check(cookie string) error // a dry run of Keep
	Keep(cookie string) error  // replaces the stored cookie
	Load() (string, error)     // returns the stored cookie
}

// noStore stands in for a nil Config.Store, and can't save anything.
type noStore struct{}

func (noStore) Source() string        { return "its configuration" }
func (noStore) Check(string) error    { return errors.New("its next start needs the new cookie") }
func (s noStore) Keep(c string) error { return s.Check(c) }
func (noStore) Load() (string, error) { return "", nil }

// Config holds a Controller's dependencies. See node.Node.attachLab for how a node wires them up.
type Config struct {
	Self   string
	Ring   *cookie.Ring
	Store  CookieStore                        // nil if the cookie can't be persisted
	Derive func(string) (*cookie.Keys, error) // cookie.Derive, except in tests

	Ready   func(context.Context) error // blocks until the node has finished starting
	Members func() []cluster.Member     // sorted by name
	Client  func(name string) (wireconnect.PeerClient, bool)

	// Changed is called, with the Controller's lock held, after the ring changes. use reports whether the primary
	// cookie changed.
	Changed func(use bool)

	Bus *event.Bus
	Log *slog.Logger
}

// A Controller runs one node's part in every rotation, and coordinates the rotations started on that node.
type Controller struct {
	cfg      Config
	mu       sync.Mutex // serialises apply; state can be read without it
	state    atomic.Pointer[state]
	deadline *time.Timer // fires at state.deadline
	derived  atomic.Pointer[derivation]
}

type derivation struct {
	text string
	keys *cookie.Keys
}

// New returns an idle Controller. It starts no goroutines; see [Controller.Run].
func New(cfg Config) *Controller {
	if cfg.Store == nil {
		cfg.Store = noStore{}
	}
	c := &Controller{cfg: cfg, deadline: time.NewTimer(0)}
	c.deadline.Stop()
	c.state.Store(new(state))
	return c
}

// Run makes the transitions that don't depend on the coordinator, until ctx is done. It switches to the staged cookie
// when a peer is seen using it, drops an expired secondary cookie, and closes a dropped cookie's connections after a
// short delay.
func (c *Controller) Run(ctx context.Context) {
	for {
		var in input // the zero input is a tick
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

// apply feeds an input to the state machine and carries out the effects. A failure to persist the new cookie doesn't
// undo the step, so it is returned separately as saveErr.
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
		if closed > 0 {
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

// A Cookie describes a node's keyring by fingerprint, without revealing any secret.
type Cookie struct {
	Fingerprint string   // the primary cookie
	Accepted    []string // all accepted cookies, primary first
	Staged      string   // the next cookie, if one is staged
	Former      string   // the previous primary, if it is still accepted
	Source      string   // where the node will read its cookie on restart
	Rotating    string   // the coordinator of the rotation in progress, if any
}

// Cookie waits until the node is ready, then describes its keyring.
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

// Rotating returns the name of the coordinator of the rotation in progress, or "" if there is none.
func (c *Controller) Rotating() string { return c.state.Load().activeCoordinator(time.Now()) }

// AcceptCookie switches this node, and no other, to the given cookie so that it can rejoin after missing a rotation. If
// text is empty, the cookie is reloaded from the store. A non-nil saveErr means that the node has switched but couldn't
// persist the cookie.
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

// derive wraps Config.Derive with a one-entry cache. Key derivation is deliberately slow, and the stage and use steps
// both carry the same cookie and run under a timeout.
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

// A Server adds the Cookie RPC, through which a coordinator drives this node, to an existing handler.
type Server struct {
	wireconnect.PeerHandler // serves all other RPCs
	Rotations               *Controller
}

// Cookie applies one step of a rotation. The coordinator is the caller, or this node if ctx carries no caller. Refusals
// are reported in the reply, so the error is always nil.
func (s Server) Cookie(ctx context.Context, req *wire.CookieRequest) (*wire.CookieReply, error) {
	in := input{rotation: req.GetRotation(), coordinator: cmp.Or(peer.Caller(ctx).Name, s.Rotations.cfg.Self)}
	var err error
	switch step := req.GetStep().(type) {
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
		Result: peer.EncodeResult(err),
		Source: peer.ValidText(s.Rotations.cfg.Store.Source()),
		Kept:   saveErr == nil,
	}
	if saveErr != nil {
		reply.Why = peer.ValidText(saveErr.Error())
	}
	return reply, nil
}
