package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/load"
	"github.com/shirou/gopsutil/v4/mem"
)

// A Report holds a benchmark's results and the environment they were measured in.
type Report struct {
	Date        time.Time `json:"date"`
	Program     string    `json:"program"` // the driver's version of parking
	Options     string    `json:"options"` // the command line
	Machine     machine   `json:"machine"`
	LoadBefore  float64   `json:"load_before"` // one-minute load average at the start
	Interrupted bool      `json:"interrupted"`
	Results     []*Result `json:"results"`
}

type machine struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	CPU    string `json:"cpu"` // model name, if known
	Cores  int    `json:"cores"`
	Memory uint64 `json:"memory_bytes"`
	Go     string `json:"go"`
}

func thisMachine(ctx context.Context) machine {
	m := machine{OS: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version()}
	if all, err := cpu.InfoWithContext(ctx); err == nil && len(all) > 0 {
		m.CPU = strings.Join(strings.Fields(all[0].ModelName), " ")
	}
	if all, err := mem.VirtualMemoryWithContext(ctx); err == nil {
		m.Memory = all.Total
	}
	return m
}

// loadAverage returns the one-minute load average, or 0 if it is unavailable.
func loadAverage(ctx context.Context) float64 {
	avg, err := load.AvgWithContext(ctx)
	if err != nil {
		return 0
	}
	return avg.Load1
}

// A Result aggregates all runs of one workload with the same cluster size, lot size and flags.
type Result struct {
	Workload   string          `json:"workload"`
	Nodes      int             `json:"nodes"`
	Size       *int            `json:"size,omitempty"` // preloaded vehicles; nil if the workload doesn't preload
	Setup      string          `json:"how"`            // human-readable summary of the parameters
	ExtraFlags string          `json:"with,omitempty"` // the --versus flags; empty for the baseline
	Runs       int             `json:"runs"`
	LoadBefore float64         `json:"load_before"`
	LoadDuring float64         `json:"load_during"`    // peak load average
	Versions   []string        `json:"other_versions"` // node versions that differ from Report.Program
	Latencies  []*distribution `json:"latencies"`
	Values     []*metric       `json:"values"`
	Notes      []string        `json:"notes"`

	nodeFlags []string   // Config.Flags plus any --versus flags
	mu        sync.Mutex // serializes calls to addLatency
	measured  bool       // the current run has recorded a sample
	saturated bool       // an open-loop run was CPU-bound
}

// A runSpread summarizes how a figure varies from run to run.
type runSpread struct {
	Median float64   `json:"median"`
	Min    float64   `json:"min"`
	Max    float64   `json:"max"`
	Runs   []float64 `json:"runs"`
}

// add returns s extended by one run's value.
func (s runSpread) add(v float64) runSpread {
	runs := append(s.Runs, v)
	sorted := slices.Sorted(slices.Values(runs))
	n := len(sorted)
	return runSpread{
		Median: (sorted[(n-1)/2] + sorted[n/2]) / 2,
		Min:    sorted[0],
		Max:    sorted[n-1],
		Runs:   runs,
	}
}

// A metric is a figure that is sampled once per run, such as memory per node.
type metric struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	runSpread
}

// A distribution collects the latencies of one kind of operation. Quantiles are computed separately for each run.
type distribution struct {
	Name      string               `json:"name"`
	Unit      string               `json:"unit"`
	Count     int                  `json:"count"`
	Quantiles map[string]runSpread `json:"quantiles"`

	currentRun    []time.Duration
	completedRuns []time.Duration // pooled samples, for plotting
}

type quantile struct {
	name    string
	percent float64
}

var (
	p99       = quantile{"p99", 99}
	quantiles = []quantile{{"p50", 50}, {"p90", 90}, p99, {"p99.9", 99.9}, {"max", 100}}
)

// hasSamplesFor reports whether the average run had enough samples to estimate q. With fewer than 100, for example,
// p99 is just the maximum.
func (d *distribution) hasSamplesFor(q quantile) bool {
	if q.percent == 100 {
		return true
	}
	runs := len(d.Quantiles[q.name].Runs)
	return float64(d.Count)*(100-q.percent) >= 100*float64(runs)
}

// addValue records a metric for the current run. unit has no SI prefix: "s", "B", "%", or a rate such as "B/s".
func (r *Result) addValue(name, unit string, v float64) {
	n := findOrAdd(&r.Values, func(n *metric) bool { return n.Name == name }, &metric{Name: name, Unit: unit})
	n.runSpread = n.add(v)
	r.measured = true
}

// addNote adds a note for the reader of the report, dropping duplicates.
func (r *Result) addNote(format string, args ...any) {
	if n := fmt.Sprintf(format, args...); !slices.Contains(r.Notes, n) {
		r.Notes = append(r.Notes, n)
	}
}

// addLatency adds a sample to the named distribution. Calls may be concurrent. Open-loop workloads must measure from
// the scheduled time to avoid coordinated omission.
func (r *Result) addLatency(name string, latency time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := findOrAdd(&r.Latencies, func(d *distribution) bool { return d.Name == name }, &distribution{Name: name, Unit: "s"})
	d.currentRun = append(d.currentRun, max(1, latency))
	r.measured = true
}

// endRun computes the current run's quantiles and reports whether it recorded anything. Empty runs aren't counted.
func (r *Result) endRun() (measured bool) {
	for _, d := range r.Latencies {
		if len(d.currentRun) == 0 {
			continue
		}
		if d.Quantiles == nil {
			d.Quantiles = make(map[string]runSpread)
		}
		slices.Sort(d.currentRun)
		for _, q := range quantiles {
			d.Quantiles[q.name] = d.Quantiles[q.name].add(percentile(d.currentRun, q.percent).Seconds())
		}
		d.Count += len(d.currentRun)
		d.completedRuns = append(d.completedRuns, d.currentRun...)
		d.currentRun = nil
	}
	if !r.measured {
		return false
	}
	r.measured = false
	r.Runs++
	return true
}

// percentile uses the nearest-rank method. sorted must not be empty.
func percentile(sorted []time.Duration, percent float64) time.Duration {
	rank := int(math.Ceil(percent / 100 * float64(len(sorted))))
	return sorted[max(1, rank)-1]
}

// WriteJSON writes r and its fitted power laws as JSON. Figures are in base units, such as seconds and bytes, and 100%
// CPU means one core.
func (r *Report) WriteJSON(w io.Writer) error {
	_, growths := r.compareResults()
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(struct {
		*Report
		Growth []powerLaw `json:"growth"`
	}{r, growths})
}

// findOrAdd returns the first element of *all that matches, or else appends and returns newElement.
func findOrAdd[T any](all *[]*T, match func(*T) bool, newElement *T) *T {
	if i := slices.IndexFunc(*all, match); i >= 0 {
		return (*all)[i]
	}
	*all = append(*all, newElement)
	return newElement
}
