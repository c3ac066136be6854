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

// failover stops the leader. If the ledger has no leader, it stops the node that runs the most gates. It measures how
// long the other nodes take to accept an entry, and to agree on new owners of the gates.
func (t *trial) failover(ctx context.Context) error {
	if err := t.recordEntries(ctx, t.members[0], 100); err != nil { // vehicles that the cluster must not lose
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

// failOnce stops a node with a signal, measures how long the other nodes take to replace it, and starts the node again.
// mode is the name of the signal in the report.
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
	case syscall.SIGTERM: // a node hands its gates over before it leaves, so they need not wait for the list of members
		if err := t.measureGates(ctx, begin, others, mode+" until the gates alone have moved"); err != nil {
			return err
		}
	}
	exitErr := t.awaitExit(ctx, victim)
	startErr := t.startNodes(ctx, victim.name)
	return cmp.Or(exitErr, startErr)
}

// findVictim returns the leader. If the ledger has no leader, it returns the member that runs the most gates.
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

// measureRecovery measures the times from begin until the first member accepts an entry, and until all members agree on
// the owner of each gate.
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

// measureGates measures the time from begin until the last of the members learned of a change of the gates. The members
// must agree on the gates already. If the node that left had no gates, there is nothing to measure.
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

// awaitEntry records an entry at a node. It tries again if the node cannot reach enough other nodes, or does not know
// the outcome.
func (t *trial) awaitEntry(ctx context.Context, m *instance) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "recording an entry", clusterTimeout)
	defer cancel()
	plate := formatPlate(t.prefix, t.reservePlates(1))
	line := fmt.Sprintf("track_entry %s 1", plate)
	for {
		err := m.exec(ctx, line)
		switch {
		case err == nil, errors.Is(err, lot.Present): // Present: an earlier attempt, whose result was unknown, had succeeded
			t.vehicles.Add(1)
			return nil
		case !errors.Is(err, lot.Unreachable) && !errors.Is(err, lot.Unknown):
			return err
		}
		wait.For(ctx, time.Millisecond) // if ctx ends, exec returns the error
	}
}

// start starts all nodes of a new cluster at the same moment, and measures how long they take to accept an entry, and
// to agree on the owner of each gate. Each repetition creates a new cluster.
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
