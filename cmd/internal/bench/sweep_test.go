package bench

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/cmd/internal/bench/chart"
)

func plotFunction(xs []float64, y func(x float64) float64) (points []chart.Point) {
	for _, x := range xs {
		points = append(points, chart.Point{X: x, Y: y(x)})
	}
	return points
}

func TestFitPowerLaw(t *testing.T) {
	for exponent, want := range map[float64]string{0: "0.00", 0.5: "0.50", 1: "1.00", 2: "2.00", -0.75: "-0.75", 0.623: "0.62", -0.001: "0.00"} {
		for from, xs := range map[int][]float64{2: {2, 3, 5, 10, 50}, 1000: {0, 1e3, 1e4, 1e5, 1e6}} {
			g, ok := fitPowerLaw(plotFunction(xs, func(x float64) float64 { return 3e-4 * math.Pow(max(x, 1), exponent) }))
			if !ok {
				t.Errorf("fitPowerLaw of x^%v at %v found no fit, want exponent %v", exponent, xs, exponent)
				continue
			}
			if math.Abs(g.Exponent-exponent) > 1e-9 {
				t.Errorf("fitPowerLaw of x^%v at %v: got exponent %v, want %v", exponent, xs, g.Exponent, exponent)
			}
			if got := g.exponentText(); got != want {
				t.Errorf("fitPowerLaw of x^%v at %v: exponentText() = %q, want %q", exponent, xs, got, want)
			}
			if to := int(xs[len(xs)-1]); g.From != from || g.To != to {
				t.Errorf("fitPowerLaw of x^%v at %v: got range %d to %d, want %d to %d", exponent, xs, g.From, g.To, from, to)
			}
		}
	}
	// Equal errors above and below the fitted line must not change its exponent.
	g, ok := fitPowerLaw(plotFunction([]float64{1, 2, 4, 8}, func(x float64) float64 {
		return x * x * map[float64]float64{1: 2, 2: 0.5, 4: 0.5, 8: 2}[x]
	}))
	if !ok || math.Abs(g.Exponent-2) > 1e-9 {
		t.Errorf("fitPowerLaw of x^2 with symmetric noise: got exponent %v, ok %v; want 2, true", g.Exponent, ok)
	}
	for name, points := range map[string][]chart.Point{
		"no points":         nil,
		"two":               plotFunction([]float64{3, 10}, math.Sqrt),
		"two, twice":        plotFunction([]float64{3, 3, 10, 10}, math.Sqrt),
		"two, and 0":        plotFunction([]float64{0, 3, 10}, math.Sqrt),
		"a figure 0":        plotFunction([]float64{3, 10, 30}, func(x float64) float64 { return x - 3 }),
		"a negative figure": plotFunction([]float64{3, 10, 30}, func(x float64) float64 { return x - 10 }),
	} {
		if g, ok := fitPowerLaw(points); ok {
			t.Errorf("%s: fitPowerLaw(%v) found exponent %v, want no fit", name, points, g.Exponent)
		}
	}
}

// sweepReport returns a report covering three cluster sizes and two lot sizes. The latency and the "sent" metric grow
// with the number of nodes. The "never" metric is always 0, so no power law fits it.
func sweepReport() *Report {
	r := testReport()
	r.Results = nil
	for _, size := range []int{1000, 50_000} {
		for _, nodes := range []int{3, 10, 50} {
			result := &Result{Workload: "idle", Nodes: nodes, Size: &size}
			for range 50 { // too few for a p99, which needs 100
				result.addLatency("until it is so", time.Duration(nodes*nodes)*time.Millisecond)
			}
			result.addValue("sent", "B", 7*math.Sqrt(float64(nodes)))
			result.addValue("never", "B", 0)
			result.endRun()
			r.Results = append(r.Results, result)
		}
	}
	return r
}

// Growth exponents must appear in the text, the JSON and the chart labels.
func TestGrowth(t *testing.T) {
	r := sweepReport()
	var out strings.Builder
	if err := r.WriteGrowth(&out, false); err != nil {
		t.Fatal(err)
	}
	want := `
idle   grows as
  until it is so, p50, 1000 vehicles    nodes^2.00   from 3 to 50
  until it is so, p50, 50000 vehicles   nodes^2.00   from 3 to 50
  sent, 1000 vehicles                   nodes^0.50   from 3 to 50
  sent, 50000 vehicles                  nodes^0.50   from 3 to 50
`
	if got := out.String(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	out.Reset()
	if err := r.WriteJSON(&out); err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Growth []struct {
			Workload, Figure, Along string
			From, To                int
			Exponent                float64
		}
	}
	if err := json.Unmarshal([]byte(out.String()), &doc); err != nil {
		t.Fatal(err)
	}
	if len(doc.Growth) != 4 {
		t.Errorf("WriteJSON wrote %d growth entries, want 4: %+v", len(doc.Growth), doc.Growth)
	} else {
		g := doc.Growth[2]
		if math.Abs(g.Exponent-0.5) > 1e-9 {
			t.Errorf("JSON growth[2] has exponent %v, want 0.5", g.Exponent)
		}
		if want := "idle"; g.Workload != want {
			t.Errorf("JSON growth[2] has workload %q, want %q", g.Workload, want)
		}
		if want := "sent, 1000 vehicles"; g.Figure != want {
			t.Errorf("JSON growth[2] has figure %q, want %q", g.Figure, want)
		}
		if want := "nodes"; g.Along != want {
			t.Errorf("JSON growth[2] is measured along %q, want %q", g.Along, want)
		}
		if g.From != 3 || g.To != 50 {
			t.Errorf("JSON growth[2] ranges from %d to %d, want 3 to 50", g.From, g.To)
		}
	}

	var labels []string
	charts, _ := sweeps[0].drawCharts("idle", r.Results)
	for _, c := range charts {
		for _, l := range c.Lines {
			labels = append(labels, l.Label)
		}
	}
	if want := []string{
		"p50 1000 vehicles ~ n^2.00", "p50 50000 vehicles ~ n^2.00",
		"1000 vehicles ~ n^0.50", "50000 vehicles ~ n^0.50", "1000 vehicles", "50000 vehicles",
	}; !slices.Equal(labels, want) {
		t.Errorf("the lines are %q, want %q", labels, want)
	}
	out.Reset()
	if err := testReport().WriteGrowth(&out, false); err != nil || out.Len() > 0 {
		t.Errorf("without a sweep: %q, %v", out.String(), err)
	}
}
