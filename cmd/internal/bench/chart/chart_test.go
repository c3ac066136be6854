package chart

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

type picture struct {
	Charts []struct {
		Polylines []struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
		Texts []string `xml:"text"`
		Dots  []struct {
			X float64 `xml:"cx,attr"`
			Y float64 `xml:"cy,attr"`
		} `xml:"circle"`
	} `xml:"g"`
}

func parse(t *testing.T, svg []byte) (p picture) {
	t.Helper()
	if err := xml.Unmarshal(svg, &p); err != nil {
		t.Fatalf("%v in\n%s", err, svg)
	}
	return p
}

func formatPlain(v float64) string { return strconv.FormatFloat(v, 'g', 4, 64) }

func TestPositions(t *testing.T) {
	for _, log := range []bool{false, true} {
		c := &Chart{
			Title: "a < b & c",
			X:     Axis{Label: "nodes", Log: log, Ticks: []Tick{{1, "one"}, {10, "ten"}, {100, "hundred"}, {1000, "beyond"}}},
			Y:     formatPlain,
			Lines: []*Line{{Label: "p50", Dots: true, Points: []Point{{1, 0, 0, 0}, {10, 50, 40, 60}, {100, 100, 90, 100}}}},
		}
		p := parse(t, SVG([]*Chart{c}))
		dots := p.Charts[0].Dots
		if len(dots) != 3 {
			t.Fatalf("%d dots", len(dots))
		}
		first, middle, last := dots[0], dots[1], dots[2]
		if first.X != left || last.X != width-right || first.Y != height-bottom || middle.Y != (first.Y+last.Y)/2 {
			t.Errorf("dots at %v", dots)
		}
		share := (middle.X - first.X) / (last.X - first.X)
		if want := map[bool]float64{false: 9.0 / 99, true: 0.5}[log]; share < want-0.001 || share > want+0.001 {
			t.Errorf("10 stands at %.3f of the way from 1 to 100, want %.3f", share, want)
		}
		for _, want := range []string{"a < b & c", "nodes", "one", "hundred", "p50", "0", "100"} {
			if !slices.Contains(p.Charts[0].Texts, want) {
				t.Errorf("the text %q is missing among %q", want, p.Charts[0].Texts)
			}
		}
		if slices.Contains(p.Charts[0].Texts, "beyond") {
			t.Error("a tick is drawn beyond the last point")
		}
	}
}

// The y axis must have only a few ticks, and still reach the highest value.
func TestRoundTicks(t *testing.T) {
	for _, top := range []float64{1e-9, 0.0031, 1, 6.1, 7, 99, 100, 101, 2e6} {
		ticks := niceTicks(top, formatPlain)
		last := ticks[len(ticks)-1].At
		if len(ticks) < 4 || len(ticks) > 8 || last < top || last > 1.5*top {
			t.Errorf("up to %v: %v", top, ticks)
		}
	}
}

// SVG must draw every chart and line, and wrap a long legend.
func TestManyLines(t *testing.T) {
	var charts []*Chart
	for i := range 3 {
		c := &Chart{Title: fmt.Sprint("chart ", i), Y: formatPlain}
		for l := range 8 {
			c.Lines = append(c.Lines, &Line{Label: strings.Repeat("x", 20) + fmt.Sprint(l), Points: []Point{{0, 1, 1, 1}, {1, 2, 2, 2}}})
		}
		charts = append(charts, c)
	}
	p := parse(t, SVG(charts))
	if len(p.Charts) != 3 {
		t.Fatalf("%d charts", len(p.Charts))
	}
	for _, c := range p.Charts {
		if len(c.Polylines) != 8 {
			t.Errorf("%d lines", len(c.Polylines))
		}
		if last := strings.Fields(c.Polylines[7].Points)[1]; last != fmt.Sprintf("%.1f,%.1f", float64(width-right), float64(top+3*rowHeight)) {
			t.Errorf("the highest point is at %s, want it right below three rows of legend", last)
		}
	}
}
