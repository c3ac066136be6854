package join

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
)

// Seeds lists addresses at which other nodes may listen, such as the addresses of a name in the DNS.
type Seeds interface {
	// Seeds returns the current addresses as IP:PORT, in any order. They may include this node and nodes of other
	// clusters. The caller owns the slice. Seeds blocks for a few seconds at most, and returns when ctx ends. The text
	// of an error has one line. After an error the node calls Seeds again.
	Seeds(ctx context.Context) ([]string, error)
	// String returns a name for messages to people.
	String() string
}

const (
	lookupInterval      = 5 * time.Second  // the mean time between two calls of Seeds
	aloneLookupInterval = time.Second      // the mean time between two calls of Seeds while this node sees no other member
	lookupJitter        = 0.2              // intervals vary by this share, so that the nodes do not all ask at once
	maxSeeds            = 256              // limits the addresses from one call of Seeds
	startTimeout        = 10 * time.Second // how long a starting node waits until a node at an address from Seeds answers
	aloneTimeout        = 3 * time.Second  // how long a starting node waits while Seeds lists only its own address
)

// start searches until this node has joined its cluster, or should create a new one. A node should create a cluster if
// Seeds lists only this node, or if no listed node answers in time. In the second case the listed nodes may be a
// cluster that this node cannot reach, so the phase of this node is Isolated. Until a call of Seeds succeeds, start
// waits, unless MustJoin is set. If this node creates a cluster too early, the search finds the other cluster later,
// and the states of both merge. Raft logs can't merge: see lot/raft/twogroups.go.
//
// start fails if a retry can't help: this node's name is taken, its address is unusable, its ledger differs or its cookie
// has been replaced. It skips nodes with an unrelated cookie or cluster, because a stale record can point to anyone.
func (s *search) start(ctx context.Context, joined func() bool) error {
	if s.Seeds == nil {
		return nil
	}
	s.Life.Enter(lifecycle.Joining, "looking for others at "+s.Seeds.String())
	defer s.Life.Enter(lifecycle.Joining, joining)
	deadline := time.Now().Add(startTimeout)
	var aloneSince time.Time // when Seeds began to list only this node
	for !joined() {
		if len(s.View.Others()) > 0 && s.triedAllSeeds() {
			break
		}
		until := deadline
		if s.triedAllSeeds() && s.seedsAreSelf() {
			if aloneSince.IsZero() {
				aloneSince = time.Now()
			}
			until = aloneSince.Add(aloneTimeout)
		} else {
			aloneSince = time.Time{}
		}
		refusal := s.step(ctx, until)
		isUnrelated := errors.Is(refusal, errStranger) && !errors.Is(refusal, credential.ErrReplaced)
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(refusal, errRotating):
			s.Life.Enter(lifecycle.Joining, awaitingRotation)
			deadline = time.Now().Add(startTimeout)
		case refusal != nil && !isUnrelated:
			return refusal
		case slices.ContainsFunc(s.View.All(), func(m cluster.Member) bool { return s.Faults.IsCut(m.Name) }):
			return nil // this node has found its cluster, and starts on its side of a cut
		case time.Now().Before(until):
		case len(s.View.Others()) > 0:
			return nil
		case s.seedsAreSelf():
			s.Log.Info("no other node is listed: founding a cluster", "seeds", s.Seeds)
			return nil
		case s.MustJoin && s.seedError != "":
			return fmt.Errorf("nobody to join: %s", s.seedError)
		case s.MustJoin:
			return fmt.Errorf("nobody to join: none of those at %s has answered", s.Seeds)
		case !s.hasSeeds:
			deadline = time.Now().Add(startTimeout)
		default:
			s.Life.Enter(lifecycle.Isolated, nobodyAnswers)
			s.Bus.Notice("nobody answers at %s: starting alone, and still looking", s.Seeds)
			return nil
		}
	}
	return nil
}

// storeSeeds stores the result of a call of Seeds. After an error the search keeps the former addresses.
func (s *search) storeSeeds(addrs []string, err error) {
	s.lookingUp = false
	interval := lookupInterval
	if len(s.View.Others()) == 0 {
		interval = aloneLookupInterval
	}
	jitter := lookupJitter * (2*rand.Float64() - 1)
	s.nextLookup = time.Now().Add(time.Duration(float64(interval) * (1 + jitter)))
	if err != nil {
		s.reportSeedError(err.Error(), "; asking again every few seconds")
		s.Life.Enter(lifecycle.Joining, "looking for others: "+err.Error())
		return
	}
	s.hasSeeds = true
	s.seeds = nil
	otherFamily := false
	for _, text := range addrs[:min(len(addrs), maxSeeds)] {
		switch a, err := netip.ParseAddrPort(text); {
		case err != nil:
			s.Log.Debug("not an address", "from", s.Seeds, "text", peer.Clip(text))
		case a.Addr().Is4() != s.Addr.Addr().Is4(): // gossip does not pass between IPv4 and IPv6
			otherFamily = true
		default:
			s.seeds = append(s.seeds, a.String())
		}
	}
	slices.Sort(s.seeds)
	s.seeds = slices.Compact(s.seeds)
	if s.seedsAreSelf() {
		s.Life.Solve(lifecycle.Isolated) // Seeds does not list the silent nodes any more
	}
	if len(s.seeds) == 0 && otherFamily {
		s.reportSeedError(fmt.Sprintf("%s and this node at %s use different versions of IP; give --bind an address of the other version",
			s.Seeds, s.Addr.Addr()), "")
	} else {
		s.reportSeedError("", "")
	}
}

// reportSeedError tells people about a new problem with Seeds, and adds hint. It repeats the same problem once a minute
// at most.
func (s *search) reportSeedError(seedError, hint string) {
	if seedError != s.seedError && seedError != "" {
		s.Bus.NoticeOnce(seedError+time.Now().Format(time.DateTime[:16]), "%s%s", seedError, hint)
	}
	s.seedError = seedError
}

// triedAllSeeds reports whether this node has tried each address from Seeds.
func (s *search) triedAllSeeds() bool {
	return s.hasSeeds && len(s.pending) == 0 && !slices.ContainsFunc(s.seeds, func(addr string) bool {
		return s.isCandidate(addr) && s.targets[addr] == nil
	})
}

// seedsAreSelf reports whether all addresses from Seeds lead to this node.
func (s *search) seedsAreSelf() bool { return s.areAllSelf(s.seeds) }
