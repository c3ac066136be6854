package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench/wire"
	"parking/lot"
	"parking/node/wait"
	"parking/repl"
)

// An injectedFault is one scenario of the mend workload.
type injectedFault struct {
	name     string
	commands []string      // run on the first member
	sides    [][]*instance // the resulting partitions, without paused nodes; nil if the cluster stays connected
}

// faultsForRound returns mend's scenarios, always in the same order. Faults on a single node or link rotate through the
// members from round to round.
func faultsForRound(members []*instance, round int) []injectedFault {
	count := len(members)
	one := members[round%count]
	next := members[(round+1)%count]
	notFirst := members[1+round%(count-1)] // the first member runs the commands, so it can't be paused
	halves := [][]*instance{members[:count/2], members[count/2:]}
	var names, lossy []string
	for i, a := range members {
		names = append(names, a.name)
		for _, b := range members[:i] {
			lossy = append(lossy, fmt.Sprintf("link %s<>%s drop 30%% delay 100ms jitter 100ms", a.name, b.name))
		}
	}
	partition := "partition " + strings.Join(names[:count/2], " ") + " | " + strings.Join(names[count/2:], " ")
	var cutOff [][]*instance
	if count == 2 { // a third node would relay around the cut
		cutOff = halves
	}
	return []injectedFault{
		{"partition in two", []string{partition}, halves},
		{"one node isolated", []string{"isolate " + one.name}, [][]*instance{{one}, withoutMember(members, one)}},
		{"one link cut one way", []string{"link " + one.name + ">" + next.name + " cut"}, cutOff},
		{"30 % loss, 100 ms late, jitter 100 ms", lossy, nil},
		{"one node paused", []string{"pause " + notFirst.name}, [][]*instance{withoutMember(members, notFirst)}},
		{"one clock five minutes ahead", []string{"clock " + notFirst.name + " +5m"}, nil},
	}
}

// mend measures how long the cluster takes to converge after each kind of fault is healed.
func (t *trial) mend(ctx context.Context) error {
	for i, f := range faultsForRound(t.members, 0) {
		flaps := 0
		err := t.repeatWithProgress(t.label+", "+f.name, t.cfg.Times, func(round int) error {
			f := faultsForRound(t.members, round)[i]
			if err := t.injectFault(ctx, f); err != nil {
				return err
			}
			n, err := t.healFault(ctx, f.name)
			flaps += n
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if flaps > 0 {
			t.addNote("%s, healed: %s all agreed for less than %v, and once more after that",
				f.name, repl.Count(flaps, "time"), t.cfg.Stable)
		}
	}
	return nil
}

// injectFault applies f and lets it take effect: it waits until each side runs all gates, or for Config.Broken if f
// doesn't split the cluster. It then records a few entries so that the replicas have something to reconcile.
func (t *trial) injectFault(ctx context.Context, f injectedFault) error {
	if err := t.awaitAgreement(ctx); err != nil {
		return err
	}
	leader, err := findLeader(ctx, t.members)
	if err != nil {
		return err
	}
	separates := f.sides != nil
	running := t.members
	if leader != nil { // under Raft, only a majority stays available
		f.sides = slices.DeleteFunc(f.sides, func(side []*instance) bool { return 2*len(side) <= len(t.members) })
	}
	// Write only to nodes that are sure to be available. That excludes paused nodes and Raft minorities. It also excludes
	// a Raft group that isn't split, since delay or loss could stall it.
	if separates || leader != nil {
		running = slices.Concat(f.sides...)
	}
	begin := time.Now()
	for _, line := range f.commands {
		if err := t.members[0].exec(ctx, line); err != nil {
			return err
		}
	}
	var agreed time.Duration // time until the slowest side agreed on gate owners
	for _, side := range f.sides {
		since, err := awaitOwners(ctx, side)
		if err != nil {
			return err
		}
		agreed = max(agreed, since.Sub(begin))
	}
	if agreed > 0 {
		t.addLatency(f.name+": until each side runs all gates", agreed)
	}
	if !separates && !wait.For(ctx, t.cfg.Broken) {
		return context.Cause(ctx)
	}
	for _, m := range running {
		if err := t.recordEntries(ctx, m, 3); err != nil {
			return err
		}
	}
	return nil
}

// healFault runs "heal" and records the times until the digests match and until the gate owners are stable. flaps
// counts the agreements on owners that fell apart along the way.
func (t *trial) healFault(ctx context.Context, fault string) (flaps int, err error) {
	healing, ctx := errgroup.WithContext(ctx)
	begin := time.Now()
	healing.Go(func() error {
		err := t.members[0].exec(ctx, "heal")
		if errors.Is(err, lot.Timeout) {
			t.addNote("%s: %v", fault, err)
			return nil
		}
		return err
	})
	var equal time.Time
	agreement := gateAgreement{begin: begin}
	healing.Go(func() error {
		_, err := awaitStats(ctx, t.members, "healing", func(now []*wire.StatsReply) bool {
			if equal.IsZero() && equalDigests(now) {
				equal = time.Now()
			}
			isStable := agreement.update(now, t.cfg.Stable)
			return isStable && !equal.IsZero()
		})
		return err
	})
	if err := healing.Wait(); err != nil {
		return 0, err
	}
	t.addLatency(fault+", healed: until equal digests", equal.Sub(begin))
	if agreement.since.After(begin) { // otherwise the owners were undisturbed
		t.addLatency(fault+", healed: until one owner per gate", agreement.since.Sub(begin))
	}
	return agreement.flaps, nil
}

// A gateAgreement debounces the nodes' agreement on gate owners. Agreement can flap right after a heal, while some
// nodes still suspect others.
type gateAgreement struct {
	begin time.Time
	since time.Time // start of the current agreement, no earlier than begin; zero if there is none
	flaps int       // agreements that fell apart
}

// update takes the latest poll and reports whether the agreement has held for at least stable.
func (a *gateAgreement) update(now []*wire.StatsReply, stable time.Duration) (isStable bool) {
	since, agree := sameOwners(now)
	switch {
	case agree && a.since.IsZero():
		a.since = since
		if since.Before(a.begin) {
			a.since = a.begin
		}
	case !agree && !a.since.IsZero():
		a.since = time.Time{}
		a.flaps++
	}
	return agree && time.Since(a.since) >= stable
}
