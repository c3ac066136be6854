package bench

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	gopsutil "github.com/shirou/gopsutil/v4/process"
	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/process"
	"parking/node"
	"parking/node/cookie"
	view "parking/node/core/cluster"
	status "parking/node/member"
	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// TestMain runs a node if the first argument is "node", so that the test binary can stand in for parking.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "node" {
		if err := runNode(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	testkit.SetParallel(8)
	goleak.VerifyTestMain(m)
}

// runNode runs a real node until SIGTERM or EOF on stdin.
func runNode(args []string) error {
	flags := flag.NewFlagSet("node", flag.ExitOnError)
	name := flags.String("sname", "", "")
	cluster := flags.String("cluster", "", "")
	file := flags.String("cookie-file", "", "")
	spaces := flags.Int("spaces", 100, "")
	ledger := flags.String("ledger", "crdt", "")
	_ = flags.Parse(args)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()

	secret, _, err := cookie.Load(*file)
	if err != nil {
		return err
	}
	keys, err := cookie.Derive(secret)
	if err != nil {
		return err
	}
	dir := os.Getenv("PARKING_RUNTIME_DIR")
	claim, err := rundir.ReserveName(dir, rundir.ID{Name: *name, Cluster: *cluster, Fingerprint: keys.Fingerprint()})
	if err != nil {
		return err
	}
	cfg := node.DefaultConfig()
	if cfg.Network, err = status.Listen(net.IPv4(127, 0, 0, 1), 0, cfg.Log); err != nil {
		return err
	}
	cfg.Name, cfg.Cluster, cfg.Keys, cfg.Ledger = *name, *cluster, keys, *ledger
	cfg.Directory = &directory{claim, dir, *name}
	cfg.Spaces = node.Setting{Value: *spaces, Given: true}
	var seed [8]byte
	_, _ = rand.Read(seed[:])
	cfg.Rand = mathrand.New(mathrand.NewPCG(binary.LittleEndian.Uint64(seed[:]), 0))
	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	socket, err := attach.Listen(claim.Socket())
	if err != nil {
		return err
	}
	path, service := Handler(n.Internals(), "test")
	server := &attach.Server{
		Session: &repl.Engine{Node: n.Internals()}, Node: *name, Cluster: *cluster, Die: func() { os.Exit(137) },
		Services: map[string]http.Handler{path: service},
	}
	group, life := errgroup.WithContext(ctx)
	group.Go(func() error { return n.Run(life) })
	group.Go(func() error { return server.Serve(life, socket) })
	return errors.Join(group.Wait(), claim.Release())
}

// directory is a node's view of the runtime directory. It assumes that all nodes there belong to one cluster.
type directory struct {
	*rundir.Reservation
	dir, name string
}

func (*directory) Accept(_, _ []string) error { return nil }

func (d *directory) Neighbours() (out []view.Neighbour, err error) {
	all, err := rundir.List(d.dir)
	for _, e := range all {
		if e.Name != d.name {
			out = append(out, view.Neighbour{Name: e.Name, Addr: e.Addr})
		}
	}
	return out, err
}

// smallConfig returns a configuration for a short benchmark. It fails the test if any temporary files are left behind.
func smallConfig(t *testing.T, workloads ...string) Config {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	temp := testkit.ShortDir(t)
	cfg := DefaultConfig()
	cfg.Workloads = workloads
	cfg.Process = process.Config{Exe: os.Args[0], Env: testkit.Env(t), Temp: temp}
	cfg.Program = "test"
	cfg.Duration, cfg.Rate, cfg.Batch, cfg.Times, cfg.Sizes = 500*time.Millisecond, 200, 16, 1, []int{300}
	cfg.Quiet, cfg.Idle, cfg.Broken, cfg.Stable = 50*time.Millisecond, 100*time.Millisecond, 300*time.Millisecond, 50*time.Millisecond
	t.Cleanup(func() {
		if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
			t.Errorf("left over: %v, %v", left, err)
		}
	})
	return cfg
}

func ignoreResult(*Report) error { return nil }

