package bench

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench/wire"
	"parking/node"
	"parking/node/wait"
	"parking/repl"
)

// fetchStats queries members concurrently and returns their replies in the same order.
func fetchStats(ctx context.Context, members []*instance) ([]*wire.StatsReply, error) {
	var calls errgroup.Group
	stats := make([]*wire.StatsReply, len(members))
	for i, m := range members {
		calls.Go(func() (err error) {
			stats[i], err = m.fetchStats(ctx)
			return err
		})
	}
	return stats, calls.Wait()
}

// awaitStats polls members until done accepts their stats. A timeout error includes activity and each node's last state.
func awaitStats(ctx context.Context, members []*instance, activity string, done func([]*wire.StatsReply) bool) ([]*wire.StatsReply, error) {
	ctx, cancel := repl.WithTimeLimit(ctx, activity, clusterTimeout)
	defer cancel()
	// Poll large clusters less often, to limit the load that polling adds.
	interval := time.Duration(max(2, len(members))) * time.Millisecond
	var last []*wire.StatsReply
	for {
		now, err := fetchStats(ctx, members)
		switch {
		case err != nil && ctx.Err() != nil && last != nil:
			var states []string
			for _, s := range last {
				states = append(states, fmt.Sprintf("%s has %d vehicles, %d changes, %d to push, digest %x, sees %s alive, gates on %s",
					s.GetNode(), s.GetTaken(), s.GetChanges(), s.GetQueue(), s.GetDigest()[:2],
					strings.Join(s.GetAlive(), " "), strings.Join(s.GetOwners(), " ")))
			}
			return nil, fmt.Errorf("%w; %s", context.Cause(ctx), strings.Join(states, ", "))
		case err != nil:
			return nil, err
		case done(now):
			return now, nil
		}
		last = now
		wait.For(ctx, interval) // the next fetchStats reports cancellation
	}
}

func awaitEqualDigests(ctx context.Context, members []*instance) ([]*wire.StatsReply, error) {
	return awaitStats(ctx, members, "waiting for the replicas to converge", equalDigests)
}

func equalDigests(stats []*wire.StatsReply) bool {
	for _, s := range stats {
		if !bytes.Equal(s.GetDigest(), stats[0].GetDigest()) {
			return false
		}
	}
	return true
}

// awaitOwners waits until sameOwners holds, and returns when that began according to the nodes' own timestamps.
func awaitOwners(ctx context.Context, members []*instance) (since time.Time, err error) {
	_, err = awaitStats(ctx, members, "waiting for the nodes to agree on the gates", func(now []*wire.StatsReply) (agree bool) {
		since, agree = sameOwners(now)
		return agree
	})
	return since, err
}

// sameOwners reports whether the nodes agree that they, and no others, are alive, and on a single owner among them for
// each gate. since is when the last node reached that view.
func sameOwners(stats []*wire.StatsReply) (since time.Time, agree bool) {
	var names []string
	for _, s := range stats {
		names = append(names, s.GetNode())
	}
	slices.Sort(names)
	last := int64(0)
	for _, s := range stats {
		if !slices.Equal(s.GetAlive(), names) {
			return time.Time{}, false
		}
		owners := s.GetOwners()
		if len(owners) == 0 || !slices.Equal(owners, stats[0].GetOwners()) {
			return time.Time{}, false
		}
		for _, owner := range owners {
			if !slices.Contains(names, owner) {
				return time.Time{}, false
			}
		}
		last = max(last, s.GetSettled())
	}
	return time.Unix(0, last), true
}

// awaitAgreement waits until the members agree on both the lot's contents and the gate owners.
func (c *cluster) awaitAgreement(ctx context.Context) error {
	_, err := awaitStats(ctx, c.members, "waiting for the nodes to agree on vehicles and gates", func(now []*wire.StatsReply) bool {
		_, agree := sameOwners(now)
		return agree && equalDigests(now)
	})
	return err
}

// findLeader returns the Raft leader, waiting for an election if necessary. It returns nil for the CRDT ledger, or if
// the leader isn't among members.
func findLeader(ctx context.Context, members []*instance) (*instance, error) {
	stats, err := awaitStats(ctx, members, "waiting for a leader", func(now []*wire.StatsReply) bool {
		return now[0].GetLedger() != node.RaftLedger ||
			slices.ContainsFunc(now, func(s *wire.StatsReply) bool { return s.GetLeader() != "" })
	})
	for _, s := range stats {
		if i := slices.IndexFunc(members, func(m *instance) bool { return m.name == s.GetLeader() }); i >= 0 {
			return members[i], nil
		}
	}
	return nil, err
}
