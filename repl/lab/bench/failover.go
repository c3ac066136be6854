package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/core/wait"
	"parking/repl"
)

// failover repeatedly kills, pauses and gracefully stops a node, and measures how quickly the others recover.
func (t *trial) failover(ctx context.Context) error {
	if err := t.recordEntries(ctx, t.members[0], 100); err != nil { // lets checkNodes detect data loss
		return err
	}
	few := min(3, t.cfg.Times)
	modes := []struct {
		name   string
		times  int
		signal syscall.Signal
	}{
		{"kill -9", t.cfg.Times, syscall.SIGKILL},
		{"freeze", few, syscall.SIGSTOP},
		{"leave", few, syscall.SIGTERM},
	}
	for _, mode := range modes {
		err := t.repeatWithProgress(t.label+", "+mode.name, mode.times, func(int) error {
			return t.failOnce(ctx, mode.name, mode.signal)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// failOnce signals a victim, measures the recovery, and then resumes or restarts the victim. mode labels the samples.
func (t *trial) failOnce(ctx context.Context, mode string, signal syscall.Signal) error {
	if err := t.awaitAgreement(ctx); err != nil {
		return err
	}
	victim, err := t.findVictim(ctx)
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := victim.proc.Signal(signal); err != nil {
		return err
	}
	others := withoutMember(t.members, victim)
	err = t.measureRecovery(ctx, begin, others, mode+" until another node answers an entry", mode+" until every gate runs again")
	if err != nil {
		return err
	}
	switch signal {
	case syscall.SIGSTOP:
		return victim.proc.Signal(syscall.SIGCONT)
	case syscall.SIGTERM: // a leaving node hands off its gates before membership changes, so time that separately
		if err := t.measureGates(ctx, begin, others, mode+" until the gates alone have moved"); err != nil {
			return err
		}
	}
	exitErr := t.awaitExit(ctx, victim)
	startErr := t.startNodes(ctx, victim.name)
	return cmp.Or(exitErr, startErr)
}

// findVictim returns the Raft leader, or else the member with the most gates.
func (t *trial) findVictim(ctx context.Context) (*instance, error) {
	leader, err := findLeader(ctx, t.members)
	if leader != nil || err != nil {
		return leader, err
	}
	stats, err := t.members[0].fetchStats(ctx)
	gates := make(map[string]int)
	for _, owner := range stats.GetOwners() {
		gates[owner]++
	}
	return slices.MaxFunc(t.members, func(a, b *instance) int { return gates[a.name] - gates[b.name] }), err
}

// measureRecovery records two latencies, both from begin: entryName, until members[0] accepts a write, and gatesName,
// until all members agree on membership and gate owners.
func (t *trial) measureRecovery(ctx context.Context, begin time.Time, members []*instance, entryName, gatesName string) error {
	var answered, agreed time.Time
	waits, ctx := errgroup.WithContext(ctx)
	waits.Go(func() error {
		err := t.awaitEntry(ctx, members[0])
		answered = time.Now()
		return err
	})
	waits.Go(func() (err error) {
		agreed, err = awaitOwners(ctx, members)
		return err
	})
	if err := waits.Wait(); err != nil {
		return err
	}
	t.addLatency(entryName, answered.Sub(begin))
	t.addLatency(gatesName, agreed.Sub(begin))
	return nil
}

// measureGates records the time from begin until the last member saw the gates move, if they moved at all. The members
// must already agree on the owners.
func (t *trial) measureGates(ctx context.Context, begin time.Time, members []*instance, name string) error {
	stats, err := fetchStats(ctx, members)
	if err != nil {
		return err
	}
	var last int64
	for _, s := range stats {
		last = max(last, s.GetGatesSettled())
	}
	if moved := time.Unix(0, last); moved.After(begin) {
		t.addLatency(name, moved.Sub(begin))
	}
	return nil
}

// awaitEntry records one entry through m, retrying while the lot is unavailable or the outcome is unknown.
func (t *trial) awaitEntry(ctx context.Context, m *instance) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "recording an entry", clusterTimeout)
	defer cancel()
	plate := formatPlate(t.prefix, t.reservePlates(1))
	line := fmt.Sprintf("track_entry %s 1", plate)
	for {
		err := m.exec(ctx, line)
		switch {
		case err == nil, errors.Is(err, lot.Present): // Present means that an earlier attempt succeeded after all
			t.vehicles.Add(1)
			return nil
		case !errors.Is(err, lot.Unreachable) && !errors.Is(err, lot.Unknown):
			return err
		}
		wait.For(ctx, time.Millisecond) // the next exec reports cancellation
	}
}

// start measures a cold start of all nodes at once, using a fresh cluster for each repetition.
func (t *trial) start(ctx context.Context) error {
	return t.repeatWithProgress(t.label, t.cfg.Times, func(int) (err error) {
		c, err := openCluster(ctx, t.cfg, t.nodeFlags)
		if err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, c.close(ctx)) }()
		begin := time.Now()
		if err := c.startNodes(ctx, nodeNames(t.Nodes)...); err != nil {
			return err
		}
		return t.measureRecovery(ctx, begin, c.members,
			"until all are ready and one answers an entry", "until all agree on who runs each gate")
	})
}