func TestEveryWorkload(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	cfg := smallConfig(t, Names()...)
	cfg.UnderLoad = 100
	calls := 0
	r, err := Run(t.Context(), cfg, func(*Report) error { calls++; return nil })
	if err != nil {
		t.Fatal(err)
	}
	if calls != len(Names()) || len(r.Results) != calls {
		t.Errorf("%d results and %d calls for %d workloads", len(r.Results), calls, len(Names()))
	}
	for _, x := range r.Results {
		if x.Nodes != 3 {
			t.Errorf("workload %s reports %d nodes, want 3", x.Workload, x.Nodes)
		}
		if x.Runs != 1 {
			t.Errorf("workload %s reports %d runs, want 1", x.Workload, x.Runs)
		}
		if len(x.Versions) > 0 {
			t.Errorf("workload %s reports nodes with other versions %q, want none", x.Workload, x.Versions)
		}
		for _, n := range x.Values {
			if n.Median < 0 {
				t.Errorf("%s: %s is %v", x.Workload, n.Name, n.Median)
			}
		}
		for _, d := range x.Latencies {
			if most := d.Quantiles["max"].Median; most <= 0 || most < d.Quantiles["p50"].Median || most > clusterTimeout.Seconds() {
				t.Errorf("%s: %s took %v at most", x.Workload, d.Name, most)
			}
		}
	}
	if d := r.Results[0].Latencies; len(d) != 2 || d[0].Count != 100 || d[1].Count != 100 {
		t.Errorf("latencies of 100 entries: %+v", d)
	}
	dir := t.TempDir()
	if err := r.WritePlots(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "convergence-3-nodes-latency.svg")); err != nil {
		t.Error(err)
	}
}

// The requests workload must label its rate "at the leader" under Raft, and "at the first node" otherwise. The failover
// workload must separately report how long the gates took to move, which can't exceed the total recovery time.
func TestRequestsAtLeader(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	for ledger, want := range map[string]string{"raft": "changes at the leader", "crdt": "changes at the first node"} {
		cfg := smallConfig(t, "requests", "failover")
		cfg.Clients, cfg.Flags = 4, []string{"--ledger", ledger}
		r, err := Run(t.Context(), cfg, ignoreResult)
		if err != nil {
			t.Fatalf("running the requests and failover workloads with --ledger %s: unexpected error: %v", ledger, err)
		}
		if values := r.Results[0].Values; values[0].Name != want || values[0].Median < 1 {
			t.Errorf("%s: %+v, want %s", ledger, values[0], want)
		}
		for _, l := range r.Results[0].Latencies {
			if l.Count < 2 || l.Count%2 == 1 {
				t.Errorf("%s: %d times for %s", ledger, l.Count, l.Name)
			}
		}
		rows := r.Results[1].Latencies
		if len(rows) != 7 || rows[5].Name != "leave until every gate runs again" || rows[6].Name != "leave until the gates alone have moved" {
			t.Fatalf("%s: the rows of failover are %+v", ledger, rows)
		}
		if all, gates := rows[5].Quantiles["max"].Median, rows[6].Quantiles["max"].Median; gates <= 0 || gates > all {
			t.Errorf("%s: the gates moved after %v s, and the nodes agreed on everything after %v s", ledger, gates, all)
		}
	}
}

func TestSweepHasResultsAndPlots(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	cfg := smallConfig(t, "idle")
	cfg.Nodes, cfg.Sizes, cfg.Runs = []int{1, 2}, []int{0, 100}, 2
	r, err := Run(t.Context(), cfg, ignoreResult)
	if err != nil {
		t.Fatal(err)
	}
	var at []string
	for _, x := range r.Results {
		at = append(at, fmt.Sprint(x.Nodes, x.size(), x.Runs))
	}
	if want := []string{"1 0 2", "1 100 2", "2 0 2", "2 100 2"}; !slices.Equal(at, want) {
		t.Errorf("nodes, size and runs were %q, want %q", at, want)
	}
	dir := t.TempDir()
	if err := r.WritePlots(dir); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"idle-by-nodes.svg", "idle-by-size.svg"} {
		if b, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(b), "sent per node") {
			t.Errorf("%s: %d bytes, %v", name, len(b), err)
		}
	}
}

