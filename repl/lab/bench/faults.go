package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/core/wait"
	"parking/repl"
	"parking/repl/lab/bench/wire"
)

// An injectedFault is a fault that the workload mend injects and heals.
type injectedFault struct {
	name     string
	commands []string      // commands for the first node, which inject the fault
	sides    [][]*instance // groups of running nodes that the fault separates; nil: all nodes see each other
}

// faultsForRound returns the faults that the workload "mend" injects in a round. Each round affects other nodes than
// the round before.
func faultsForRound(members []*instance, round int) []injectedFault {
	count := len(members)
	one := members[round%count]
	next := members[(round+1)%count]
	notFirst := members[1+round%(count-1)] // the first node must not be paused, because it runs the commands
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
	if count == 2 { // in a larger cluster, other nodes forward messages around the cut link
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

// mend injects each fault, records entries while the fault lasts, and heals the cluster. It measures the time from the
// heal command until all digests are equal, and until all nodes agree on the owner of each gate.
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

// injectFault starts the fault, and records entries while it lasts. If the fault separates nodes, injectFault first
// waits until each side runs all gates. Otherwise it waits for the duration Config.Broken.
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
	if leader != nil { // with Raft, only a majority runs gates and takes entries
		f.sides = slices.DeleteFunc(f.sides, func(side []*instance) bool { return 2*len(side) <= len(t.members) })
	}
	// If the fault separates nodes, only the nodes in f.sides record entries: no paused node, and with Raft no
	// minority. If the fault separates none, a Raft group records no entries, because late or lost messages may stop
	// it.
	if separates || leader != nil {
		running = slices.Concat(f.sides...)
	}
	begin := time.Now()
	for _, line := range f.commands {
		if err := t.members[0].exec(ctx, line); err != nil {
			return err
		}
	}
	var agreed time.Duration // how long it takes until the nodes of each side agree who runs which gate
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

// healFault removes the fault and measures how long the cluster takes to recover. It returns how often all nodes agreed
// on the gates, but for less time than Config.Stable.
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
	if agreement.since.After(begin) { // otherwise the fault did not disturb the agreement on the gates
		t.addLatency(fault+", healed: until one owner per gate", agreement.since.Sub(begin))
	}
	return agreement.flaps, nil
}

// A gateAgreement records since when all nodes agree which node runs which gate. It counts only the time after begin.
// Soon after a heal, an agreement can end again, because some nodes still suspect that others have failed.
type gateAgreement struct {
	begin time.Time
	since time.Time // when the nodes began to agree; zero: they disagree
	flaps int       // number of agreements that ended before they were stable
}

// update records whether all nodes agree now, and returns whether the agreement has lasted for the duration stable.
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
