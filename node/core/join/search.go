package join

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parking/node/member"
)

const (
	searchInterval = 2 * time.Second  // how often Join, Directory and Hello callers are tried
	maxHandshakes  = 3                // concurrent handshakes
	joinTimeout    = 30 * time.Second // for one join, including the state transfer
	maxBackoff     = 30 * time.Second // longest delay between attempts at one address
	maxTargets     = 1024             // addresses whose results are remembered
)

// A search discovers nodes that aren't members yet and joins them. Candidates come from Join, Directory, Seeds and
// incoming Hello calls. Seed lookups and handshakes run concurrently, but step applies their results one by one, so
// joins never overlap. Apart from its channels and atomics,
// a search is not safe for concurrent use.
type search struct {
	*Config
	callers  chan string // advertised addresses from incoming Hello calls
	greet    func(ctx context.Context, addr string) (*handshake, error)
	joinNode func(ctx context.Context, hs *handshake) error
	running  sync.WaitGroup

	hasJoinedConfigured atomic.Bool // a node in Join has become a member since Start

	targets   map[string]*target // keyed by address
	queue     []string           // addresses waiting for a handshake
	pending   map[string]bool    // handshakes in flight
	nextCheck time.Time          // when to retry the addresses that aren't seeds

	seeds      []string // result of the latest successful lookup
	hasSeeds   bool     // some lookup has succeeded
	seedError  string   // problem with the latest lookup, or ""
	lookingUp  bool     // a lookup is in flight
	nextLookup time.Time

	results chan func() error // callbacks from finished lookups and handshakes, for step to run
}

// A target holds what the search has learned about one address.
type target struct {
	name    string // the node that last accepted a handshake here, if any
	self    bool   // the last attempt reached this node itself
	backoff time.Duration
	next    time.Time // earliest retry, for seeds and this node's own addresses
}

// newSearch takes the Joiner's greet and joinNode methods.
func newSearch(
	cfg *Config, greet func(context.Context, string) (*handshake, error), joinNode func(context.Context, *handshake) error,
) *search {
	if cfg.Faults == nil {
		cfg.Faults = noFaults{}
	}
	return &search{
		Config:   cfg,
		callers:  make(chan string, maxCallers),
		greet:    greet,
		joinNode: joinNode,
		targets:  make(map[string]*target),
		pending:  make(map[string]bool),
		results:  make(chan func() error, maxHandshakes+1),
	}
}

func (s *search) run(ctx context.Context) {
	s.nextCheck = time.Now().Add(searchInterval)
	for ctx.Err() == nil {
		_ = s.step(ctx, s.nextCheck) // handleHandshake has already reported a refusal
	}
}

// close waits for lookups and handshakes in flight, then runs their callbacks so that their links are closed. The
// caller must cancel their context first.
func (s *search) close() {
	s.running.Wait()
	for len(s.results) > 0 {
		apply := <-s.results
		_ = apply()
	}
}

// step starts any lookup and handshakes that are due, then applies one result. It stops waiting at the given time, or
// after searchInterval if that is sooner. It returns an error only if either side refused a handshake.
func (s *search) step(ctx context.Context, until time.Time) (refusal error) {
	now := time.Now()
	if s.Seeds != nil && !s.lookingUp {
		if !now.Before(s.nextLookup) {
			s.lookingUp = true
			s.running.Go(func() {
				addrs, err := s.Seeds.Seeds(ctx)
				s.results <- func() error {
					s.storeSeeds(addrs, err)
					return nil
				}
			})
		} else if s.nextLookup.Before(until) {
			until = s.nextLookup
		}
	}
	for _, addr := range s.dueAddrs(now) {
		if !s.pending[addr] && !slices.Contains(s.queue, addr) {
			s.queue = append(s.queue, addr)
		}
	}
	for len(s.queue) > 0 && len(s.pending) < maxHandshakes {
		addr := s.queue[0]
		s.queue = s.queue[1:]
		if s.View.NameAt(addr) != "" {
			continue // it joined while the address was queued
		}
		s.pending[addr] = true
		s.running.Go(func() {
			hs, err := s.greet(ctx, addr)
			s.results <- func() error { return s.handleHandshake(ctx, addr, hs, err) }
		})
	}
	select {
	case <-ctx.Done():
	case <-time.After(min(searchInterval, time.Until(until))):
	case apply := <-s.results:
		return apply()
	}
	return nil
}

