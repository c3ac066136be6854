package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

// remoteGates measures the latency of gate requests that must be forwarded to another node, under open-loop load.
func (t *trial) remoteGates(ctx context.Context) error {
	routes, err := findRoutes(ctx, t.members)
	if err != nil {
		return err
	}
	timer, err := newPreciseTimer()
	if err != nil {
		return err
	}
	defer timer.close()
	total := t.cfg.entryCount() / 2 // each vehicle enters in the first half of the run and exits in the second
	first := t.reservePlates(total)
	interval := time.Second / time.Duration(t.cfg.Rate)
	stopBar := t.startTimedProgressBar(t.label, t.cfg.Duration)
	defer stopBar()
	checkCPU := t.watchCPU()
	defer checkCPU()
	for _, verb := range []string{"enter", "exit"} {
		send := func(ctx context.Context, i int, due time.Time) error {
			r := routes[i%len(routes)]
			plate := formatPlate(t.prefix, first+uint64(i))
			err := r.sender.exec(ctx, fmt.Sprintf("gate %d %s %s", r.gate, verb, plate))
			if err == nil {
				t.addLatency(verb+" through another node's gate", time.Since(due))
			}
			return err
		}
		if err := openLoop(ctx, total, interval, timer.sleepUntil, send); err != nil {
			return err
		}
	}
	_, err = t.addCosts(ctx, 2*total, "change")
	return err
}

// A route pairs a gate with a member that doesn't own it.
type route struct {
	gate   int
	sender *instance
}

func findRoutes(ctx context.Context, members []*instance) (routes []route, err error) {
	stats, err := members[0].fetchStats(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		for i, owner := range stats.GetOwners() {
			if owner != m.name {
				routes = append(routes, route{gate: i + 1, sender: m})
			}
		}
	}
	if len(routes) == 0 {
		return nil, errors.New("no node has a remote gate to send vehicles to")
	}
	return routes, nil
}

// openLoop starts do in a new goroutine every interval, whether or not earlier calls have finished. The first error
// cancels the rest. It waits for all calls before returning.
func openLoop(
	ctx context.Context, operations int, interval time.Duration,
	sleepUntil func(context.Context, time.Time) bool, do func(ctx context.Context, i int, due time.Time) error,
) error {
	group, running := errgroup.WithContext(ctx)
	begin := time.Now()
	for i := range operations {
		due := begin.Add(time.Duration(i) * interval)
		if !sleepUntil(running, due) {
			break
		}
		group.Go(func() error { return do(running, i, due) })
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}
