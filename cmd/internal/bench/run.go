package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kballard/go-shellquote"

	"parking/node/wait"
	"parking/repl"
)

// Run runs the workloads that cfg selects and calls show after each result. It stops early if a workload or show fails
// or ctx is done, but always returns a report of the results so far. Before returning, it kills the nodes it started,
// or removes its vehicles from the cluster it attached to.
func Run(ctx context.Context, cfg Config, show func(*Report) error) (*Report, error) {
	report := &Report{
		Date:       time.Now().UTC().Truncate(time.Second),
		Program:    cfg.Program,
		Options:    cfg.Options,
		Machine:    thisMachine(ctx),
		LoadBefore: loadAverage(ctx),
		Results:    []*Result{},
	}
	if err := cfg.Validate(); err != nil {
		return report, err
	}
	if cfg.usesRunningCluster() {
		cfg.Nodes = []int{len(cfg.Targets)}
	}
	cfg.CleanupContext = cmp.Or(cfg.CleanupContext, context.WithoutCancel(ctx))
	for _, w := range cfg.selectedWorkloads() {
		sizes := cfg.Sizes
		if w.size == 0 || len(sizes) == 0 {
			sizes = []int{w.size}
		}
		for _, nodes := range cfg.Nodes {
			for _, size := range sizes {
				results := []*Result{newResult(w, &cfg, nodes, size, nil)}
				if len(cfg.Versus) > 0 {
					results = append(results, newResult(w, &cfg, nodes, size, cfg.Versus))
				}
				err := w.measure(ctx, &cfg, results)
				for _, r := range results {
					if r.Runs > 0 {
						report.Results = append(report.Results, r)
						showErr := show(report)
						err = cmp.Or(err, showErr)
					}
				}
				if err != nil {
					report.Interrupted = ctx.Err() != nil
					return report, fmt.Errorf("%s: %w", w.name, err)
				}
			}
		}
	}
	return report, nil
}

// newResult returns an empty Result. versus is nil except for the B side of an A/B comparison.
func newResult(w workload, c *Config, nodes, size int, versus []string) *Result {
	r := &Result{
		Workload:   w.name,
		Nodes:      nodes,
		Setup:      repl.Count(nodes, "node"),
		ExtraFlags: shellquote.Join(versus...),
		Versions:   []string{},
		Latencies:  []*distribution{},
		Values:     []*metric{},
		Notes:      []string{},
		nodeFlags:  slices.Concat(c.Flags, versus),
	}
	if c.usesRunningCluster() {
		r.Setup += " that run already"
	}
	if w.size > 0 {
		r.Size = &size
		r.Setup += ", " + formatCount(size) + " vehicles"
	}
	if load := c.describeLoad(w); load != "" {
		r.Setup += ", " + load
	}
	if r.ExtraFlags != "" {
		r.Setup += ", with " + r.ExtraFlags
	}
	return r
}

// measure runs w cfg.Runs times per result and tracks the machine's load average meanwhile. The runs of an A/B
// comparison are interleaved so that background noise affects both sides equally.
func (w workload) measure(ctx context.Context, cfg *Config, results []*Result) error {
	before := loadAverage(ctx)
	highest := before
	watching, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for wait.For(watching, time.Second) {
			highest = max(highest, loadAverage(ctx))
		}
	})
	defer func() {
		stop()
		watcher.Wait()
		for _, r := range results {
			r.LoadBefore = before
			r.LoadDuring = highest
		}
	}()
	clusters, runsEach := cfg.Runs, 1
	if w.size > 0 && len(results) == 1 { // preloading is slow, so reuse the cluster
		clusters, runsEach = 1, cfg.Runs
	}
	turns := slices.Clone(results)
	for range clusters {
		for _, r := range turns {
			if err := w.runOnCluster(ctx, cfg, r, runsEach); err != nil {
				return err
			}
		}
		slices.Reverse(turns) // don't always give the same side the cooler machine
	}
	return nil
}

// A trial is one or more runs of a workload on the same cluster.
type trial struct {
	*cluster
	*Result
	cfg   *Config
	label string // for the progress bar

	lastUsage    map[*instance]resources // cumulative readings from the last measureUsage
	emptyMemory  float64                 // mean RSS before fillLot, in bytes
	filledMemory float64                 // growth of the first member's RSS during fillLot, in bytes
}

// runOnCluster sets up a cluster, runs w on it the given number of times, and tears it down.
func (w workload) runOnCluster(ctx context.Context, cfg *Config, r *Result, runs int) (err error) {
	t := &trial{cfg: cfg, label: w.name, Result: r}
	t.cluster, err = openCluster(ctx, cfg, r.nodeFlags)
	if err != nil {
		return err
	}
	defer func() {
		closeErr := t.close(cfg.CleanupContext)
		err = cmp.Or(closeErr, err) // leftover vehicles matter more than a failed measurement
	}()
	if !cfg.usesRunningCluster() && !w.startsAllNodes {
		if err := t.startAll(ctx, r.Nodes); err != nil {
			return err
		}
	}
	if r.Size != nil {
		if err := t.fillLot(ctx); err != nil {
			return err
		}
	}
	for range runs {
		if cfg.Runs > 1 {
			t.label = fmt.Sprintf("%s %d/%d", w.name, r.Runs+1, cfg.Runs)
		}
		if _, _, err := t.measureUsage(ctx, t.members); err != nil {
			return err
		}
		err := w.run(t, ctx)
		if err == nil {
			err = t.checkNodes(ctx)
		}
		measured := r.endRun()
		if err != nil {
			if measured {
				t.addNote("the last run did not finish")
			}
			return err
		}
	}
	if cfg.Verdict && len(t.members) > 0 {
		return t.members[0].noteVerdict(ctx, r)
	}
	return nil
}

// checkNodes waits for convergence and verifies that every node holds as many vehicles as were acknowledged. In an
// attached cluster a mismatch is only noted, since it may have other users. checkNodes also fills in t.Versions.
func (t *trial) checkNodes(ctx context.Context) error {
	stats, err := awaitEqualDigests(ctx, t.members)
	if err != nil {
		return err
	}
	want := uint64(t.vehicles.Load())
	for _, s := range stats {
		if v := s.GetVersion(); v != t.cfg.Program && !slices.Contains(t.Versions, v) {
			t.Versions = append(t.Versions, v)
		}
		switch got := s.GetTaken(); {
		case got == want:
		case t.cfg.usesRunningCluster():
			t.addNote("%s has %d vehicles, and %d were there or recorded here: others use this cluster", s.GetNode(), got, want)
		default:
			return fmt.Errorf("%s has %d vehicles, but %d were acknowledged", s.GetNode(), got, want)
		}
	}
	return nil
}
