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

// A Report has the results of all workloads so far, and describes the machine that measured them.
type Report struct {
	Date        time.Time `json:"date"`
	Program     string    `json:"program"` // version of parking that ran the benchmark
	Options     string    `json:"options"` // the command line
	Machine     machine   `json:"machine"`
	LoadBefore  float64   `json:"load_before"` // load average of the minute before the measurement
	Interrupted bool      `json:"interrupted"`
	Results     []*Result `json:"results"`
}

// A machine describes the computer that ran the measurement.
type machine struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	CPU    string `json:"cpu"` // model; empty: unknown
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

// loadAverage returns the machine's load average of the last minute, or 0 if it is unknown.
func loadAverage(ctx context.Context) float64 {
	avg, err := load.AvgWithContext(ctx)
	if err != nil {
		return 0
	}
	return avg.Load1
}

// A Result has the figures of one workload on a cluster of one size, over all runs.
type Result struct {
	Workload   string          `json:"workload"`
	Nodes      int             `json:"nodes"`
	Size       *int            `json:"size,omitempty"` // vehicles in the lot before a run; nil: the workload has no size
	Setup      string          `json:"how"`            // nodes, size and load in words
	ExtraFlags string          `json:"with,omitempty"` // the flags of --versus; empty: measured without them
	Runs       int             `json:"runs"`
	LoadBefore float64         `json:"load_before"`
	LoadDuring float64         `json:"load_during"`    // highest load average during the runs
	Versions   []string        `json:"other_versions"` // versions that nodes run, if they differ from Program
	Latencies  []*distribution `json:"latencies"`
	Values     []*metric       `json:"values"`
	Notes      []string        `json:"notes"`

	nodeFlags []string   // flags of the nodes that Run starts
	mu        sync.Mutex // guards Latencies
	measured  bool       // whether the current run has measured anything
	saturated bool       // whether an open-loop run used nearly all cores
}

// A runSpread has the median, the lowest and the highest value of a figure over several runs.
type runSpread struct {
	Median float64   `json:"median"`
	Min    float64   `json:"min"`
	Max    float64   `json:"max"`
	Runs   []float64 `json:"runs"`
}

// add returns the spread of all earlier runs and one more run, in which the figure was v.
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

// A metric is a named figure that each run measures once, such as the memory per node.
type metric struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	runSpread
}

// A distribution has the latencies of one kind of operation, as quantiles over several runs.
type distribution struct {
	Name      string               `json:"name"`
	Unit      string               `json:"unit"`
	Count     int                  `json:"count"`
	Quantiles map[string]runSpread `json:"quantiles"`

	currentRun    []time.Duration // latencies of the current run
	completedRuns []time.Duration // latencies of all completed runs
}

type quantile struct {
	name    string
	percent float64
}

var (
	p99       = quantile{"p99", 99}
	quantiles = []quantile{{"p50", 50}, {"p90", 90}, p99, {"p99.9", 99.9}, {"max", 100}}
)

// hasSamplesFor reports whether each run had enough latencies for the quantile. For example, fewer than 100
// latencies have no p99 that differs from their maximum. The maximum itself is always reliable.
func (d *distribution) hasSamplesFor(q quantile) bool {
	if q.percent == 100 {
		return true
	}
	runs := len(d.Quantiles[q.name].Runs)
	return float64(d.Count)*(100-q.percent) >= 100*float64(runs)
}

// addValue adds a value of the current run. The unit is s, B, %, B/s or changes/s.
func (r *Result) addValue(name, unit string, v float64) {
	n := findOrAdd(&r.Values, func(n *metric) bool { return n.Name == name }, &metric{Name: name, Unit: unit})
	n.runSpread = n.add(v)
	r.measured = true
}

// addNote adds a remark on the measurement, unless the result already has the same remark.
func (r *Result) addNote(format string, args ...any) {
	if n := fmt.Sprintf(format, args...); !slices.Contains(r.Notes, n) {
		r.Notes = append(r.Notes, n)
	}
}

// addLatency adds a latency to the distribution with the given name. Each latency must begin when the operation was
// due. If it began with the start of the operation, a system that stalls would look fast, because the stall also
// delays the start of later operations. Gil Tene calls that mistake coordinated omission. addLatency is safe for
// concurrent use.
func (r *Result) addLatency(name string, latency time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := findOrAdd(&r.Latencies, func(d *distribution) bool { return d.Name == name }, &distribution{Name: name, Unit: "s"})
	d.currentRun = append(d.currentRun, max(1, latency))
	r.measured = true
}

// endRun completes a run, and reports whether the run has measured anything.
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

// percentile returns the latency that the given percentage of all latencies do not exceed.
func percentile(sorted []time.Duration, percent float64) time.Duration {
	rank := int(math.Ceil(percent / 100 * float64(len(sorted))))
	return sorted[max(1, rank)-1]
}

// WriteJSON writes the report as a JSON document. All figures are in SI units without prefixes, such as
// seconds and not milliseconds. A CPU percentage refers to one core.
func (r *Report) WriteJSON(w io.Writer) error {
	_, growths := r.compareResults()
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(struct {
		*Report
		Growth []powerLaw `json:"growth"`
	}{r, growths})
}

// findOrAdd returns the first element for which match returns true. If no element matches, it appends newElement.
func findOrAdd[T any](all *[]*T, match func(*T) bool, newElement *T) *T {
	if i := slices.IndexFunc(*all, match); i >= 0 {
		return (*all)[i]
	}
	*all = append(*all, newElement)
	return newElement
}
