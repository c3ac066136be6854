package bench

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
	gopsutil "github.com/shirou/gopsutil/v4/process"

	"parking/cmd/internal/bench/wire"
)

// resources is the resource usage of one or more processes.
type resources struct {
	sent float64 // bytes on the network
	cpu  float64 // seconds
	rss  float64 // bytes of resident memory, including uncollected garbage
}

// measureUsage returns the sum and the per-resource maximum of what members have used since the previous call. A member
// that wasn't part of that call is counted from its start. Call it and discard the results to set a baseline.
func (t *trial) measureUsage(ctx context.Context, members []*instance) (total, highest resources, err error) {
	stats, err := fetchStats(ctx, members)
	if err != nil {
		return total, highest, err
	}
	now := make(map[*instance]resources)
	for i, m := range members {
		osProcess := &gopsutil.Process{Pid: int32(m.pid)}
		times, timesErr := osProcess.TimesWithContext(ctx)
		memory, memoryErr := osProcess.MemoryInfoWithContext(ctx)
		if err := cmp.Or(timesErr, memoryErr); err != nil {
			return total, highest, fmt.Errorf("cannot measure %s's process: %w", m.name, err)
		}
		sent := stats[i].GetPackets() + stats[i].GetGossip() + stats[i].GetStreams()
		now[m] = resources{sent: float64(sent), cpu: times.User + times.System, rss: float64(memory.RSS)}
		before := t.lastUsage[m]
		used := resources{now[m].sent - before.sent, now[m].cpu - before.cpu, now[m].rss - before.rss}
		total = resources{total.sent + used.sent, total.cpu + used.cpu, total.rss + used.rss}
		highest = resources{max(highest.sent, used.sent), max(highest.cpu, used.cpu), max(highest.rss, used.rss)}
	}
	t.lastUsage = now
	return total, highest, nil
}

// addCosts records the cluster's traffic and CPU time per operation since the last measureUsage. unit is the report's
// word for an operation, such as "change".
//
// The averages include background work such as failure detection, which dominates at low rates. idle measures that
// baseline.
func (t *trial) addCosts(ctx context.Context, operations int, unit string) (highest resources, err error) {
	total, highest, err := t.measureUsage(ctx, t.members)
	if err == nil && operations > 0 {
		t.addValue("sent per "+unit+", all nodes", "B", total.sent/float64(operations))
		t.addValue("CPU per "+unit+", all nodes", "s", total.cpu/float64(operations))
	}
	return highest, err
}

// watchCPU starts measuring CPU use. stop marks the result as saturated if the nodes and bench nearly filled all cores.
func (t *trial) watchCPU() (stop func()) {
	const nearlyAll = 0.85 // saturated runs reach about 0.97; this leaves room for other programs
	begin := time.Now()
	before := t.cpuSeconds()
	return func() {
		elapsed := time.Since(begin).Seconds() // CPU time comes in 10 ms ticks, too coarse for a very short run
		if elapsed > 0.5 && t.cpuSeconds()-before > nearlyAll*elapsed*t.cores() {
			t.saturated = true
			t.addNote("the nodes and bench saturated the CPU, so these latencies reflect this computer; lower --rate or use fewer nodes")
		}
	}
}

// cpuSeconds returns the cumulative CPU time of the members and this process.
func (t *trial) cpuSeconds() (sum float64) {
	pids := []int{os.Getpid()}
	for _, m := range t.members {
		pids = append(pids, m.pid)
	}
	for _, pid := range pids {
		osProcess := &gopsutil.Process{Pid: int32(pid)}
		if times, err := osProcess.Times(); err == nil {
			sum += times.User + times.System
		}
	}
	return sum
}

var rootFS = os.DirFS("/") // tests replace it

// cores returns how many cores the members can use. Only those that bench started share its affinity and cgroup quota.
func (t *trial) cores() float64 {
	if t.cfg.usesRunningCluster() {
		all, _ := cpu.Counts(true)
		return float64(max(all, runtime.NumCPU()))
	}
	return min(cpuLimit(rootFS), float64(runtime.NumCPU()))
}

// cpuLimit returns the tightest CPU quota, in cores, among this process's cgroup and its ancestors, or +Inf if there is none.
//
// A container without a cgroup namespace sees the host's path for its cgroup, but may have that cgroup mounted as the
// root. So the walk continues past missing directories.
func cpuLimit(root fs.FS) float64 {
	limit := math.Inf(1)
	for group := ownCgroup(root); ; group = path.Dir(group) {
		var quota, period float64
		text, _ := fs.ReadFile(root, path.Join("sys/fs/cgroup", group, "cpu.max"))
		if _, err := fmt.Sscan(string(text), &quota, &period); err == nil { // fails if the file is missing or the quota is "max"
			limit = min(limit, quota/period)
		}
		if group == "/" {
			return limit
		}
	}
}

// ownCgroup returns this process's absolute path in the cgroup v2 hierarchy, or "/" if it is unknown.
func ownCgroup(root fs.FS) string {
	text, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.SplitSeq(string(text), "\n") {
		if group, ok := strings.CutPrefix(line, "0::"); ok {
			return path.Join("/", group)
		}
	}
	return "/"
}

// idle measures the background CPU use, traffic and memory of a quiescent cluster.
func (t *trial) idle(ctx context.Context) error {
	isQuiescent := func(now []*wire.StatsReply) bool {
		for _, s := range now {
			isPushing := s.GetQueue() > 0 && len(now) > 1 // a lone node never drains its queue
			if isPushing || s.GetLag() > 0 {
				return false
			}
		}
		return equalDigests(now)
	}
	if _, err := awaitStats(ctx, t.members, "waiting for the cluster to settle", isQuiescent); err != nil {
		return err
	}
	if err := t.waitWithProgress(ctx, t.label+", settling", t.cfg.Quiet); err != nil {
		return err
	}
	if _, _, err := t.measureUsage(ctx, t.members); err != nil {
		return err
	}
	begin := time.Now()
	if err := t.waitWithProgress(ctx, t.label, t.cfg.Idle); err != nil {
		return err
	}
	total, highest, err := t.measureUsage(ctx, t.members)
	if err != nil {
		return err
	}
	seconds := time.Since(begin).Seconds()
	nodes := float64(len(t.members))
	t.addValue("CPU per node, of a core", "%", 100*total.cpu/seconds/nodes)
	t.addValue("sent per node", "B/s", total.sent/seconds/nodes)
	t.addValue("CPU of the busiest node, of a core", "%", 100*highest.cpu/seconds)
	t.addValue("sent by the loudest node", "B/s", highest.sent/seconds)
	t.addValue("memory per node", "B", t.averageMemory())
	return nil
}

// averageMemory returns the members' mean RSS as of the last measureUsage.
func (t *trial) averageMemory() (average float64) {
	for _, r := range t.lastUsage {
		average += r.rss / float64(len(t.lastUsage))
	}
	return average
}
