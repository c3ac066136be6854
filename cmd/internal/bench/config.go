package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"parking/cmd/internal/process"
	"parking/repl"
	"parking/repl/rundir"
)

// Config describes a benchmark. [Run] measures every combination of Nodes and Sizes. See cmd/parking/bench.go for how
// the flags and callbacks are wired up.
type Config struct {
	Workloads []string // empty selects the default workloads
	Nodes     []int    // cluster sizes; must not be empty
	Sizes     []int    // vehicles to preload for catch-up and idle; empty means each one's default
	Runs      int      // repetitions of each measurement

	Rate      int           // changes per second in open-loop workloads
	Duration  time.Duration // how long the load lasts
	Batch     int           // throughput: entries per write
	Writers   int           // throughput: concurrent writers per node
	Clients   int           // requests: concurrent clients
	UnderLoad int           // catch-up: background changes per second
	Times     int           // failover, mend and start: repetitions within a run
	Quiet     time.Duration // idle: time to settle before measuring
	Idle      time.Duration // idle: time to measure
	Broken    time.Duration // mend: duration of a fault that doesn't split the cluster
	Stable    time.Duration // mend: how long agreement on the gates must hold to count
	Verdict   bool          // run "verdict" on each cluster after measuring it

	Process process.Config    // how to start nodes
	Flags   []string          // extra flags for every node
	Versus  []string          // flags for an A/B comparison, added in half of the runs
	HasRaft bool              // whether Flags or Versus select the Raft ledger
	Targets []rundir.LiveNode // local nodes of a cluster to attach to; if empty, Run starts its own

	CleanupContext context.Context // if non-nil, cancelling it aborts the removal of bench's vehicles from Targets
	WarnFull       func()          // if non-nil, called before each load that could fill the lot of Targets
	Program        string          // parking's version
	Options        string          // the command line, for the report
	Progress       io.Writer       // receives progress bars
}

// DefaultConfig returns the default settings. The caller must still set Process or Targets.
func DefaultConfig() Config {
	return Config{
		Nodes:    []int{3},
		Runs:     1,
		Rate:     100,
		Duration: 10 * time.Second,
		Batch:    256,
		Writers:  1,
		Clients:  128,
		Times:    20,
		Quiet:    5 * time.Second,
		Idle:     20 * time.Second,
		Broken:   4 * time.Second,
		Stable:   2 * time.Second,
		Progress: io.Discard,
	}
}

// maxSize is the largest lot that can be preloaded, in vehicles.
const maxSize = 50_000_000

func (c *Config) usesRunningCluster() bool { return len(c.Targets) > 0 }

// minFaultTolerant is the smallest Raft group that stays available without one of its nodes.
const minFaultTolerant = 3

// losesQuorum reports whether w would wait in vain for a Raft group that has no majority left.
func (c *Config) losesQuorum(w workload) bool {
	return c.HasRaft && w.losesNode && slices.Min(c.Nodes) < minFaultTolerant
}

// entryCount returns the number of operations in an open-loop run.
func (c *Config) entryCount() int { return int(float64(c.Rate) * c.Duration.Seconds()) }

// Validate checks c and returns a user-facing error in terms of command-line flags.
func (c *Config) Validate() error {
	for _, name := range c.Workloads {
		w := findWorkload(name)
		switch {
		case w == nil:
			return fmt.Errorf("unknown workload %.40q; choose from %s", name, strings.Join(Names(), ", "))
		case c.usesRunningCluster() && w.needsOwnCluster:
			return fmt.Errorf("%s starts and stops its own nodes, so it can't measure a running cluster; remove --attach", name)
		case c.usesRunningCluster() && len(c.Targets) < w.minNodes:
			return fmt.Errorf("%s needs %d of the cluster's nodes on this machine, but found only %d", name, w.minNodes, len(c.Targets))
		case c.losesQuorum(*w):
			return fmt.Errorf("%s needs %d nodes under Raft, because a majority must survive the loss of one; pass --nodes %[2]d or more",
				name, minFaultTolerant)
		case !c.usesRunningCluster() && slices.Min(c.Nodes) < w.minNodes:
			return fmt.Errorf("%s needs %d nodes; pass --nodes %d or more", name, w.minNodes, w.minNodes)
		}
	}
	ranges := []struct {
		flag            string
		value, min, max int
	}{
		{"nodes", slices.Min(c.Nodes), 1, 100},
		{"nodes", slices.Max(c.Nodes), 1, 100},
		{"runs", c.Runs, 1, 1000},
		{"rate", c.Rate, 1, 100_000},
		{"batch", c.Batch, 1, maxBatch},
		{"writers", c.Writers, 1, 256},
		{"clients", c.Clients, 2, maxClients},
		{"under-load", c.UnderLoad, 0, 100_000},
		{"times", c.Times, 1, 10_000},
	}
	for _, r := range ranges {
		if r.value < r.min || r.value > r.max {
			return fmt.Errorf("invalid --%s %d: expected %d to %d", r.flag, r.value, r.min, r.max)
		}
	}
	isSweep := len(c.Nodes) > 1 || len(c.Sizes) > 1
	switch {
	case c.HasRaft && slices.Min(c.Nodes) == 1:
		return errors.New("a Raft cluster needs at least 2 nodes; pass --nodes 2 or more")
	case len(c.Versus) > 0 && isSweep:
		return errors.New("--versus can't be combined with a list of --nodes or --size values; pass one number for each")
	case len(c.Sizes) > 0 && slices.Max(c.Sizes) > maxSize:
		return fmt.Errorf("invalid --size %d: the maximum is %s", slices.Max(c.Sizes), formatCount(maxSize))
	case c.Duration < 10*time.Millisecond || c.entryCount() > maxEntries:
		return fmt.Errorf("--duration %v at --rate %d is out of range: a run must last at least 10ms and record at most %s entries",
			c.Duration, c.Rate, formatCount(maxEntries))
	case c.entryCount() < 1:
		return errors.New("--duration is too short for even one entry; increase --duration or --rate")
	}
	return nil
}

