package bench

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/wait"
)

// When the system stalls for a second, every operation due during the stall must show the delay, not just the one in
// flight when it began.
func TestNoCoordinatedOmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(Result)
		stallBegin := time.Now().Add(500 * time.Millisecond)
		stallEnd := stallBegin.Add(time.Second)
		err := openLoop(t.Context(), 200, 10*time.Millisecond, sleepUntil, func(_ context.Context, _ int, due time.Time) error {
			if now := time.Now(); !now.Before(stallBegin) && now.Before(stallEnd) {
				time.Sleep(stallEnd.Sub(now))
			}
			time.Sleep(time.Millisecond)
			r.addLatency("x", time.Since(due))
			return nil
		})
		times := r.Latencies[0].currentRun
		if err != nil || len(times) != 200 {
			t.Fatalf("%d times, %v", len(times), err)
		}
		slices.Sort(times)
		// The stall covers one of the two seconds, so half of the operations wait.
		for _, q := range []struct{ at, least, most float64 }{{25, 0.001, 0.002}, {75, 0.4, 0.6}, {100, 1, 1.01}} {
			if got := percentile(times, q.at).Seconds(); got < q.least || got > q.most {
				t.Errorf("percentile %v is %v s, want %v to %v", q.at, got, q.least, q.most)
			}
		}
	})
}

// Slow operations must not delay the start of later ones, and an error must stop the loop.
func TestOpenLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		_ = openLoop(t.Context(), 11, 100*time.Millisecond, sleepUntil, func(_ context.Context, i int, due time.Time) error {
			if want := time.Duration(i) * 100 * time.Millisecond; due.Sub(begin) != want || time.Since(begin) != want {
				t.Errorf("operation %d was due after %v and started after %v, want %v for both", i, due.Sub(begin), time.Since(begin), want)
			}
			time.Sleep(3 * time.Second)
			return nil
		})
		if got := time.Since(begin); got != 4*time.Second {
			t.Errorf("the loop returned after %v, want 4s, when its last operation ends", got)
		}

		broken := errors.New("broken")
		var times atomic.Int64
		err := openLoop(t.Context(), 1000, time.Second, sleepUntil, func(_ context.Context, i int, _ time.Time) error {
			times.Add(1)
			if i == 2 {
				return broken
			}
			return nil
		})
		if !errors.Is(err, broken) || times.Load() != 3 {
			t.Errorf("%v after %d times", err, times.Load())
		}
	})
}

// testReport returns a report with one result, measured over two runs.
func testReport() *Report {
	r := newResult(*findWorkload("catch-up"), &Config{}, 3, 1000, nil)
	r.LoadBefore, r.LoadDuring, r.Versions = 0.5, 1.25, []string{"parking 9"}
	for run := range 2 {
		for i := range 20 {
			r.addLatency("until it is so", time.Duration(1+i+run)*time.Millisecond)
		}
		r.addValue("sent per entry", "B", 900+200*float64(run))
		r.addValue("changes", "changes/s", 1000)
		r.addNote("it rained")
		r.endRun()
	}
	return &Report{
		Date: time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC), Program: "parking test", Options: "catch-up --runs=2",
		Machine: machine{OS: "linux", CPU: "Z80", Cores: 1, Memory: 65536, Go: "go1"}, LoadBefore: 0.25, Results: []*Result{r},
	}
}

