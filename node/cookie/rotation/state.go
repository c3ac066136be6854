package rotation

import (
	"time"

	"parking/lot"
	"parking/node/cookie"
)

const (
	// LockLease is how long a node refuses other rotations after it has taken a step of one. If this lock did not
	// expire, a coordinator that dies would prevent all later rotations.
	LockLease = 30 * time.Second
	// stagedTTL is how long a node accepts the next cookie while no other node uses it. It is much longer than a
	// rotation takes. After this time the node forgets the cookie. If it used the cookie later, it could not connect to
	// nodes that have already forgotten it.
	stagedTTL = 10 * time.Minute
	// formerTTL is how long a node accepts the former cookie if the coordinator does not order it to drop the cookie.
	formerTTL = time.Minute
	// closeDelay is the time between dropping a cookie and closing the connections made with it. Calls
	// on these connections can end in that time.
	closeDelay = 5 * time.Second
)

var errInUse = lot.Refuse(lot.Refused, "that is the cookie in use already; give another one")

// A state says how far a rotation is on one node. The keys of the cookies are in the node's cookie.Ring. A state never
// changes: the method step returns the next state as a new value. step uses no clock, network or disk.
type state struct {
	staged     string            // the next cookie, if the ring accepts it already
	deadline   time.Time         // when to drop the second cookie; without a second cookie, when to close old connections
	retirement cookie.Retirement // when the former cookie was replaced, and by which node

	rotation    uint64    // random number of the latest rotation
	coordinator string    // node that coordinates the latest rotation
	lockedUntil time.Time // when another rotation may begin
}

// An inputKind says what has happened.
type inputKind int

const (
	tick   inputKind = iota // time has passed
	follow                  // another node has proved that it uses the staged cookie
	adopt                   // the user changes the cookie of this node alone

	// The coordinator of a rotation orders these steps:
	stage // accept the next cookie beside the current one
	use   // use the next cookie, and still accept the former one
	drop  // refuse the former cookie or, if the rotation was cancelled, the staged one
)

// An input is an event that may change the state.
type input struct {
	kind        inputKind
	rotation    uint64 // the random number of the rotation; 0 if the input does not come from a rotation
	coordinator string
	fingerprint string       // the fingerprint of the cookie
	text        string       // the cookie; empty for follow and drop
	keys        *cookie.Keys // the keys of the cookie; nil for follow and drop
}

// effects lists what the node must do after an input.
type effects struct {
	ringChanged    bool   // announce that the node now accepts other cookies than before
	primaryChanged bool   // announce that the node now uses the next cookie
	closeConns     bool   // close the connections that were made with dropped cookies
	save           string // write this cookie to the store for the next start
}

// step changes the cookies in the ring after an input. It returns the next state, and what else the node must do. An
// error means that the node refuses the input and keeps its state.
func (s state) step(now time.Time, ring *cookie.Ring, in input) (next state, eff effects, err error) {
	secondary, isStaged := ring.Beside()
	isPrimary := ring.InUse().Fingerprint() == in.fingerprint
	isSecondary := secondary != nil && secondary.Fingerprint() == in.fingerprint
	next = s
	switch in.kind {
	case tick:
		switch {
		case s.deadline.IsZero() || now.Before(s.deadline):
		case secondary != nil:
			next.drop(now, ring, &eff)
		default:
			next.deadline = time.Time{}
			eff.closeConns = true
		}
	case follow:
		if isSecondary && isStaged {
			next.use(now, ring, &eff)
		}
	case adopt, stage, use:
		if by := s.activeCoordinator(now); by != "" && s.rotation != in.rotation {
			return s, eff, lot.Refuse(lot.Refused, "a rotation started by %s is under way; try again in a moment", by)
		}
		if isPrimary && in.kind != use {
			return s, eff, errInUse
		}
		next.rotation = in.rotation
		next.coordinator = in.coordinator
		if in.kind != adopt {
			next.lockedUntil = now.Add(LockLease)
		}
		if isPrimary { // the node has switched already: another node used the cookie, or the order comes again
			eff.save = in.text
			break
		}
		if !isSecondary || !isStaged {
			next.drop(now, ring, &eff)
			_ = ring.Stage(in.keys) // fails only if this cookie is in use already
			eff.ringChanged = true
		}
		next.staged = in.text
		next.deadline = now.Add(stagedTTL)
		if in.kind != stage {
			next.use(now, ring, &eff)
		}
	case drop:
		// Ignore an order of an old rotation. Also ignore an order to drop the cookie in use. The node receives such an
		// order if it has missed the step "use".
		if s.rotation != in.rotation || isPrimary {
			break
		}
		if isSecondary {
			next.drop(now, ring, &eff)
		}
		next.lockedUntil = time.Time{}
	}
	return next, eff, nil
}

// use makes the staged cookie the current one.
func (s *state) use(now time.Time, ring *cookie.Ring, eff *effects) {
	next, _ := ring.Beside()
	ring.Use(next.Fingerprint())
	eff.ringChanged = true
	eff.primaryChanged = true
	eff.save = s.staged
	s.retirement = cookie.Retirement{At: now, By: s.coordinator}
	s.deadline = now.Add(formerTTL)
}

// drop makes the node stop accepting its second cookie, if there is one.
func (s *state) drop(now time.Time, ring *cookie.Ring, eff *effects) {
	if secondary, _ := ring.Beside(); secondary != nil {
		ring.Drop(secondary.Fingerprint(), s.retirement)
		eff.ringChanged = true
		s.deadline = now.Add(closeDelay)
	}
}

// activeCoordinator returns the coordinator of the rotation that has locked this node, or "" without a lock.
func (s state) activeCoordinator(now time.Time) (coordinator string) {
	if now.Before(s.lockedUntil) {
		return s.coordinator
	}
	return ""
}
