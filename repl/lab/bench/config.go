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

	"parking/node/discover"
	"parking/repl"
	"parking/repl/lab/process"
)

// A Config describes what to measure. Run measures each combination of the values in Nodes and Sizes.
type Config struct {
	Workloads []string // names; empty: the default workloads
	Nodes     []int    // numbers of nodes in the cluster
	Sizes     []int    // vehicles in the lot; empty: the default of each workload
	Runs      int      // repetitions of each measurement

	Rate      int           // entries and exits per second, in workloads with a steady rate
	Duration  time.Duration // how long the load lasts
	Batch     int           // entries that a writer records at once
	Writers   int           // writers per node, in the workload throughput
	Clients   int           // clients inside one node, in the workload requests
	UnderLoad int           // changes per second while a new node catches up
	Times     int           // how often a run repeats each kind of failover, start or fault
	Quiet     time.Duration // pause before the idle workload begins to measure, so that all activity can end
	Idle      time.Duration // how long the idle workload measures
	Broken    time.Duration // how long a fault lasts if it does not separate nodes
	Stable    time.Duration // how long all nodes must agree on the gates before mend counts the cluster as healed
	Verdict   bool          // ask each cluster for its verdict after the measurement

	Process process.Config      // how to start nodes
	Flags   []string            // more flags for new nodes
	Versus  []string            // flags to compare: Run alternates between nodes without and with these flags
	Targets []discover.LiveNode // all nodes of a running cluster on this host; empty: Run starts nodes

	CleanupContext context.Context // when it ends, Run gives up removing its vehicles from a running cluster; may be nil
	WarnFull       func()          // called before each load that may fill the lot of a running cluster; may be nil
	Program        string          // version of the program
	Options        string          // the command line, for the report
	Progress       io.Writer       // the terminal for progress bars
}

// DefaultConfig returns a Config with default values. The caller must set the field Process.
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

// maxSize is the maximum number of vehicles in the lot before a run.
const maxSize = 50_000_000

// usesRunningCluster reports whether Run measures nodes that are already running, and does not start its own.
func (c *Config) usesRunningCluster() bool { return len(c.Targets) > 0 }

// entryCount returns the number of entries that a workload with a steady rate records.
func (c *Config) entryCount() int { return int(float64(c.Rate) * c.Duration.Seconds()) }

// Validate returns an error if Run cannot measure with this Config. The error names the flag to change.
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

// A workload is one kind of measurement, such as failover.
type workload struct {
	name            string
	summary         string // for the help text
	load            string // describes the load for the report; the method describeLoad replaces the words in braces
	minNodes        int
	size            int  // default number of vehicles in the lot before a run; 0: the lot is always empty
	needsOwnCluster bool // the workload starts or ends nodes, so it cannot measure a running cluster
	startsAllNodes  bool // the workload starts all nodes itself, so Run prepares a cluster without nodes
	optional        bool // Run measures the workload only if the user names it

	run func(*trial, context.Context) error // adds figures to the trial's result, even if it fails later
}

// workloads has all workloads in the order in which Run measures them.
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

// describeLoad describes the load of a workload, such as "100 entries per second for 10s".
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

// Names returns the names of the workloads.
func Names() (names []string) {
	for _, w := range workloads {
		names = append(names, w.name)
	}
	return names
}

// Summary returns the description of a workload for the help text.
func Summary(name string) string { return findWorkload(name).summary }

// findWorkload returns the workload with the given name, or nil if the name is unknown.
func findWorkload(name string) *workload {
	if i := slices.Index(Names(), name); i >= 0 {
		return &workloads[i]
	}
	return nil
}

// selectedWorkloads returns the workloads that the user named. If the user named none, it returns the
// default workloads for which there are enough nodes.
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
		return w.optional || slices.Min(c.Nodes) < w.minNodes
	})
}