// A workload is a benchmark that the user can select by name.
type workload struct {
	name            string
	summary         string // for the help text
	load            string // template for describeLoad
	minNodes        int
	size            int  // default number of vehicles to preload; if 0, Config.Sizes is ignored
	needsOwnCluster bool // starts or breaks nodes, which rules out --attach
	losesNode       bool // writes to the lot while one node is dead or paused
	startsAllNodes  bool // is handed an empty cluster
	optional        bool // runs only if selected by name

	run func(*trial, context.Context) error // does one run; samples recorded before an error are kept
}

// workloads lists every workload in its default order.
var workloads = []workload{
	{
		name:     "convergence",
		summary:  "time for an entry to reach every node, under steady load",
		load:     "{rate} entries per second for {duration}",
		minNodes: 2,
		run:      (*trial).convergence,
	},
	{
		name:     "throughput",
		summary:  "entries per second that the cluster can sustain",
		load:     "{writers} each in batches of {batch} for {duration}",
		minNodes: 1,
		run:      (*trial).throughput,
	},
	{
		name:     "requests",
		summary:  "client latency and requests per second",
		load:     "{clients}, and then one, for {duration}",
		minNodes: 1,
		run:      (*trial).requests,
	},
	{
		name:            "catch-up",
		summary:         "how long a new node takes to copy a large lot",
		load:            "{changes}",
		minNodes:        1,
		size:            100_000,
		needsOwnCluster: true,
		run:             (*trial).catchUp,
	},
	{
		name:            "failover",
		summary:         "time for gates to recover when a node dies, is paused or leaves",
		load:            "{times}",
		minNodes:        2,
		needsOwnCluster: true,
		losesNode:       true,
		run:             (*trial).failover,
	},
	{
		name:     "gates",
		summary:  "latency of a gate on another node, under steady load",
		load:     "{rate} entries per second for {duration}",
		minNodes: 2,
		run:      (*trial).remoteGates,
	},
	{
		name:     "idle",
		summary:  "CPU, memory and network use of an idle cluster",
		load:     "for {idle}, after {quiet} without a change",
		minNodes: 1,
		size:     10_000,
		run:      (*trial).idle,
	},
	{
		name:            "freeze",
		summary:         "effect of a paused node on the others, under steady load",
		load:            "{rate} entries per second for {duration}, twice",
		minNodes:        3,
		needsOwnCluster: true,
		losesNode:       true,
		optional:        true,
		run:             (*trial).freeze,
	},
	{
		name:            "mend",
		summary:         "time for all nodes to agree after a fault is healed",
		load:            "{times}",
		minNodes:        2,
		needsOwnCluster: true,
		optional:        true,
		run:             (*trial).mend,
	},
	{
		name:            "start",
		summary:         "time for nodes that start together to agree on the gates",
		load:            "{times}",
		minNodes:        2,
		needsOwnCluster: true,
		startsAllNodes:  true,
		optional:        true,
		run:             (*trial).start,
	},
}

// describeLoad expands w.load into text such as "100 entries per second for 10s".
func (c *Config) describeLoad(w workload) string {
	changes := ""
	if c.UnderLoad > 0 {
		changes = formatCount(c.UnderLoad) + " changes per second meanwhile"
	}
	return strings.NewReplacer(
		"{rate}", formatCount(c.Rate),
		"{duration}", c.Duration.String(),
		"{batch}", strconv.Itoa(c.Batch),
		"{changes}", changes,
		"{writers}", repl.Count(c.Writers, "writer"),
		"{clients}", repl.Count(c.Clients, "client"),
		"{times}", repl.Count(c.Times, "time"),
		"{idle}", c.Idle.String(),
		"{quiet}", c.Quiet.String(),
	).Replace(w.load)
}

// Names returns the names of all workloads.
func Names() (names []string) {
	for _, w := range workloads {
		names = append(names, w.name)
	}
	return names
}

// Summary returns a workload's one-line help text. It panics if name is not one of [Names].
func Summary(name string) string { return findWorkload(name).summary }

// findWorkload returns nil if name is unknown.
func findWorkload(name string) *workload {
	if i := slices.Index(Names(), name); i >= 0 {
		return &workloads[i]
	}
	return nil
}

// selectedWorkloads returns the workloads that the user asked for, or else the default ones that suit the cluster.
func (c *Config) selectedWorkloads() (selected []workload) {
	for _, name := range c.Workloads {
		selected = append(selected, *findWorkload(name))
	}
	if len(selected) > 0 {
		return selected
	}
	return slices.DeleteFunc(slices.Clone(workloads), func(w workload) bool {
		if w.needsOwnCluster && c.usesRunningCluster() {
			return true
		}
		return w.optional || slices.Min(c.Nodes) < w.minNodes || c.losesQuorum(w)
	})
}
