package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kballard/go-shellquote"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"parking/repl"
	"parking/repl/console"
	"parking/repl/host"
	"parking/repl/lab/bench"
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
		Long: "bench starts nodes on this host, loads them and measures them. With --attach, it measures a\n" +
			"running cluster, and at the end removes the vehicles that it has recorded there. Without a\n" +
			"WORKLOAD, it runs all of these except freeze, mend and start:\n" + workloads.String(),
		Example: "  parking bench                                       measures three nodes: about two minutes\n" +
			"  parking bench convergence --nodes 3,10 --plots .    measures 3 and 10 nodes, and draws diagrams\n" +
			"  parking bench catch-up --size 1k,100k,1M --runs 5   measures each size five times\n" +
			"  parking bench throughput --attach larry             measures the running cluster of larry",
		RunE: func(c *cobra.Command, args []string) error {
			b.Options = shellquote.Join(append(slices.Clone(args), settings.TypedFlags(c.Flags())...)...)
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
	// Flags that accept numbers such as 100k are strings here. The method configure parses them.
	f.String("nodes", "3", "number `N` of nodes; with several numbers, such as 3,10,30, measure each")
	f.StringVar(&b.attachTo, "attach", "", "measure the cluster of the running node `NAME` instead of starting one")
	f.StringVar(&b.cluster, "cluster", "", "`NAME` of the cluster, if two clusters have a node with this name")
	f.IntVar(&b.Runs, "runs", b.Runs, "measure `N` times, and print the median, the lowest and the highest figure")
	f.String("rate", strconv.Itoa(b.Rate), "`N` entries per second, in convergence, gates and freeze")
	f.DurationVar(&b.Duration, "duration", b.Duration, "`DURATION` of convergence, throughput, requests, gates and half of freeze")
	f.String("batch", strconv.Itoa(b.Batch), "`N` entries that a writer records at once, in throughput")
	f.IntVar(&b.Writers, "writers", b.Writers, "`N` writers per node, in throughput")
	f.IntVar(&b.Clients, "clients", b.Clients, "`N` clients inside one node, in requests")
	f.String("size", "", "number `N` of vehicles in the lot, in catch-up (100k) and idle (10k); with several numbers, measure each")
	f.String("under-load", "0", "`N` changes per second while the new node catches up, in catch-up")
	f.IntVar(&b.Times, "times", b.Times, "number `N` of repetitions in failover, start and mend")
	f.StringArrayVar(&b.nodeFlags, "node-flag", nil, "`FLAG` for the nodes that bench starts, with its value (repeatable)")
	f.StringArrayVar(&b.versusFlags, "versus", nil, "measure in turns without and with this `FLAG` of the nodes (repeatable)")
	f.BoolVar(&b.Verdict, "verdict", false, "check each cluster at the end, and fail if it has broken a promise")
	f.StringVar(&b.Format, "format", string(repl.Table), "`FORMAT` of the report: table or json")
	f.StringVar(&b.plotDir, "plots", "", "write diagrams (SVG) to the directory `DIR`")
	b.AddColorFlag(f)
}

// run measures the workloads and prints the results. After a signal or an error, it prints the results that it has.
func (b *benchmark) run(ctx context.Context, sig *console.Signals, flags *pflag.FlagSet, workloads []string) error {
	opt, err := b.RenderOptions(term.IsTerminal(int(os.Stdout.Fd())))
	if err != nil {
		return err
	}
	if err := b.configure(flags, workloads); err != nil {
		return settings.Usagef("%w", err)
	}
	if b.attachTo != "" {
		if b.Targets, err = host.FindLot(ctx, env(), b.attachTo, b.cluster); err != nil {
			return err
		}
	}
	if err := b.Validate(); err != nil {
		return settings.Usagef("%w", err)
	}
	if b.plotDir, err = b.Expand(b.plotDir); err != nil {
		return settings.Usagef("--plots: %w", err)
	}
	if b.plotDir != "" {
		if err := os.MkdirAll(b.plotDir, 0o755); err != nil {
			return fmt.Errorf("no plots can be written: %w", err)
		}
	}
	b.Program = thisProgram().Line()
	if b.Process.Exe, err = os.Executable(); err != nil {
		return err
	}
	b.Process.Env, b.Process.Temp = b.Env, os.TempDir()
	if term.IsTerminal(int(os.Stderr.Fd())) {
		b.Progress = os.Stderr
	}
	b.CleanupContext = sig.Hurry
	b.WarnFull = sync.OnceFunc(func() {
		fmt.Fprintln(os.Stderr, "warning: the vehicles of bench may fill this lot, and then its gates refuse others; "+
			"Ctrl-C takes them out, and set spaces N makes room")
	})
	report, err := measure(ctx, b.Config, opt)
	if b.plotDir != "" {
		err = errors.Join(err, report.WritePlots(b.plotDir))
	}
	if sig.EndingSignal() != 0 && !errors.Is(err, context.Canceled) && err != nil {
		fmt.Fprintf(os.Stderr, "parking: %s\n", repl.Plain(err)) // withCleanup replaces err by an exit code
	}
	return err
}

// measure runs the benchmark. It prints each result as text at once, or all results as one JSON document at the end.
func measure(ctx context.Context, cfg bench.Config, opt repl.Options) (*bench.Report, error) {
	if opt.Format == repl.JSON {
		r, err := bench.Run(ctx, cfg, func(*bench.Report) error { return nil })
		return r, errors.Join(err, r.WriteJSON(os.Stdout))
	}
	r, err := bench.Run(ctx, cfg, func(r *bench.Report) error { return r.WriteLatest(os.Stdout, opt.Color) })
	err = cmp.Or(err, r.WriteGrowth(os.Stdout, opt.Color))
	switch {
	case r.Interrupted && len(r.Results) > 0:
		fmt.Fprintln(os.Stderr, "interrupted; the results above are complete")
	case r.Interrupted:
		fmt.Fprintln(os.Stderr, "interrupted before anything was measured")
	}
	return r, err
}

// configure fills b.Config from the flags and from the names of the workloads.
func (b *benchmark) configure(flags *pflag.FlagSet, workloads []string) (err error) {
	b.Workloads = workloads
	if b.attachTo != "" {
		for _, name := range []string{"nodes", "node-flag", "versus"} {
			if flags.Changed(name) {
				return fmt.Errorf("--%s applies only to nodes that bench starts; leave out --%[1]s or --attach", name)
			}
		}
	} else if flags.Changed("cluster") {
		return errors.New("--cluster only works together with --attach NAME")
	}
	for name, to := range map[string]*int{"rate": &b.Rate, "batch": &b.Batch, "under-load": &b.UnderLoad} {
		if *to, err = bench.ParseCount(flags.Lookup(name).Value.String()); err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	for name, to := range map[string]*[]int{"nodes": &b.Nodes, "size": &b.Sizes} {
		f := flags.Lookup(name)
		if f.Value.String() == f.DefValue {
			continue
		}
		if *to, err = bench.ParseCounts(f.Value.String()); err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	if len(b.versusFlags) > 0 && b.plotDir != "" {
		return errors.New("--plots does not work with --versus; leave out one of them")
	}
	if b.Flags, err = splitFlags("node-flag", b.nodeFlags); err != nil {
		return err
	}
	b.Versus, err = splitFlags("versus", b.versusFlags)
	return err
}

// splitFlags splits values such as "--push fanout" into words. The error for a wrong value names the flag.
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
