package bench

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"
	"github.com/jedib0t/go-pretty/v6/text"

	"parking/cmd/internal/bench/chart"
	"parking/repl"
)

const minSamplesForPlot = 10

// WritePlots writes SVG charts to dir, which must exist: each result's latency distributions, and how each figure
// scales with the number of nodes or vehicles.
func (r *Report) WritePlots(dir string) error {
	plots, _ := r.compareResults()
	for _, result := range r.Results {
		name := fmt.Sprintf("%s-%s-nodes-", result.Workload, formatCount(result.Nodes))
		if result.Size != nil {
			name += formatCount(*result.Size) + "-"
		}
		if c := result.plotLatencies(); len(c.Lines) > 0 {
			plots[name+"latency.svg"] = []*chart.Chart{c}
		}
	}
	for name, charts := range plots {
		if err := renameio.WriteFile(filepath.Join(dir, name), chart.SVG(charts), 0o644); err != nil {
			return fmt.Errorf("cannot write the plot: %w", err)
		}
	}
	return nil
}

// plotLatencies plots latency by percentile. The x axis counts nines to spread out the tail: 1 is p90 and 2 is p99.
func (r *Result) plotLatencies() *chart.Chart {
	axis := chart.Axis{Label: "percentile", Ticks: []chart.Tick{
		{At: 0, Label: "0 %"},
		{At: math.Log10(2), Label: "50 %"},
		{At: 1, Label: "90 %"},
		{At: 2, Label: "99 %"},
		{At: 3, Label: "99.9 %"},
		{At: 4, Label: "99.99 %"},
		{At: 5, Label: "99.999 %"},
	}}
	c := &chart.Chart{Title: r.Workload + ": " + r.Setup, X: axis, Y: axisLabels("s")}
	for _, d := range r.Latencies {
		if d.Count < minSamplesForPlot {
			continue
		}
		line := &chart.Line{Label: d.Name}
		times := slices.Sorted(slices.Values(d.completedRuns))
		const pixel = 0.01
		for x := 0.0; x < math.Log10(float64(d.Count))+pixel; x += pixel {
			percent := 100 - 100*math.Pow(10, -x)
			line.Points = append(line.Points, chart.Point{X: x, Y: percentile(times, percent).Seconds()})
		}
		c.Lines = append(c.Lines, line)
	}
	return c
}

func axisLabels(unit string) func(float64) string {
	return func(v float64) string { return formatQuantity(v, unit) }
}

// A sweep compares a workload's results along one dimension, either cluster size or lot size.
type sweep struct {
	dimension string
	xValue    func(*Result) int
	series    func(*Result) int // the other dimension; each of its values gets its own lines
	unit      string            // singular noun for what series counts
}

var sweeps = []sweep{
	{"nodes", func(r *Result) int { return r.Nodes }, (*Result).size, "vehicle"},
	{"size", (*Result).size, func(r *Result) int { return r.Nodes }, "node"},
}

func (r *Result) size() int {
	if r.Size == nil {
		return 0
	}
	return *r.Size
}

// drawCharts returns one chart per figure of workload, and the power laws that it could fit to their lines. It returns
// nothing unless the results vary along s's dimension.
func (s sweep) drawCharts(workload string, all []*Result) (charts []*chart.Chart, growths []powerLaw) {
	results := slices.DeleteFunc(slices.Clone(all), func(r *Result) bool { return r.Workload != workload })
	slices.SortStableFunc(results, func(a, b *Result) int {
		return cmp.Or(cmp.Compare(s.series(a), s.series(b)), cmp.Compare(s.xValue(a), s.xValue(b)))
	})
	var xs []int
	var saturated int
	for _, r := range results {
		xs = append(xs, s.xValue(r))
		if r.saturated && saturated == 0 {
			saturated = r.Nodes // only open-loop workloads saturate, and they vary only in nodes
		}
	}
	slices.Sort(xs)
	xs = slices.Compact(xs)
	if len(xs) < 2 {
		return nil, nil
	}
	lowest, highest := xs[0], xs[len(xs)-1]
	axis := chart.Axis{Label: s.dimension, Log: lowest > 0 && highest >= 20*lowest}
	for _, x := range xs {
		axis.Ticks = append(axis.Ticks, chart.Tick{At: float64(x), Label: formatCount(x)})
	}
	hasSeveralSeries := s.series(results[0]) != s.series(results[len(results)-1])
	for _, r := range results {
		group := ""
		if hasSeveralSeries {
			group = ", " + repl.Count(s.series(r), s.unit)
		}
		add := func(name, unit, label string, v runSpread) {
			c := findOrAdd(&charts, func(c *chart.Chart) bool { return c.Title == name },
				&chart.Chart{Title: name, X: axis, Y: axisLabels(unit)})
			l := findOrAdd(&c.Lines, func(l *chart.Line) bool { return l.Label == label }, &chart.Line{Label: label, Dots: true})
			l.Points = append(l.Points, chart.Point{X: float64(s.xValue(r)), Y: v.Median, Low: v.Min, High: v.Max})
		}
		for _, d := range r.Latencies {
			add(d.Name, d.Unit, ", p50"+group, d.Quantiles["p50"])
			if d.hasSamplesFor(p99) {
				add(d.Name, d.Unit, ", p99"+group, d.Quantiles["p99"])
			}
		}
		for _, v := range r.Values {
			add(v.Name, v.Unit, group, v.runSpread)
		}
	}
	for _, c := range charts {
		for _, l := range c.Lines {
			label := strings.ReplaceAll(l.Label, ",", "")
			if g, ok := fitPowerLaw(l.Points); ok {
				g.Workload = workload
				g.Along = s.dimension
				g.Figure = c.Title + l.Label
				g.SaturatedAt = saturated
				growths = append(growths, g)
				label += " ~ n^" + g.exponentText()
			}
			l.Label = strings.TrimSpace(label)
		}
	}
	return charts, growths
}

