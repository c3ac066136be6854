package bench

import (
	"cmp"
	"context"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench/wire"
	"parking/node/wait"
)

// Below minVehiclesForMemory, memory per vehicle isn't reported because it is lost in the noise between processes.
const minVehiclesForMemory = 10_000

// throughput writes to every node as fast as it can, then waits for convergence. With the CRDT ledger, backpressure
// blocks writers that outrun replication, which gives the batch latencies a long tail.
func (t *trial) throughput(ctx context.Context) error {
	first := t.nextPlate.Load()
	begin := time.Now()
	deadline := begin.Add(t.cfg.Duration)
	stopBar := t.startTimedProgressBar(t.label, t.cfg.Duration)
	defer stopBar()
	writers, writing := errgroup.WithContext(ctx)
	for _, m := range t.members {
		for range t.cfg.Writers {
			writers.Go(func() error {
				for sent := time.Now(); sent.Before(deadline); sent = time.Now() {
					if err := t.recordEntries(writing, m, t.cfg.Batch); err != nil {
						return err
					}
					t.addLatency("a batch recorded (closed loop)", time.Since(sent))
				}
				return nil
			})
		}
	}
	if err := writers.Wait(); err != nil {
		return err
	}
	written := time.Now()
	if _, err := awaitEqualDigests(ctx, t.members); err != nil {
		return err
	}
	end := time.Now()
	changes := float64(t.nextPlate.Load() - first)
	t.addValue("changes that all replicas have", "changes/s", changes/end.Sub(begin).Seconds())
	t.addValue("changes as they were acknowledged", "changes/s", changes/written.Sub(begin).Seconds())
	t.addValue("from the last one until all are equal", "s", end.Sub(written).Seconds())
	highest, err := t.addCosts(ctx, int(changes), "change")
	if changes >= minVehiclesForMemory {
		t.addValue("memory per entry, the node that grew most", "B", highest.rss/changes)
	}
	return err
}

const fillBatch = 4096

// fillLot preloads the lot through the first member, waits for convergence, and records the memory that this took.
func (t *trial) fillLot(ctx context.Context) error {
	first := t.members[0]
	if _, _, err := t.measureUsage(ctx, t.members); err != nil {
		return err
	}
	before := t.lastUsage[first].rss
	t.emptyMemory = t.averageMemory()
	batches := (t.size() + fillBatch - 1) / fillBatch
	err := t.repeatWithProgress(t.label+", filling the lot", batches, func(i int) error {
		return t.recordEntries(ctx, first, min(fillBatch, t.size()-i*fillBatch))
	})
	if err != nil {
		return err
	}
	if _, err := awaitEqualDigests(ctx, t.members); err != nil {
		return err
	}
	_, _, err = t.measureUsage(ctx, t.members)
	t.filledMemory = t.lastUsage[first].rss - before
	return err
}

const joiningNode = "fresh"

// catchUp measures a new node's initial sync, optionally under load. It then stops that node so that the next run can
// reuse the cluster.
func (t *trial) catchUp(ctx context.Context) error {
	first := t.members[0]
	loading, stop := context.WithCancel(ctx)
	var load errgroup.Group
	load.Go(func() error { return t.generateChanges(ctx, loading, first) })
	err := t.measureJoiner(ctx, first)
	stop()
	loadErr := load.Wait()
	if err := cmp.Or(err, loadErr); err != nil {
		return err
	}
	joiner := t.members[len(t.members)-1]
	signalErr := joiner.proc.Signal(syscall.SIGTERM)
	exitErr := t.awaitExit(ctx, joiner)
	agreeErr := t.awaitAgreement(ctx)
	return cmp.Or(signalErr, exitErr, agreeErr)
}

// measureJoiner starts a node and times how long it takes to catch up with first. Under load the digests are a moving
// target, so it is enough for the joiner to have no known gaps and as many changes as first had beforehand.
func (t *trial) measureJoiner(ctx context.Context, first *instance) error {
	goal, err := first.fetchStats(ctx)
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := t.startNodes(ctx, joiningNode); err != nil {
		return err
	}
	joiner := t.members[len(t.members)-1]
	stats, err := awaitStats(ctx, []*instance{joiner, first}, "catching up", func(now []*wire.StatsReply) bool {
		if t.cfg.UnderLoad > 0 {
			return now[0].GetLag() == 0 && now[0].GetChanges() >= goal.GetChanges()
		}
		return equalDigests(now)
	})
	if err != nil {
		return err
	}
	t.addValue("from its start until it has all", "s", time.Since(begin).Seconds())
	ready := time.Unix(0, stats[0].GetReady())
	t.addValue("from its start until it is ready", "s", ready.Sub(begin).Seconds())
	if welcomed := stats[0].GetWelcomed(); welcomed > 0 {
		t.addValue("from its welcome until it is ready", "s", ready.Sub(time.Unix(0, welcomed)).Seconds())
	} else {
		t.addNote("nobody welcomed the node before it was ready")
	}
	_, err = t.addCosts(ctx, t.size(), "entry")
	if size := float64(t.size()); err == nil && size >= minVehiclesForMemory {
		t.addValue("memory per entry, the node that joined", "B", (t.lastUsage[joiner].rss-t.emptyMemory)/size)
		t.addValue("memory per entry, the node that was loaded", "B", t.filledMemory/size)
	}
	return err
}

// generateChanges writes Config.UnderLoad changes per second to target until loading is done. The writes themselves use
// ctx, so the last turn completes and leaves no vehicles behind. It must not touch t.members, which measureJoiner
// modifies concurrently.
func (t *trial) generateChanges(ctx, loading context.Context, target *instance) error {
	if t.cfg.UnderLoad == 0 {
		return nil
	}
	// Every vehicle enters and exits once per turn.
	vehicles := 1 + t.cfg.UnderLoad/100
	interval := 2 * time.Duration(vehicles) * time.Second / time.Duration(t.cfg.UnderLoad)
	number := t.reservePlates(vehicles)
	begin := time.Now()
	turns := 0
	for {
		due := begin.Add(time.Duration(turns) * interval)
		if !wait.For(loading, time.Until(due)) || loading.Err() != nil {
			break
		}
		for _, out := range []bool{false, true} {
			if _, err := target.recordMovements(ctx, t.prefix, number, vehicles, out); err != nil {
				return fmt.Errorf("the background load failed: %w", err)
			}
		}
		turns++
	}
	t.addValue("changes meanwhile", "changes/s", float64(turns*vehicles*2)/time.Since(begin).Seconds())
	return nil
}
