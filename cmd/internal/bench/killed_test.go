package bench

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/lot"
	"parking/lot/crdt"
	"parking/node/testkit"
	"parking/repl/attach"
	"parking/repl/rundir"
)

var vehicles = flag.Int("vehicles", 100_000, "number of vehicles in the lot of TestKilledJoiner")

// A node killed while joining a large lot must hold every vehicle after a restart. The test spreads ten kills across
// the join.
func TestKilledJoiner(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	t.Parallel()
	cfg := smallConfig(t)
	c, err := openCluster(t.Context(), &cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	if err := c.startAll(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	fillAndTruncateLog(t, &cfg, c)

	begin := time.Now()
	normal := checkJoiner(t, c, launchJoiner(t, c)).Sub(begin)
	endJoiner(t, c)
	t.Logf("%d vehicles; a joiner that is not killed is ready %d ms after its start", *vehicles, normal.Milliseconds())

	const times = 10
	for i := range times {
		at := normal * (2*time.Duration(i) + 1) / (2 * times)
		begin := time.Now()
		joiner := launchJoiner(t, c)
		state := pollVehicles(t, cfg, joiner, begin.Add(at))
		if err := joiner.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		after := time.Since(begin)
		if err := joiner.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		begin = time.Now()
		again := checkJoiner(t, c, launchJoiner(t, c)).Sub(begin)
		t.Logf("killed after %d ms, with %s; ready %d ms after the next start", after.Milliseconds(), state, again.Milliseconds())
		endJoiner(t, c)
	}
}

// fillAndTruncateLog fills the only node's lot, then records enough extra entries and exits to trim its log. That
// forces a full state transfer to a joiner.
func fillAndTruncateLog(t *testing.T, cfg *Config, c *cluster) {
	t.Helper()
	if err := (&trial{cfg: cfg, cluster: c, Result: &Result{Size: vehicles}}).fillLot(t.Context()); err != nil {
		t.Fatal(err)
	}
	for first := 0; first < crdt.DefaultLog/2; first += fillBatch {
		for _, out := range []bool{false, true} {
			if _, err := c.members[0].recordMovements(t.Context(), "~~", uint64(first), fillBatch, out); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func launchJoiner(t *testing.T, c *cluster) *process.Node {
	t.Helper()
	joiner, err := c.group.Launch(joiningNode, []string{"--spaces", fmt.Sprint(lot.MaxSpaces)})
	if err != nil {
		t.Fatal(err)
	}
	return joiner
}

// checkJoiner waits for the joiner and returns the time at which it became ready. It fails the test unless the joiner
// holds every vehicle by then and all digests converge.
func checkJoiner(t *testing.T, c *cluster, joiner *process.Node) (ready time.Time) {
	t.Helper()
	if err := joiner.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	m := newInstance(joiner.Client, joiner.PID(), joiner)
	c.members = append(c.members, m)
	now, err := m.fetchStats(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if n := now.GetTaken(); n != uint64(*vehicles) {
		t.Errorf("the joiner is ready with %d vehicles of %d", n, *vehicles)
	}
	all, err := awaitEqualDigests(t.Context(), c.members)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		if n := s.GetTaken(); n != uint64(*vehicles) {
			t.Errorf("%s has %d vehicles, want %d", s.GetNode(), n, *vehicles)
		}
	}
	return time.Unix(0, now.GetReady())
}

// endJoiner makes the joiner leave, and waits for the other node to notice.
func endJoiner(t *testing.T, c *cluster) {
	t.Helper()
	m := c.members[1]
	if err := m.proc.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := c.awaitExit(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	if err := m.proc.CheckExit(0); err != nil {
		t.Error(err)
	}
	if err := c.awaitAgreement(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// pollVehicles polls a starting node's vehicle count until the deadline, and describes the last response.
func pollVehicles(t *testing.T, cfg Config, joiner *process.Node, deadline time.Time) (state string) {
	t.Helper()
	ctx, cancel := context.WithDeadline(t.Context(), deadline)
	defer cancel()
	dirs, err := filepath.Glob(filepath.Join(cfg.Process.Temp, "parking-*"))
	if err != nil || len(dirs) != 1 {
		t.Fatalf("the runtime directory is one of %q, %v", dirs, err)
	}
	state = "no answer yet"
	var poller *instance
	defer func() {
		if poller != nil {
			poller.client.Close()
		}
	}()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return state
		case <-tick.C:
		}
		if poller == nil {
			entries, _ := rundir.List(dirs[0])
			i := slices.IndexFunc(entries, func(e rundir.LiveNode) bool { return e.PID == joiner.PID() })
			if i < 0 {
				continue
			}
			client, err := attach.Dial(ctx, entries[i].Socket)
			if err != nil {
				continue
			}
			poller = newInstance(client, joiner.PID(), nil)
		}
		if now, err := poller.fetchStats(ctx); err == nil {
			state = fmt.Sprintf("%d vehicles", now.GetTaken())
			if now.GetReady() > 0 {
				state += ", ready"
			}
		}
	}
}
