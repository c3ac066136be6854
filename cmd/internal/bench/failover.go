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
	"parking/node/wait"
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
	r, err := t.awaitRecovery(ctx, others)
	if err != nil {
		return err
	}
	if signal == syscall.SIGTERM { // a leaving node hands off its gates before membership changes, so time that separately
		if r.gatesMoved, err = fetchLastGateChange(ctx, others); err != nil {
			return err
		}
	}
	t.addFailover(mode, begin, r)
	if signal == syscall.SIGSTOP {
		return victim.proc.Signal(syscall.SIGCONT)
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

// A recovery holds the times at which a cluster became usable after a failure or a start.
type recovery struct {
	answered   time.Time // a member accepted a write
	agreed     time.Time // all members agreed on membership and gate owners
	gatesMoved time.Time // the last member saw a gate change; zero unless it was measured
}

// awaitRecovery waits until members[0] accepts a write, and until all members agree on membership and gate owners.
func (t *trial) awaitRecovery(ctx context.Context, members []*instance) (recovery, error) {
	var r recovery
	waits, ctx := errgroup.WithContext(ctx)
	waits.Go(func() error {
		err := t.awaitEntry(ctx, members[0])
		r.answered = time.Now()
		return err
	})
	waits.Go(func() (err error) {
		r.agreed, err = awaitOwners(ctx, members)
		return err
	})
	err := waits.Wait()
	return r, err
}

// fetchLastGateChange returns the latest time at which any of the members saw a gate change.
func fetchLastGateChange(ctx context.Context, members []*instance) (time.Time, error) {
	stats, err := fetchStats(ctx, members)
	if err != nil {
		return time.Time{}, err
	}
	var last int64
	for _, s := range stats {
		last = max(last, s.GetGatesSettled())
	}
	return time.Unix(0, last), nil
}

// addFailover records the latencies of the recovery from a failure at begin.
func (t *trial) addFailover(mode string, begin time.Time, r recovery) {
	// gatesMoved is read after agreed, so it may include a later start: under Raft, gates restart when the leader changes.
	allRunning := max(r.agreed.Sub(begin), r.gatesMoved.Sub(begin))
	t.addLatency(mode+" until another node answers an entry", r.answered.Sub(begin))
	t.addLatency(mode+" until every gate runs again", allRunning)
	if r.gatesMoved.After(begin) {
		t.addLatency(mode+" until the gates alone have moved", r.gatesMoved.Sub(begin))
	}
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
		r, err := t.awaitRecovery(ctx, c.members)
		if err != nil {
			return err
		}
		t.addLatency("until all are ready and one answers an entry", r.answered.Sub(begin))
		t.addLatency("until all agree on who runs each gate", r.agreed.Sub(begin))
		return nil
	})
}
