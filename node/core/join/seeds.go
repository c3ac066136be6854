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

// Seeds is a source of candidate peer addresses, such as the DNS records for a name.
type Seeds interface {
	// Seeds returns the current addresses as IP:PORT, in any order. They may include this node and nodes of other
	// clusters. The caller owns the slice.
	//
	// Seeds must return within a few seconds, and promptly once ctx is done. An error's text should be one line. The
	// node retries after an error.
	Seeds(ctx context.Context) ([]string, error)
	// String describes the source in user-facing messages.
	String() string
}

const (
	lookupInterval      = 5 * time.Second  // mean time between lookups
	aloneLookupInterval = time.Second      // replaces lookupInterval while there are no live peers
	lookupJitter        = 0.2              // fraction by which intervals vary, to keep nodes out of lockstep
	maxSeeds            = 256              // addresses used from one lookup
	startTimeout        = 10 * time.Second // how long a starting node waits for a seed to respond
	aloneTimeout        = 3 * time.Second  // how long it waits if the only seed is itself
)

// start tries the seeds until this node has joined a cluster or should bootstrap one. A node bootstraps if it is the
// only seed, or if no seed responds in time. In the second case the seeds may form a cluster that is out of reach, so
// the node enters the Isolated phase. If it bootstraps too early, the search finds the other cluster later and their
// states merge. Raft logs can't merge; see node/consensus/raft/splitbrain.go.
//
// start waits indefinitely for the first successful lookup. With MustJoin, it fails on a timeout instead of waiting
// longer or starting isolated.
//
// It also fails if retrying can't help: this node's name is taken, its address is unusable, its ledger differs or its
// cookie has been replaced. Nodes with an unrelated cookie or cluster are skipped, because a stale record can point to
// anyone.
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
			return nil // the cluster exists, so start on this side of the injected partition
		case time.Now().Before(until):
		case len(s.View.Others()) > 0:
			return nil
		case s.seedsAreSelf():
			s.Log.Info("no other node is listed: founding a cluster", "seeds", s.Seeds)
			return nil
		case s.MustJoin && s.seedError != "":
			return fmt.Errorf("cannot find a node to join: %s", s.seedError)
		case s.MustJoin:
			return fmt.Errorf("cannot find a node to join: none of the addresses for %s responded", s.Seeds)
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

// storeSeeds records the result of a lookup and schedules the next one. A failed lookup keeps the previous seeds.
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
		s.Life.Solve(lifecycle.Isolated) // the unreachable seeds are no longer listed
	}
	if len(s.seeds) == 0 && otherFamily {
		s.reportSeedError(fmt.Sprintf("%s and this node at %s use different versions of IP; give --bind an address of the other version",
			s.Seeds, s.Addr.Addr()), "")
	} else {
		s.reportSeedError("", "")
	}
}

// reportSeedError records the current problem with Seeds, or "" for none. The user is notified when the problem
// changes, but at most once a minute for the same text.
func (s *search) reportSeedError(seedError, hint string) {
	if seedError != s.seedError && seedError != "" {
		s.Bus.NoticeOnce(seedError+time.Now().Format(time.DateTime[:16]), "%s%s", seedError, hint)
	}
	s.seedError = seedError
}

// triedAllSeeds reports whether a lookup has succeeded, every candidate seed has been tried, and no handshake is in
// flight.
func (s *search) triedAllSeeds() bool {
	return s.hasSeeds && len(s.pending) == 0 && !slices.ContainsFunc(s.seeds, func(addr string) bool {
		return s.isCandidate(addr) && s.targets[addr] == nil
	})
}

func (s *search) seedsAreSelf() bool { return s.areAllSelf(s.seeds) }