// dueAddrs returns the addresses that are due for a handshake, untried seeds first. Until the node is ready, it returns
// only seeds.
func (s *search) dueAddrs(now time.Time) (addrs []string) {
	var again []string
	for _, addr := range s.seeds {
		switch t := s.targets[addr]; {
		case !s.isCandidate(addr):
		case t == nil:
			addrs = append(addrs, addr)
		case !now.Before(t.next):
			again = append(again, addr)
		}
	}
	addrs = append(addrs, again...)
	if !s.Life.IsReady() || now.Before(s.nextCheck) {
		return addrs
	}
	s.nextCheck = now.Add(searchInterval)
	s.checkAnswered()
	others := slices.Clone(s.Join)
	for len(s.callers) > 0 {
		others = append(others, <-s.callers)
	}
	if s.Directory != nil && !s.Apart {
		neighbours, err := s.Directory.Neighbours()
		if err != nil {
			s.Log.Debug("neighbours not listed", "err", err)
		}
		for _, n := range neighbours {
			others = append(others, n.Addr)
		}
	}
	for _, addr := range others {
		if !s.isCandidate(addr) {
			continue
		}
		if s.isSelf(addr) && now.Before(s.targets[addr].next) {
			continue
		}
		addrs = append(addrs, addr)
	}
	return addrs
}

// handleHandshake joins the peer if the handshake succeeded, and schedules the next attempt at addr. It returns an
// error only for a refusal.
//
// Unreachable seeds back off exponentially. Addresses from Join and Directory are retried every searchInterval
// regardless.
func (s *search) handleHandshake(ctx context.Context, addr string, hs *handshake, err error) error {
	delete(s.pending, addr)
	t := s.target(addr)
	t.self = errors.Is(err, errSelf)
	if err == nil {
		defer hs.Close()
		t.name = hs.host.Node
		if m, _ := s.View.Find(t.name); m.Host() != hs.host || m.Status != member.Alive {
			within, cancel := context.WithTimeout(ctx, joinTimeout)
			defer cancel()
			err = s.joinNode(within, hs)
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case err == nil:
		t.backoff = searchInterval
		if slices.Contains(s.Join, addr) {
			s.hasJoinedConfigured.Store(true)
		}
	case t.self: // the address may be reassigned to another node, so keep trying
		t.backoff = maxBackoff
	case errors.Is(err, errRotating):
		s.Log.Info("not joined yet", "addr", addr, "err", err)
		t.backoff = searchInterval
	case errors.Is(err, errRefused):
		s.reportRefusal(addr, err)
		t.backoff = maxBackoff
	default:
		s.Log.Info("not joined", "addr", addr, "err", err)
		t.backoff = min(max(searchInterval, 2*t.backoff), maxBackoff)
	}
	t.next = time.Now().Add(t.backoff)
	if t.self && s.seedsAreSelf() {
		s.Bus.NoticeOnce("self", "%s leads back to this node, at %s; "+
			"if it is a load balancer, give a name that resolves to each node, such as a headless Service", s.Seeds, addr)
	}
	if errors.Is(err, errRefused) {
		return err
	}
	return nil
}

func (s *search) target(addr string) *target {
	t := s.targets[addr]
	if t == nil {
		if len(s.targets) > maxTargets { // most entries are stale by now, so start over
			clear(s.targets)
		}
		t = &target{}
		s.targets[addr] = t
	}
	return t
}

// isCandidate reports whether addr may lead to a node that isn't a member. It is false if the node last seen there is
// alive at another address.
func (s *search) isCandidate(addr string) bool {
	if addr == s.Addr.String() || s.View.NameAt(addr) != "" {
		return false
	}
	t := s.targets[addr]
	if t == nil || t.name == "" || t.self {
		return true
	}
	m, _ := s.View.Find(t.name)
	return m.Status != member.Alive
}

// isSelf reports whether addr is this node's advertised address or led back to this node on the last attempt. The
// latter can change if the address is reassigned.
func (s *search) isSelf(addr string) bool {
	if addr == s.Addr.String() {
		return true
	}
	t := s.targets[addr]
	return t != nil && t.self
}

// areAllSelf reports whether addrs is non-empty and every address in it leads to this node.
func (s *search) areAllSelf(addrs []string) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(addr string) bool { return !s.isSelf(addr) })
}