func TestReportAfterInterruption(t *testing.T) {
	t.Parallel()
	cfg := smallConfig(t, "convergence", "throughput")
	cfg.Duration = time.Minute
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var r *Report
	ended := make(chan error, 1)
	go func() {
		var err error
		r, err = Run(ctx, cfg, ignoreResult)
		ended <- err
	}()
	// Wait for plenty of entries, so that the report has at least one latency. An entry counts only once every node has
	// reported it, and nodes report every flushInterval, or later if they are busy.
	for _, e := range awaitNodes(t, cfg, 3) {
		awaitEntries(t, e, 600)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("Run: %v", err)
	}
	if !r.Interrupted || len(r.Results) != 1 || r.Results[0].Latencies[0].Count == 0 {
		t.Errorf("the report is %+v", r)
	}
}

// The freeze workload must report figures both with and without a frozen node. If it is interrupted, it must not leave
// the frozen process behind.
func TestFreeze(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	for _, interrupted := range []bool{false, true} {
		cfg := smallConfig(t, "freeze")
		if interrupted {
			cfg.Duration = 2 * time.Second
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var r *Report
		ended := make(chan error, 1)
		go func() {
			var err error
			r, err = Run(ctx, cfg, ignoreResult)
			ended <- err
		}()
		nodes := awaitNodes(t, cfg, 3)
		i := slices.IndexFunc(nodes, func(e rundir.LiveNode) bool { return e.Name == nodeNames(3)[2] })
		awaitFrozen(t, nodes[i])
		if interrupted {
			cancel()
		}
		if err := <-ended; interrupted != errors.Is(err, context.Canceled) || interrupted != (err != nil) {
			t.Fatalf("interrupted %v: %v", interrupted, err)
		}
		for _, n := range nodes {
			if err := syscall.Kill(n.PID, 0); err == nil {
				t.Errorf("interrupted %v: %s still runs", interrupted, n.Name)
			}
		}
		x := r.Results[0]
		var complete []string
		for _, d := range x.Latencies {
			if d.Count == cfg.entryCount() {
				complete = append(complete, d.Name)
			}
		}
		for _, n := range x.Values {
			complete = append(complete, n.Name)
		}
		want := []string{
			"visible on the others, all running", "recorded at its own, all running",
			"visible on the others, one stands still", "recorded at its own, one stands still",
			"memory that the busiest of the others grew by, all running",
			"memory that the busiest of the others grew by, one stands still",
			"from its thaw until it has all",
		}
		if interrupted {
			want = []string{want[0], want[1], want[4]}
		}
		if !slices.Equal(complete, want) {
			t.Errorf("interrupted %v: complete figures are %q, want %q", interrupted, complete, want)
		}
	}
}

func awaitFrozen(t *testing.T, e rundir.LiveNode) {
	t.Helper()
	ps, err := gopsutil.NewProcess(int32(e.PID))
	if err != nil {
		t.Fatal(err)
	}
	isFrozen := func() bool { status, _ := ps.Status(); return slices.Contains(status, gopsutil.Stop) }
	if !testkit.Poll(clusterTimeout, isFrozen) {
		t.Errorf("%s was not frozen", e.Name)
	}
}

func awaitNodes(t *testing.T, cfg Config, count int) (found []rundir.LiveNode) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(count, " nodes run"), func() bool {
		if dirs, _ := filepath.Glob(filepath.Join(cfg.Process.Temp, "parking-*")); len(dirs) == 1 {
			found, _ = rundir.List(dirs[0])
		}
		return len(found) == count
	})
	return found
}

func awaitEntries(t *testing.T, e rundir.LiveNode, vehicles int) {
	t.Helper()
	if !testkit.Poll(clusterTimeout, func() bool {
		client, err := attach.Dial(t.Context(), e.Socket)
		if err != nil {
			return false
		}
		defer client.Close()
		s, err := newInstance(client, e.PID, nil).fetchStats(t.Context())
		return err == nil && int(s.GetTaken()) >= vehicles
	}) {
		t.Errorf("%s has fewer than %d vehicles", e.Name, vehicles)
	}
}

