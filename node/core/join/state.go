package join

import (
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
)

// joinState records this node's handshakes in both directions. Its fields are independent and never cleared.
type joinState struct {
	joined     atomic.Bool // this node has joined a ready node
	acceptedAt time.Time   // when another node first accepted this one; written only during Start

	acceptedStarter atomic.Bool                    // this node has accepted a node that was still starting
	lastReadyCaller atomic.Pointer[cluster.Member] // the ready node that this one accepted most recently
}

func (s *joinState) hasJoined() bool { return s.joined.Load() }

func (s *joinState) markJoined() { s.joined.Store(true) }

func (s *joinState) markAccepted() {
	if s.acceptedAt.IsZero() {
		s.acceptedAt = time.Now()
	}
}

func (s *joinState) noteStartingCaller() { s.acceptedStarter.Store(true) }

func (s *joinState) noteReadyCaller(m cluster.Member) { s.lastReadyCaller.Store(&m) }

// startedAlone reports whether no node accepted this one during its startup, and none has started by joining it.
func (s *joinState) startedAlone() bool { return s.acceptedAt.IsZero() && !s.acceptedStarter.Load() }

// lotState records what this node knows about whether its replica holds the cluster's lot. The flags are independent;
// lacksLot and offersLot combine them.
type lotState struct {
	held    atomic.Bool // the lot was loaded from disk, or pulled from a node that offered it
	pulled  atomic.Bool // it was pulled from a node that was also ready; never cleared
	awaited atomic.Bool // at some point, another member may have had a lot that this node lacked; never cleared
	gone    atomic.Bool // the latest census found no member that may have it
}

func (s *lotState) isHeld() bool    { return s.held.Load() }
func (s *lotState) isPulled() bool  { return s.pulled.Load() }
func (s *lotState) isAwaited() bool { return s.awaited.Load() }
func (s *lotState) isGone() bool    { return s.gone.Load() }

func (s *lotState) setHeld(hasLot bool) { s.held.Store(hasLot) }

func (s *lotState) setGone(isGone bool) { s.gone.Store(isGone) }

func (s *lotState) markHeld() { s.held.Store(true) }

func (s *lotState) markPulled() {
	s.held.Store(true)
	s.pulled.Store(true)
}

// markStale stops this node from offering its copy, because a running node may have a newer one.
func (s *lotState) markStale() { s.held.Store(false) }

func (s *lotState) markAwaited() { s.awaited.Store(true) }

// syncState tracks the progress of the initial sync. Start fills it in. Once the node is ready, the search owns
// hasFullState and pullMissing owns unsynced.
type syncState struct {
	hasFullState bool       // this node has pulled the full state of at least one node
	unsynced     []lot.Host // members that replied during Start, but whose state is still missing
}
