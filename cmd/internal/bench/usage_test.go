package bench

import (
	"math"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"parking/node/testkit"
	"parking/repl/rundir"
)

// setQuota fakes a container's CPU limit. The calling test must not be parallel.
func setQuota(t *testing.T, limit string) {
	t.Helper()
	original := rootFS
	t.Cleanup(func() { rootFS = original })
	rootFS = fstest.MapFS{"sys/fs/cgroup/cpu.max": {Data: []byte(limit)}}
}

func TestCPULimit(t *testing.T) {
	const half, two, unlimited = "50000 100000\n", "20000 10000\n", "max 100000\n"
	type quotas map[string]string // contents of cpu.max, by cgroup
	for _, c := range []struct {
		name   string
		self   string // contents of /proc/self/cgroup
		quotas quotas
		want   float64
	}{
		{"own quota", "0::/a.slice/b.scope\n", quotas{"/a.slice": unlimited, "/a.slice/b.scope": half}, 0.5},
		{"inherited quota", "0::/a/b/c\n", quotas{"/a": two, "/a/b": unlimited}, 2},
		{"tighter parent", "0::/a/b\n", quotas{"/a": half, "/a/b": two}, 0.5},
		{"looser parent", "0::/a/b\n", quotas{"/a": two, "/a/b": half}, 0.5},
		{"sibling and child", "0::/a\n", quotas{"/a": unlimited, "/b": half, "/a/c": half}, math.Inf(1)},
		{"v1 entries", "10:pids:/b\n0::/a\n", quotas{"/a": two, "/b": half}, 2},
		{"colon and space in the name", "0::/a:b c\n", quotas{"/a:b c": half}, 0.5},
		{"container with a namespace", "0::/\n", quotas{"/": half}, 0.5},
		{"container without a namespace", "0::/system.slice/docker-1.scope\n", quotas{"/": half}, 0.5},
		{"outside the namespace", "0::/../../a\n", quotas{"/": half}, 0.5},
		{"unknown cgroup", "", quotas{"/": half}, 0.5},
		{"no cgroups", "", nil, math.Inf(1)},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.self)}}
		for group, quota := range c.quotas {
			root[path.Join("sys/fs/cgroup", group, "cpu.max")] = &fstest.MapFile{Data: []byte(quota)}
		}
		if got := cpuLimit(root); got != c.want {
			t.Errorf("%s: %v cores, want %v", c.name, got, c.want)
		}
	}
}

func TestCores(t *testing.T) {
	all := float64(runtime.NumCPU())
	for limit, want := range map[string]float64{"50000 100000\n": 0.5, "max 100000\n": all, "900000000 100000\n": all, "": all} {
		setQuota(t, limit)
		if got := (&trial{cfg: &Config{}}).cores(); got != want {
			t.Errorf("cpu.max %q: %v cores, want %v", limit, got, want)
		}
		attached := &trial{cfg: &Config{Targets: make([]rundir.LiveNode, 1)}}
		if got := attached.cores(); got < all {
			t.Errorf("cpu.max %q limits nodes that bench didn't start to %v cores", limit, got)
		}
	}
}

// A run that uses up its CPU quota must be reported as saturated, unless it is too short to measure. The test burns a
// fixed amount of real CPU time but measures elapsed time on a virtual clock, so the machine's speed doesn't matter.
func TestSaturationNote(t *testing.T) {
	setQuota(t, "2000 100000") // 20 ms of CPU time per second
	for elapsed, want := range map[time.Duration]int{time.Second: 1, time.Hour: 0, 10 * time.Millisecond: 0} {
		synctest.Test(t, func(t *testing.T) {
			tr := &trial{cluster: &cluster{}, Result: &Result{}, cfg: &Config{}}
			for range 2 { // a second run must not add a second note
				stop := tr.watchCPU()
				for before := tr.cpuSeconds(); tr.cpuSeconds() < before+0.02; {
				}
				time.Sleep(elapsed)
				stop()
			}
			if len(tr.Notes) != want || tr.saturated != (want > 0) {
				t.Errorf("20 ms of CPU time in %v: saturated is %v, notes are %q", elapsed, tr.saturated, tr.Notes)
			}
		})
	}
}

func TestOnlyOpenLoopsReportSaturation(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	setQuota(t, "1 100000") // any work exceeds this quota
	cfg := smallConfig(t, "convergence", "freeze", "gates", "throughput")
	cfg.Duration = 600 * time.Millisecond
	r, err := Run(t.Context(), cfg, ignoreResult)
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range r.Results {
		noted := slices.ContainsFunc(x.Notes, func(n string) bool { return strings.Contains(n, "saturated the CPU") })
		if noted != (x.Workload != "throughput") {
			t.Errorf("%s has the notes %q", x.Workload, x.Notes)
		}
	}
}

func TestGrowthReportsSaturation(t *testing.T) {
	r := sweepReport() // includes an unsaturated workload, which must get no note
	for _, nodes := range []int{30, 3, 10} {
		result := &Result{Workload: "convergence", Nodes: nodes, saturated: nodes >= 10}
		result.addLatency("visible", time.Duration(nodes)*time.Millisecond)
		result.endRun()
		r.Results = append(r.Results, result)
	}
	var text, doc strings.Builder
	if err := r.WriteGrowth(&text, false); err != nil {
		t.Fatal(err)
	}
	if got := text.String(); strings.Count(got, "note:") != 1 || !strings.Contains(got, "from 3 to 30\n  note: 10 nodes saturated the CPU") {
		t.Errorf("want one note about 10 nodes below the exponents of convergence:\n%s", got)
	}
	if err := r.WriteJSON(&doc); err != nil {
		t.Fatal(err)
	}
	if got := doc.String(); strings.Count(got, "saturated_at") != 1 || !strings.Contains(got, `"saturated_at":10`) {
		t.Errorf("want one exponent with saturated_at 10: %s", got)
	}
}