// A powerLaw models a figure as proportional to n^Exponent, for From to To nodes or vehicles.
type powerLaw struct {
	Workload string  `json:"workload"`
	Figure   string  `json:"figure"`
	Along    string  `json:"along"`
	From     int     `json:"from"`
	To       int     `json:"to"`
	Exponent float64 `json:"exponent"`

	SaturatedAt int `json:"saturated_at,omitempty"` // smallest cluster that saturated the CPU, if any
}

func (g powerLaw) exponentText() string {
	return fmt.Sprintf("%.2f", math.Round(g.Exponent*100)/100+0) // + 0 turns -0 into 0
}

// fitPowerLaw does a log-log least-squares fit of points, which must be sorted by X. It skips points at X = 0. It fails
// if a Y isn't positive, or if there are fewer than three distinct X values, since any two points fit perfectly.
func fitPowerLaw(points []chart.Point) (g powerLaw, ok bool) {
	var n, sumX, sumY, sumXX, sumXY float64
	different := 0
	for _, p := range points {
		if p.X == 0 {
			continue
		}
		if int(p.X) != g.To {
			different++
		}
		g.From = cmp.Or(g.From, int(p.X))
		g.To = int(p.X)
		x, y := math.Log(p.X), math.Log(p.Y)
		n++
		sumX += x
		sumY += y
		sumXX += x * x
		sumXY += x * y
	}
	g.Exponent = (n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX)
	return g, different >= 3 && !math.IsNaN(g.Exponent) && !math.IsInf(g.Exponent, 0)
}

// compareResults runs every sweep over every workload. plots is keyed by file name.
func (r *Report) compareResults() (plots map[string][]*chart.Chart, growths []powerLaw) {
	plots = make(map[string][]*chart.Chart)
	growths = []powerLaw{}
	for _, w := range workloads {
		for _, s := range sweeps {
			charts, laws := s.drawCharts(w.name, r.Results)
			growths = append(growths, laws...)
			if charts != nil {
				plots[w.name+"-by-"+s.dimension+".svg"] = charts
			}
		}
	}
	return plots, growths
}

// WriteGrowth writes a table of the fitted power laws, which show how each figure scales with nodes or vehicles.
func (r *Report) WriteGrowth(w io.Writer, color bool) error {
	out := ""
	_, laws := r.compareResults()
	for _, measured := range workloads {
		var rows [][]string
		var saturated int
		for _, g := range laws {
			if g.Workload == measured.name {
				rows = append(rows, []string{g.Figure, g.Along + "^" + g.exponentText(),
					fmt.Sprintf("from %s to %s", formatCount(g.From), formatCount(g.To))})
				saturated = g.SaturatedAt
			}
		}
		if rows != nil {
			out += fmt.Sprintf("\n%s   grows as\n%s", styleText(measured.name, text.Bold, color), renderTable(rows))
		}
		if saturated > 0 {
			out += fmt.Sprintf("  note: %d nodes saturated the CPU, which skews these exponents; lower --rate\n", saturated)
		}
	}
	_, err := io.WriteString(w, out)
	return err
}
