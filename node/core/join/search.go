package join

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"parking/node/member"
)

const (
	searchInterval = 2 * time.Second  // between two searches for nodes that are not members yet
	maxHandshakes  = 3                // limits the concurrent calls of Hello, which ask nodes whether this one may join
	joinTimeout    = 30 * time.Second // limits the time for a join, including the transfer of the cluster's state
	maxBackoff     = 30 * time.Second // the longest interval between attempts at one address
	maxTargets     = 1024             // limits the addresses that the search remembers
)

// A search looks for nodes that are not members of the cluster yet, and joins them. It gets their addresses from the
// settings Join, Directory and Seeds, and from nodes that have called Hello on this node. It calls Hello at several
// addresses at once, but joins one node at a time. Only one goroutine uses a search at a time.
type search struct {
	*Config
	callers  chan string // addresses of nodes that have called Hello on this node
	greet    func(ctx context.Context, addr string) (*handshake, error)
	joinNode func(ctx context.Context, hs *handshake) error
	running  sync.WaitGroup

	targets   map[string]*target // the addresses to search, with the latest results
	queue     []string           // addresses at which to call Hello
	pending   map[string]bool    // addresses at which a call of Hello is running
	nextCheck time.Time          // when to search again at the addresses that are not from Seeds

	seeds      []string  // the latest addresses from Seeds
	hasSeeds   bool      // a call of Seeds has succeeded
	seedError  string    // the latest problem with Seeds, or ""
	lookingUp  bool      // a call of Seeds is running
	nextLookup time.Time // when to call Seeds again

	results chan func() error // each function handles the result of one call of Seeds or Hello
}

// A target is an address at which the search calls Hello, with the results so far.
type target struct {
	name    string        // the name of the node that answered last; "" if none has answered
	self    bool          // this node itself answered last, so the address is its own
	backoff time.Duration // the current interval between attempts
	next    time.Time     // when to try again
}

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

// run searches until ctx ends.
func (s *search) run(ctx context.Context) {
	s.nextCheck = time.Now().Add(searchInterval)
	for ctx.Err() == nil {
		_ = s.step(ctx, s.nextCheck) // handleHandshake has already reported a refusal
	}
}

// close waits for the goroutines of the search. The caller must end their context first.
func (s *search) close() {
	s.running.Wait()
	for len(s.results) > 0 {
		apply := <-s.results
		_ = apply()
	}
}

// step starts the calls of Seeds and Hello that are due. Then it waits for the result of one call and handles it, but
// it waits at most until the given time. If another node has refused to let this node join, step returns the refusal.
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
			continue // the node is a member now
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

// dueAddrs returns the addresses at which to call Hello now. New addresses from Seeds come first.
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
		isBackingOff := s.isSelf(addr) && now.Before(s.targets[addr].next)
		if !isBackingOff {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// handleHandshake handles the result of a call of Hello. If the other node has accepted this one, this node joins it. If
// the other node has refused, handleHandshake returns the refusal. It also plans the next attempt at the address.
//
// Silent addresses from Seeds back off exponentially. Those from Join and Directory are retried every searchInterval.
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
	case t.self: // another node may get this address, so try it again later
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

// target returns the target at an address, and makes one for a new address.
func (s *search) target(addr string) *target {
	t := s.targets[addr]
	if t == nil {
		if len(s.targets) > maxTargets { // forget all, because most are not in use any more
			clear(s.targets)
		}
		t = &target{}
		s.targets[addr] = t
	}
	return t
}

// isCandidate reports whether an address may belong to a node that is not a member. A node that has moved to
// another address, and is a member there, is not missing.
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

// isSelf reports whether an address is this node's own, or led to this node at the last attempt. Another node may get
// such an address later.
func (s *search) isSelf(addr string) bool {
	if addr == s.Addr.String() {
		return true
	}
	t := s.targets[addr]
	return t != nil && t.self
}

// areAllSelf reports whether there is at least one address, and all of them lead to this node.
func (s *search) areAllSelf(addrs []string) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(addr string) bool { return !s.isSelf(addr) })
}
