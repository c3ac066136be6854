package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/repl"
	"parking/repl/lab/bench/wire"
)

// convergence records entries at a steady rate. It measures how long it takes from the moment at which an entry is due
// until every replica shows it.
func (t *trial) convergence(ctx context.Context) error {
	if err := t.disseminate(ctx, t.members, "visible on every replica", ""); err != nil {
		return err
	}
	_, err := t.addCosts(ctx, t.cfg.entryCount(), "change")
	return err
}

// startDelay is the delay before the first entry is due, so that every member receives its request before then.
const startDelay = 100 * time.Millisecond

// disseminate records entries at a steady rate, at each member in turn, and blocks until all members show all entries.
// It measures two latencies: until every member shows an entry, and until one member has recorded the entry. In the
// report, the first latency has the name visibleName, and both names end with phase.
func (t *trial) disseminate(ctx context.Context, members []*instance, visibleName, phase string) error {
	total := t.cfg.entryCount()
	interval := time.Second / time.Duration(t.cfg.Rate)
	first := t.reservePlates(total)
	begin := time.Now().Add(startDelay)
	shown := make([][]int64, len(members)) // when each member began to show each entry, in Unix nanoseconds; 0: not yet
	stopBar := t.startTimedProgressBar(t.label+phase, t.cfg.Duration)
	defer stopBar()
	checkCPU := t.watchCPU()
	defer checkCPU()
	limited, cancel := repl.WithTimeLimit(ctx, "waiting for the entries to reach every node", t.cfg.Duration+clusterTimeout)
	defer cancel()
	group, streaming := errgroup.WithContext(limited)
	var late atomic.Uint32 // entries that a member found too late, when it searched its lot
	for i, m := range members {
		shown[i] = make([]int64, total)
		// Each member generates its own entries, because a call for each entry would take longer than the measured
		// latency.
		req := &wire.EntriesRequest{
			Prefix:   t.prefix,
			First:    first,
			Count:    uint32(total),
			Offset:   uint32(i),
			Stride:   uint32(len(members)),
			Begin:    begin.UnixNano(),
			Interval: uint64(interval),
		}
		group.Go(func() error {
			return m.receiveEntries(streaming, req, func(r *wire.EntriesReply) {
				for k, entry := range r.GetEntries() {
					shown[i][entry] = r.GetAt()[k]
				}
				late.Add(r.GetLate())
			})
		})
	}
	err := group.Wait()
	complete := 0
	for k := range total {
		due := begin.Add(time.Duration(k) * interval)
		earliest, latest := int64(math.MaxInt64), int64(0)
		for i := range members {
			earliest = min(earliest, shown[i][k])
			latest = max(latest, shown[i][k])
		}
		if earliest > 0 {
			t.addLatency(visibleName+phase, time.Unix(0, latest).Sub(due))
			complete++
		}
		origin := k % len(members)
		if at := shown[origin][k]; at > 0 {
			t.addLatency("recorded at its own"+phase, time.Unix(0, at).Sub(due))
		}
	}
	if n := late.Load(); n > 0 {
		t.addNote("%d arrivals were found by polling, up to %v late, because a whole state arrived or events were lost", n, pollInterval)
	}
	t.vehicles.Add(int64(complete))
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		err = fmt.Errorf("%w; %d of %d entries did not arrive", err, total-complete, total)
	}
	return err
}

// freeze measures how a stopped process affects the other nodes. All nodes except the last record
// entries at a steady rate, first while the last node runs and then while it is stopped. Finally
// freeze measures how long the last node takes to catch up.
func (t *trial) freeze(ctx context.Context) error {
	last := t.members[len(t.members)-1]
	measure := func(phase string) error {
		rest := withoutMember(t.members, last)
		if err := t.disseminate(ctx, rest, "visible on the others", phase); err != nil {
			return err
		}
		_, highest, err := t.measureUsage(ctx, rest)
		t.addValue("memory that the busiest of the others grew by"+phase, "B", highest.rss)
		return err
	}
	if err := measure(", all running"); err != nil {
		return err
	}
	// Wait until the last node has the entries of the first phase, so that it misses only those of the second phase.
	if _, err := awaitEqualDigests(ctx, t.members); err != nil {
		return err
	}
	if err := last.proc.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	err := measure(", one stands still")
	thaw := time.Now()
	resumeErr := last.proc.Signal(syscall.SIGCONT)
	if err := cmp.Or(err, resumeErr); err != nil {
		return err
	}
	if _, err := awaitEqualDigests(ctx, t.members); err != nil {
		return err
	}
	t.addValue("from its thaw until it has all", "s", time.Since(thaw).Seconds())
	return nil
}
