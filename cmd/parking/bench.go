package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kballard/go-shellquote"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"parking/cmd/internal/bench"
	"parking/cmd/internal/host"
	"parking/cmd/internal/process"
	"parking/node"
	"parking/repl"
	"parking/repl/console"
	"parking/repl/settings"
)

type benchmark struct {
	bench.Config
	settings.TerminalFlags
	attachTo, cluster      string
	nodeFlags, versusFlags []string
	plotDir                string
}

func benchCommand() *cobra.Command {
	b := &benchmark{TerminalFlags: settings.TerminalFlags{Env: env()}}
	var workloads strings.Builder
	for _, name := range bench.Names() {
		fmt.Fprintf(&workloads, "  %-12s %s\n", name, bench.Summary(name))
	}
	c := &cobra.Command{
		Use:               "bench [WORKLOAD...]",
		ValidArgsFunction: completeWorkload,
		Short:             "benchmark a cluster of real nodes",
		Long: `bench starts nodes on this machine and measures them under load. With --attach,
it measures a running cluster instead and removes its own vehicles afterwards.

By default it runs every workload except freeze, mend and start:
` + workloads.String(),
		Example: `  parking bench                                      measure three nodes (takes about two minutes)
  parking bench convergence --nodes 3,10 --plots .   plot 3 and 10 nodes
  parking bench catch-up --size 1k,100k,1M --runs 5  run each size five times
  parking bench throughput --attach larry            measure larry's cluster`,
		RunE: func(c *cobra.Command, args []string) error {
			words := slices.Concat(args, settings.TypedFlags(c.Flags()))
			b.Options = shellquote.Join(words...)
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				return b.run(ctx, sig, c.Flags(), args)
			})
		},
	}
	b.addFlags(c.Flags())
	return c
}

func (b *benchmark) addFlags(f *pflag.FlagSet) {
	b.Config = bench.DefaultConfig()
	f.SortFlags = false
	// Flags that accept suffixes, as in 100k, are declared as strings and parsed by configure.
	f.String("nodes", "3", "start `N` nodes; pass a list such as 3,10,30 to measure each size")
	f.StringVar(&b.attachTo, "attach", "", "measure node `NAME`'s running cluster instead of starting a new one")
	f.StringVar(&b.cluster, "cluster", "", "look in cluster `NAME`, if several have a node with the same name")
	f.IntVar(&b.Runs, "runs", b.Runs, "measure `N` times and report the median, minimum and maximum")
	f.String("rate", strconv.Itoa(b.Rate), "convergence, gates, freeze: record `N` entries per second")
	f.DurationVar(&b.Duration, "duration", b.Duration,
		"apply load for `DURATION` in convergence, throughput, requests and gates, and in each half of freeze")
	f.String("batch", strconv.Itoa(b.Batch), "throughput: have each writer record `N` entries at a time")
	f.IntVar(&b.Writers, "writers", b.Writers, "throughput: run `N` writers per node")
	f.IntVar(&b.Clients, "clients", b.Clients, "requests: run `N` clients inside one node")
	f.String("size", "", "fill the lot with `N` vehicles; pass a list to measure each size (default 100k for catch-up, 10k for idle)")
	f.String("under-load", "0", "catch-up: make `N` changes per second while the new node catches up")
	f.IntVar(&b.Times, "times", b.Times, "failover, start, mend: repeat `N` times within each run")
	f.StringArrayVar(&b.nodeFlags, "node-flag", nil, "pass `FLAG`, including its value, to every node that bench starts (repeatable)")
	f.StringArrayVar(&b.versusFlags, "versus", nil, "compare nodes with and without `FLAG`, in alternating runs (repeatable)")
	f.BoolVar(&b.Verdict, "verdict", false, "check each cluster at the end and fail if it broke a promise")
	f.StringVar(&b.Format, "format", string(repl.Table), "report `FORMAT`: table or json")
	f.StringVar(&b.plotDir, "plots", "", "write SVG plots to `DIR`")
	b.AddColorFlag(f)
}