// Benchmarking an existing cluster must leave the same vehicles in its lot, even if the run is interrupted.
func TestMeasureRunningCluster(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	cfg := smallConfig(t, "convergence", "throughput", "gates", "idle")
	group, err := process.Open(cfg.Process)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := group.Close(context.Background(), clusterTimeout); err != nil {
			t.Error(err)
		}
	}()
	nodes, err := group.Start(t.Context(), []string{"ann", "bob"}, []string{"--spaces", "1000000"})
	if err != nil {
		t.Fatal(err)
	}
	exec := func(line string) string {
		var out strings.Builder
		if err := nodes[0].Client.Exec(t.Context(), repl.Parse(line), repl.Options{Format: repl.JSON}, &out, io.Discard); err != nil {
			t.Fatalf("running %q on ann: unexpected error: %v", line, err)
		}
		return out.String()
	}
	for _, line := range []string{"await members 2", `track_entry "ABC 123" 1`, "await converged"} {
		exec(line)
	}
	entries := awaitNodes(t, cfg, 2)
	cfg.Targets = entries
	for _, interrupted := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		if interrupted {
			cfg.Workloads, cfg.Duration = []string{"throughput"}, time.Minute
			go func() {
				awaitEntries(t, entries[0], 100)
				cancel()
			}()
		}
		r, err := Run(ctx, cfg, ignoreResult)
		if interrupted != (err != nil) || interrupted != r.Interrupted || len(r.Results) != len(cfg.Workloads) {
			t.Errorf("interrupted %v: %v, %+v", interrupted, err, r)
		}
		exec("await converged")
		if all := exec("read"); !strings.Contains(all, `"taken":1,`) || !strings.Contains(all, "ABC 123") {
			t.Errorf("interrupted %v: the lot is now %.300s", interrupted, all)
		}
		cancel()
	}
	cfg.Workloads = []string{"failover"}
	if err := cfg.Validate(); err == nil {
		t.Error("Validate allows failover on a running cluster")
	}
}

// If a node of an existing cluster dies, bench must still remove the vehicles that it added, and leave another
// benchmark's alone. It must also warn before filling the lot.
func TestRunningClusterLosesNode(t *testing.T) {
	t.Parallel()
	cfg := smallConfig(t, "convergence")
	group, err := process.Open(cfg.Process)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = group.Close(t.Context(), clusterTimeout) }()
	if _, err := group.Start(t.Context(), []string{"ann", "bob"}, []string{"--spaces", "20"}); err != nil {
		t.Fatal(err)
	}
	var warnings atomic.Int32
	cfg.Targets, cfg.Duration, cfg.WarnFull = awaitNodes(t, cfg, 2), time.Minute, func() { warnings.Add(1) }
	other, err := openCluster(t.Context(), &cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer other.disconnect()
	survivor, victim := other.members[1], cfg.Targets[0]
	if err := other.recordEntries(t.Context(), survivor, 3); err != nil || warnings.Load() != 0 {
		t.Fatalf("three vehicles cause %d warnings and the error %v", warnings.Load(), err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := Run(t.Context(), cfg, ignoreResult)
		ended <- err
	}()
	awaitEntries(t, cfg.Targets[1], 20)
	if warnings.Load() == 0 {
		t.Error("bench has filled the lot without a warning")
	}
	if err := syscall.Kill(victim.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "may still be in the lot: "+victim.Name+" is not responding") {
		t.Errorf("%s was killed, and the error is %v", victim.Name, err)
	}
	if s, err := survivor.fetchStats(t.Context()); err != nil || s.GetTaken() != 3 {
		t.Errorf("the lot has %d vehicles, not the 3 of the other benchmark (%v)", s.GetTaken(), err)
	}
}

func TestErrorNamesKilledNode(t *testing.T) {
	t.Parallel()
	cfg := smallConfig(t, "convergence")
	cfg.Duration = time.Minute
	ended := make(chan error, 1)
	go func() {
		_, err := Run(t.Context(), cfg, ignoreResult)
		ended <- err
	}()
	victim := awaitNodes(t, cfg, 3)[2]
	awaitEntries(t, victim, 100)
	if err := syscall.Kill(victim.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil || !strings.Contains(err.Error(), victim.Name) {
		t.Errorf("%s was killed, and the error is %v", victim.Name, err)
	}
}
