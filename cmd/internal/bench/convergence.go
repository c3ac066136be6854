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

	"parking/cmd/internal/bench/wire"
	"parking/repl"
)

// convergence measures replication latency under open-loop load.
func (t *trial) convergence(ctx context.Context) error {
	if err := t.disseminate(ctx, t.members, "visible on every replica", ""); err != nil {
		return err
	}
	_, err := t.addCosts(ctx, t.cfg.entryCount(), "change")
	return err
}

// startDelay gives every member time to receive the schedule before the first entry is due.
const startDelay = 100 * time.Millisecond

// disseminate has members take turns recording entries on a fixed schedule, and waits until all are replicated. It
// reports two latencies per entry: until its origin has recorded it, and, as visibleName, until every member shows it.
// phase is appended to both names.
func (t *trial) disseminate(ctx context.Context, members []*instance, visibleName, phase string) error {
	total := t.cfg.entryCount()
	interval := time.Second / time.Duration(t.cfg.Rate)
	first := t.reservePlates(total)
	begin := time.Now().Add(startDelay)
	shown := make([][]int64, len(members)) // arrival times by member and entry, in Unix nanoseconds; 0 if missing
	stopBar := t.startTimedProgressBar(t.label+phase, t.cfg.Duration)
	defer stopBar()
	checkCPU := t.watchCPU()
	defer checkCPU()
	limited, cancel := repl.WithTimeLimit(ctx, "waiting for the entries to reach every node", t.cfg.Duration+clusterTimeout)
	defer cancel()
	group, streaming := errgroup.WithContext(limited)
	var late atomic.Uint32 // arrivals found only by polling
	for i, m := range members {
		shown[i] = make([]int64, total)
		// Send the whole schedule up front, since an RPC per entry would cost more than the latency being measured.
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

// freeze measures how a paused node affects its peers. It puts the same load on them before and after pausing the last
// member with SIGSTOP, then resumes that member and times its catch-up.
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
	// Converge first, so that the catch-up covers only the second phase.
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