// run measures the workloads and prints the results, which may be partial after a signal or error.
func (b *benchmark) run(ctx context.Context, sig *console.Signals, flags *pflag.FlagSet, workloads []string) error {
	opt, err := b.RenderOptions(term.IsTerminal(int(os.Stdout.Fd())))
	if err != nil {
		return err
	}
	if err := b.configure(flags, workloads); err != nil {
		return settings.Usagef("%w", err)
	}
	if b.attachTo != "" {
		b.Targets, err = host.FindLot(ctx, env(), b.attachTo, b.cluster)
		if err != nil {
			return err
		}
	}
	if err := b.Validate(); err != nil {
		return settings.Usagef("%w", err)
	}
	b.plotDir, err = b.Expand(b.plotDir)
	if err != nil {
		return settings.Usagef("--plots: %w", err)
	}
	if b.plotDir != "" {
		if err := os.MkdirAll(b.plotDir, 0o755); err != nil {
			return fmt.Errorf("cannot create the directory for --plots: %w", err)
		}
	}
	b.Program = thisProgram().Line()
	b.Process.Exe, err = os.Executable()
	if err != nil {
		return err
	}
	b.Process.Env = b.Env
	b.Process.Temp = os.TempDir()
	if term.IsTerminal(int(os.Stderr.Fd())) {
		b.Progress = os.Stderr
	}
	b.CleanupContext = sig.Hurry
	b.WarnFull = sync.OnceFunc(func() {
		fmt.Fprintln(os.Stderr, "warning: the benchmark may fill this lot, causing its gates to refuse other vehicles; "+
			`press Ctrl-C to stop and clean up, or type "set spaces N" at a node's prompt to make room`)
	})
	report, err := measure(ctx, b.Config, opt)
	if b.plotDir != "" {
		err = errors.Join(err, report.WritePlots(b.plotDir))
	}
	failed := err != nil && !errors.Is(err, context.Canceled)
	if failed && sig.EndingSignal() != 0 {
		fmt.Fprintf(os.Stderr, "parking: %s\n", repl.Plain(err)) // withCleanup is about to replace err with an exitError
	}
	return err
}

// measure runs the benchmark. Text results are printed as they arrive, but JSON only at the end, as one document.
func measure(ctx context.Context, cfg bench.Config, opt repl.Options) (*bench.Report, error) {
	if opt.Format == repl.JSON {
		r, err := bench.Run(ctx, cfg, func(*bench.Report) error { return nil })
		return r, errors.Join(err, r.WriteJSON(os.Stdout))
	}
	r, err := bench.Run(ctx, cfg, func(r *bench.Report) error { return r.WriteLatest(os.Stdout, opt.Color) })
	err = cmp.Or(err, r.WriteGrowth(os.Stdout, opt.Color))
	switch {
	case r.Interrupted && len(r.Results) > 0:
		fmt.Fprintln(os.Stderr, "interrupted; the results above include only completed measurements")
	case r.Interrupted:
		fmt.Fprintln(os.Stderr, "interrupted before anything was measured")
	}
	return r, err
}

// configure parses the string-valued flags into b.Config and rejects conflicting flags.
func (b *benchmark) configure(flags *pflag.FlagSet, workloads []string) (err error) {
	b.Workloads = workloads
	if b.attachTo != "" {
		for _, name := range []string{"nodes", "node-flag", "versus"} {
			if flags.Changed(name) {
				return fmt.Errorf("--%s and --attach can't be combined: --%[1]s only applies to nodes that bench starts", name)
			}
		}
	} else if flags.Changed("cluster") {
		return errors.New("--cluster requires --attach NAME")
	}
	for name, to := range map[string]*int{"rate": &b.Rate, "batch": &b.Batch, "under-load": &b.UnderLoad} {
		*to, err = bench.ParseCount(flags.Lookup(name).Value.String())
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	for name, to := range map[string]*[]int{"nodes": &b.Nodes, "size": &b.Sizes} {
		f := flags.Lookup(name)
		if f.Value.String() == f.DefValue {
			continue
		}
		*to, err = bench.ParseCounts(f.Value.String())
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	if len(b.versusFlags) > 0 && b.plotDir != "" {
		return errors.New("--plots and --versus can't be combined")
	}
	b.Flags, err = splitFlags("node-flag", b.nodeFlags)
	if err != nil {
		return err
	}
	b.Versus, err = splitFlags("versus", b.versusFlags)
	b.HasRaft = selectsRaft(b.Flags) || selectsRaft(slices.Concat(b.Flags, b.Versus))
	return err
}

// selectsRaft reports whether a node's flags, or their --config file, select the Raft ledger. Invalid flags are left for
// the node to report.
func selectsRaft(args []string) bool {
	s := newSettings(make(settings.Sources))
	flags := pflag.NewFlagSet("node", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	s.AddNodeFlags(flags)
	settings.Normalize(flags)
	_ = flags.Parse(args)
	_ = s.Load(flags, process.InheritedEnv(s.Env))
	return s.Ledger == node.RaftLedger
}

// splitFlags splits and validates node flags such as "--push fanout". name is the bench flag to blame in errors.
func splitFlags(name string, values []string) (args []string, err error) {
	for _, v := range values {
		words, err := shellquote.Split(v)
		if err == nil {
			err = repl.CheckNodeFlags(words)
		}
		if err != nil {
			return nil, fmt.Errorf("--%s %.80q: %w", name, v, err)
		}
		args = append(args, words...)
	}
	return args, nil
}
