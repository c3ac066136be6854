//go:build long

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/cdproto/profiler"
	"github.com/chromedp/chromedp"
)

const (
	eventsInView = 1000
	frames       = 20 // per call of drawFrames
)

// Drawing a frame with 1,000 events in view must stay cheap. The test counts operations because timings depend on the
// machine. The limits are tight; before raising one, check the real cost with BenchmarkFrame.
func TestPageFrameWork(t *testing.T) {
	t.Parallel()
	p := openBusyPage(t,
		call(performance.Enable, performance.EnableParams{}),
		call(profiler.Enable, cdp.Empty{}),
		call(profiler.StartPreciseCoverage, profiler.StartPreciseCoverageParams{CallCount: new(true), Detailed: new(true)}),
	)
	evaluate[any](p, "observer.watchCanvas()")
	p.takeBlocks()
	layouts, styles := p.metric("LayoutCount"), p.metric("RecalcStyleCount")
	p.drawFrames()
	for _, x := range []struct {
		what        string
		total       float64
		least, most float64 // per frame
	}{
		{"blocks of JavaScript", p.takeBlocks(), eventsInView, 115_000},
		{"calls of the canvas", evaluate[float64](p, "observer.canvasCalls"), eventsInView, 18_000},
		{"layouts", p.metric("LayoutCount") - layouts, 0, 0.5},
		{"recalculations of styles", p.metric("RecalcStyleCount") - styles, 0, 1.5},
	} {
		n := x.total / frames
		t.Logf("a frame takes %.2f %s", n, x.what)
		if n < x.least || n > x.most {
			t.Errorf("want %v to %v %s", x.least, x.most, x.what)
		}
	}
}

// BenchmarkFrame measures the CPU time to draw a frame with 1,000 events in view. At 60 Hz, the budget is 16 ms.
func BenchmarkFrame(b *testing.B) {
	p := openBusyPage(b, call(performance.Enable, performance.EnableParams{TimeDomain: performance.EnableTimeDomainThreadTicks}))
	const seconds = "DevToolsCommandDuration" // the metric for time spent in scripts that the benchmark evaluates
	before := p.metric(seconds)
	for b.Loop() {
		p.drawFrames()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((p.metric(seconds)-before)*1000/float64(b.N*frames), "ms/frame")
}

// openBusyPage runs actions in a blank tab, then loads a three-node live page there and fills it with events. It also
// draws some frames as a warm-up, because the first frames do extra work to lay out the labels.
func openBusyPage(t testing.TB, actions ...chromedp.Action[chromedp.Void]) *tab {
	t.Helper()
	browser := startBrowser(t)
	larry := startPageNodes(t, "crdt", "larry", "gary", "harry")[0]
	p := openAddress(t, browser, larry.Name, "about:blank")
	p.do(append(actions, chromedp.Navigate(larry.address))...)
	p.await("the page shows three lots", "observer.nodes().filter(node => node.digest).length === 3")
	evaluate[any](p, fmt.Sprintf("observer.addEvents(%d)", eventsInView))
	p.drawFrames()
	return p
}

func (p *tab) drawFrames() {
	p.t.Helper()
	evaluate[any](p, fmt.Sprintf("observer.drawFrames(%d)", frames))
}

func (p *tab) metric(name string) float64 {
	p.t.Helper()
	result, err := chromedp.Call(p.ctx, performance.GetMetrics, cdp.Empty{})
	if err != nil {
		p.t.Fatal(err)
	}
	for _, m := range result.Metrics {
		if m.Name == name {
			return m.Value
		}
	}
	p.t.Fatalf("the browser does not measure %s", name)
	return 0
}

// takeBlocks returns how many code blocks (functions, branches and loop bodies) the page's own scripts have executed
// since the last call.
func (p *tab) takeBlocks() (blocks float64) {
	p.t.Helper()
	coverage, err := chromedp.Call(p.ctx, profiler.TakePreciseCoverage, cdp.Empty{})
	if err != nil {
		p.t.Fatal(err)
	}
	for _, script := range coverage.Result {
		if !strings.HasSuffix(script.URL, ".js") { // skip scripts injected by the test
			continue
		}
		for _, function := range script.Functions {
			for _, block := range function.Ranges {
				blocks += float64(block.Count)
			}
		}
	}
	return blocks
}