func TestText(t *testing.T) {
	var out strings.Builder
	r := testReport()
	if err := r.WriteLatest(&out, false); err != nil {
		t.Fatal(err)
	}
	want := `parking test
2026-11-25T12:00:00Z   1 core of Z80, 65.5 kB memory   load 0.25
parking bench catch-up --runs=2

catch-up   3 nodes, 1k vehicles   median of 2 runs (lowest - highest)   load 0.50 before, 1.25 during
                         p50         p90   p99   p99.9         max    n
  until it is so     10.5 ms     18.5 ms                   20.5 ms   40
                   (10 - 11)   (18 - 19)                 (20 - 21)
  sent per entry           1 kB   (0.90 - 1.10)
  changes          1k changes/s   (1 - 1)
  note: it rained
  note: a node is running parking 9
`
	if got := out.String(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	out.Reset()
	if err := r.WriteLatest(&out, true); err != nil || !strings.Contains(out.String(), "\x1b[") {
		t.Errorf("without colours, %v:\n%s", err, out.String())
	}
}

func TestJSON(t *testing.T) {
	var out strings.Builder
	r := testReport()
	r.Results = append(r.Results, newResult(workloads[len(workloads)-1], &Config{}, 3, 0, nil))
	if err := r.WriteJSON(&out); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "null") {
		t.Errorf("null in %s", out.String())
	}
	var doc struct {
		Date    string
		Machine struct{ Cores int }
		Results []struct {
			Workload  string
			Size      *int
			Runs      int
			Latencies []struct {
				Name, Unit string
				Count      int
				Quantiles  map[string]struct {
					Median, Min, Max float64
					Runs             []float64
				}
			}
			Values []struct {
				Name, Unit       string
				Median, Min, Max float64
			}
			Notes []string
		}
	}
	if err := json.Unmarshal([]byte(out.String()), &doc); err != nil {
		t.Fatal(err)
	}
	if want := "2026-11-25T12:00:00Z"; doc.Date != want {
		t.Fatalf("WriteJSON wrote date %q, want %q", doc.Date, want)
	}
	if doc.Machine.Cores != 1 {
		t.Fatalf("WriteJSON wrote a machine with %d cores, want 1", doc.Machine.Cores)
	}
	if len(doc.Results) != 2 {
		t.Fatalf("WriteJSON wrote %d results, want 2", len(doc.Results))
	}

	first, second := doc.Results[0], doc.Results[1]
	if *first.Size != 1000 {
		t.Errorf("first JSON result has size %d, want 1000", *first.Size)
	}
	if first.Runs != 2 {
		t.Errorf("first JSON result has %d runs, want 2", first.Runs)
	}
	if second.Size != nil {
		t.Errorf("second JSON result has size %d, want none for a workload that doesn't preload", *second.Size)
	}
	if len(second.Values) > 0 {
		t.Errorf("second JSON result has values %+v, want none for a workload that never ran", second.Values)
	}

	if len(first.Latencies) != 1 {
		t.Errorf("first JSON result has %d latency distributions, want 1: %+v", len(first.Latencies), first.Latencies)
	} else {
		d := first.Latencies[0]
		if d.Count != 40 {
			t.Errorf("JSON latency %q has count %d, want 40", d.Name, d.Count)
		}
		if d.Unit != "s" {
			t.Errorf(`JSON latency %q has unit %q, want "s"`, d.Name, d.Unit)
		}
		if len(d.Quantiles) != len(quantiles) {
			t.Errorf("JSON latency %q has %d quantiles, want %d: %+v", d.Name, len(d.Quantiles), len(quantiles), d.Quantiles)
		}
	}

	v := first.Values[0]
	if v.Median != 1000 {
		t.Errorf("JSON value %q has median %v, want 1000", v.Name, v.Median)
	}
	if v.Min != 900 || v.Max != 1100 {
		t.Errorf("JSON value %q ranges from %v to %v, want 900 to 1100", v.Name, v.Min, v.Max)
	}
	if v.Unit != "B" {
		t.Errorf(`JSON value %q has unit %q, want "B"`, v.Name, v.Unit)
	}
}

func TestMedian(t *testing.T) {
	var s runSpread
	s = s.add(4)
	if s.Median != 4 {
		t.Errorf("after adding 4, Median = %v, want 4", s.Median)
	}
	if got := s.formatRange("B"); got != "" {
		t.Errorf("formatRange of a single run = %q, want an empty string", got)
	}

	s = s.add(9).add(1)
	if s.Median != 4 {
		t.Errorf("after adding 4, 9 and 1, Median = %v, want 4", s.Median)
	}
	if s.Min != 1 || s.Max != 9 {
		t.Errorf("after adding 4, 9 and 1, Min, Max = %v, %v; want 1, 9", s.Min, s.Max)
	}
	if want := []float64{4, 9, 1}; !slices.Equal(s.Runs, want) {
		t.Errorf("after adding 4, 9 and 1, Runs = %v, want %v", s.Runs, want)
	}
}

func TestPercentiles(t *testing.T) {
	var times []time.Duration
	for i := range 200 {
		times = append(times, time.Duration(i+1))
	}
	for percent, want := range map[float64]time.Duration{0: 1, 50: 100, 99: 198, 99.9: 200, 100: 200} {
		if got := percentile(times, percent); got != want {
			t.Errorf("percentile %v of 1 to 200 is %d, want %d", percent, got, want)
		}
	}
	if got := percentile(times[:1], 50); got != 1 {
		t.Errorf("the median of 1 is %d", got)
	}
}

func TestPlots(t *testing.T) {
	dir, r, larger := t.TempDir(), testReport(), testReport().Results[0]
	size := 100_000
	larger.Size, larger.Nodes = &size, 5
	r.Results = append(r.Results, larger)
	if err := r.WritePlots(dir); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"catch-up-3-nodes-1k-latency.svg", "catch-up-5-nodes-100k-latency.svg", "catch-up-by-size.svg", "catch-up-by-nodes.svg"} {
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
			continue
		}
		defer f.Close()
		texts := 0
		for dec := xml.NewDecoder(f); ; {
			tok, err := dec.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("WritePlots wrote %s, which is not well-formed XML: %v", name, err)
			}
			if e, ok := tok.(xml.StartElement); ok && e.Name.Local == "text" {
				texts++
			}
		}
		if texts < 5 {
			t.Errorf("%s has %d texts", name, texts)
		}
	}
}

// sleepUntil replaces preciseTimer, whose kernel timer ignores virtual time.
func sleepUntil(ctx context.Context, due time.Time) bool {
	return wait.For(ctx, time.Until(due)) && ctx.Err() == nil
}
