package rotation

import (
	"time"

	"parking/lot"
	"parking/node/cookie"
)

const (
	// LockLease is how long a node rejects other rotations after a stage or use step, unless the drop step comes
	// first. The lock expires so that a dead coordinator can't block rotations forever.
	LockLease = 30 * time.Second
	// stagedTTL is how long a staged cookie is kept if no peer is seen using it. It is far longer than a rotation
	// takes. On expiry the node forgets the cookie rather than switching to it, since its peers may have forgotten it
	// too.
	stagedTTL = 10 * time.Minute
	// formerTTL is how long the former primary remains accepted if the drop step never arrives.
	formerTTL = time.Minute
	// closeDelay gives in-flight RPCs time to finish before a dropped cookie's connections are closed.
	closeDelay = 5 * time.Second
)

var errInUse = lot.Refuse(lot.Refused, "that is the cookie in use already; give another one")

// A state is one node's progress through a rotation. The keys themselves are in the node's cookie.Ring. States are
// immutable, and step returns a new one.
type state struct {
	staged     string            // the most recently staged cookie, kept so that it can be saved
	deadline   time.Time         // when to drop the secondary or, if there is none, to close old connections
	retirement cookie.Retirement // recorded in the ring when the former primary is dropped

	rotation    uint64    // random ID of the latest rotation
	coordinator string    // its coordinator
	lockedUntil time.Time // other rotations are rejected until then
}

type inputKind int

const (
	tick   inputKind = iota // the deadline may have passed
	follow                  // a peer was seen using the staged cookie
	adopt                   // the user changed the cookie on this node only

	// These steps come from the coordinator.
	stage // install the cookie as the secondary
	use   // make it the primary, staging it first if necessary
	drop  // remove the former primary, or the staged cookie if the rotation was aborted
)

type input struct {
	kind        inputKind
	rotation    uint64 // the rotation's ID, or 0 for tick, follow and adopt
	coordinator string
	fingerprint string       // identifies the cookie that the input applies to
	text        string       // the cookie itself; set only for stage, use and adopt
	keys        *cookie.Keys // derived from text
}

// effects lists the side effects that step leaves to its caller.
type effects struct {
	ringChanged    bool
	primaryChanged bool
	closeConns     bool   // close connections authenticated with a dropped cookie
	save           string // a cookie to persist, if non-empty
}

// step is the state machine's transition function. It updates ring, but does no I/O and reads no clock. If it rejects
// the input, it returns an error and changes nothing.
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
		if isPrimary { // a duplicate step, or this node has already followed a peer
			eff.save = in.text
			break
		}
		if !isSecondary || !isStaged {
			next.drop(now, ring, &eff)
			_ = ring.Stage(in.keys) // Stage rejects only the primary, which was ruled out above
			eff.ringChanged = true
		}
		next.staged = in.text
		next.deadline = now.Add(stagedTTL)
		if in.kind != stage {
			next.use(now, ring, &eff)
		}
	case drop:
		// Ignore a drop from another rotation. Also ignore a drop of the primary, which happens if this node missed the
		// use step.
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

// use promotes the staged cookie, which must exist, to primary.
func (s *state) use(now time.Time, ring *cookie.Ring, eff *effects) {
	next, _ := ring.Beside()
	ring.Use(next.Fingerprint())
	eff.ringChanged = true
	eff.primaryChanged = true
	eff.save = s.staged
	s.retirement = cookie.Retirement{At: now, By: s.coordinator}
	s.deadline = now.Add(formerTTL)
}

// drop removes the secondary cookie, if any, and schedules the closing of its connections.
func (s *state) drop(now time.Time, ring *cookie.Ring, eff *effects) {
	if secondary, _ := ring.Beside(); secondary != nil {
		ring.Drop(secondary.Fingerprint(), s.retirement)
		eff.ringChanged = true
		s.deadline = now.Add(closeDelay)
	}
}

// activeCoordinator returns the coordinator that holds this node's rotation lock, or "" if the lock is free.
func (s state) activeCoordinator(now time.Time) (coordinator string) {
	if now.Before(s.lockedUntil) {
		return s.coordinator
	}
	return ""
}
