// Package chart renders the benchmark's line charts as standalone SVG.
package chart

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"
)

// A Chart is a set of lines on shared axes.
type Chart struct {
	Title string
	X     Axis
	Y     func(float64) string // formats tick labels for the y axis, which is linear and starts at 0
	Lines []*Line
}

// An Axis describes a chart's x axis. Its range comes from the data, and ticks outside it are omitted.
type Axis struct {
	Label string
	Ticks []Tick // in ascending order
	Log   bool   // logarithmic scale
}

// A Tick is a labelled value on an axis.
type Tick struct {
	At    float64
	Label string
}

// A Line is a data series, drawn in the order of its points.
type Line struct {
	Label  string // the legend is omitted if no line has a label
	Points []Point
	Dots   bool // mark each point with a dot and an error bar
}

// A Point is a data point with an error bar from Low to High.
type Point struct {
	X, Y, Low, High float64
}

// dataRange returns the extent of X and the largest Y, including error bars. top is 1 if no value is positive.
func (c *Chart) dataRange() (low, high, top float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, l := range c.Lines {
		for _, p := range l.Points {
			low = min(low, p.X)
			high = max(high, p.X)
			top = max(top, p.Y, p.High)
		}
	}
	return low, high, cmp.Or(top, 1)
}

// normalize maps v from [low, high] to [0, 1] on a's scale.
func (a Axis) normalize(v, low, high float64) float64 {
	if a.Log {
		v, low, high = math.Log(v), math.Log(low), math.Log(high)
	}
	if high == low {
		return 0.5
	}
	return (v - low) / (high - low)
}

// niceTicks returns four to seven ticks from 0 to at least top, in steps of 1, 2 or 5 times a power of ten.
func niceTicks(top float64, label func(float64) string) (ticks []Tick) {
	step := math.Pow(10, math.Floor(math.Log10(top/4)))
	for _, larger := range []float64{2, 2.5, 2} {
		if top/step > 6 {
			step *= larger
		}
	}
	for i := 0.0; i < top/step+1; i++ {
		ticks = append(ticks, Tick{i * step, label(i * step)})
	}
	return ticks
}

// Sizes in pixels.
const (
	width, height = 600, 340 // per chart
	left, right   = 70, 24   // margins
	top, bottom   = 40, 46   // margins
	rowHeight     = 16       // in the legend
	charWidth     = 6.5      // an estimate, since the viewer's system picks the font
)

// colors comes from the colour-blind-safe Okabe-Ito palette.
var colors = []string{"#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9"}

// SVG renders charts as one image, two per row. There must be at least one.
func SVG(charts []*Chart) []byte {
	columns := min(2, len(charts))
	rows := (len(charts) + columns - 1) / columns
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%d" `+
		`font-family="system-ui, sans-serif" font-size="11" fill="#333">`+"\n",
		columns*width, rows*height)
	b.WriteString(`<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	for i, c := range charts {
		fmt.Fprintf(&b, `<g transform="translate(%d %d)">`+"\n", i%columns*width, i/columns*height)
		c.draw(&b)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

func (c *Chart) draw(b *bytes.Buffer) {
	drawText(b, width/2, 18, "middle", c.Title, ` font-size="14"`)
	drawText(b, (left+width-right)/2, height-10, "middle", c.X.Label, "")
	ceiling := c.drawLegend(b)

	low, high, top := c.dataRange()
	x := func(v float64) float64 { return left + c.X.normalize(v, low, high)*(width-left-right) }
	ticks := niceTicks(top, c.Y)
	highest := ticks[len(ticks)-1].At
	y := func(v float64) float64 { return height - bottom - v/highest*(height-bottom-ceiling) }

	for _, t := range ticks {
		drawLine(b, left, y(t.At), width-right, y(t.At), "#ddd", 1)
		drawText(b, left-6, y(t.At)+4, "end", t.Label, "")
	}
	for _, t := range c.X.Ticks {
		if t.At < low || t.At > high {
			continue
		}
		drawLine(b, x(t.At), ceiling, x(t.At), height-bottom, "#ddd", 1)
		drawText(b, x(t.At), height-bottom+16, "middle", t.Label, "")
	}
	for i, l := range c.Lines {
		color := colors[i%len(colors)]
		b.WriteString(`<polyline fill="none" stroke-width="2" stroke="` + color + `" points="`)
		for _, p := range l.Points {
			fmt.Fprintf(b, "%.1f,%.1f ", x(p.X), y(p.Y))
		}
		b.WriteString(`"/>` + "\n")
		if !l.Dots {
			continue
		}
		for _, p := range l.Points {
			drawLine(b, x(p.X), y(p.Low), x(p.X), y(p.High), color, 1)
			fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`+"\n", x(p.X), y(p.Y), color)
		}
	}
}

// drawLegend draws the legend, wrapping as needed, and returns the y coordinate where the plot area starts.
func (c *Chart) drawLegend(b *bytes.Buffer) (ceiling float64) {
	if !slices.ContainsFunc(c.Lines, func(l *Line) bool { return l.Label != "" }) {
		return top
	}
	x, y := float64(left), float64(top)
	for i, l := range c.Lines {
		itemWidth := 30 + charWidth*float64(utf8.RuneCountInString(l.Label))
		if x > left && x+itemWidth > width-right {
			x = left
			y += rowHeight
		}
		drawLine(b, x, y-4, x+14, y-4, colors[i%len(colors)], 2)
		drawText(b, x+18, y, "start", l.Label, "")
		x += itemWidth
	}
	return y + rowHeight
}

func drawLine(b *bytes.Buffer, x1, y1, x2, y2 float64, color string, thickness int) {
	fmt.Fprintf(b, `<line x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f" stroke="%s" stroke-width="%d"/>`+"\n", x1, y1, x2, y2, color, thickness)
}

func drawText(b *bytes.Buffer, x, y float64, anchor, s, attributes string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" text-anchor="%s"%s>`, x, y, anchor, attributes)
	_ = xml.EscapeText(b, []byte(s)) // writing to a Buffer cannot fail
	b.WriteString("</text>\n")
}
