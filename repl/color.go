package repl

import (
	"hash/fnv"

	"github.com/fatih/color"
)

// A Color is an index into the terminal's 256-colour palette. This package avoids the first 16, which vary between
// terminals, and uses only colours with a WCAG 2 contrast ratio of at least 4:1 on both black and white.
type Color int

// Status colours. The text must convey the same meaning without them.
const (
	green Color = 28  // joined, converged, done
	amber Color = 130 // leaving, split, a warning
	red   Color = 161 // failed
	Grey  Color = 243 // less important text
)

// nodeColors are chosen to be easy to tell from each other and from the status colours.
var nodeColors = []Color{64, 164, 27, 30, 98, 132}

// NodeColor derives a node's colour from its name, so that every terminal picks the same one.
func NodeColor(name string) Color {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return nodeColors[h.Sum32()%uint32(len(nodeColors))]
}

// Paint wraps s in the ANSI escape sequences for c.
func (c Color) Paint(s string) string {
	const setForeground, palette256 = 38, 5
	p := color.New(setForeground, palette256, color.Attribute(c))
	p.EnableColor() // even if this process has no terminal
	return p.Sprint(s)
}

func (o Options) paint(s string, c Color) string {
	if !o.Color || s == "" {
		return s
	}
	return c.Paint(s)
}

func (o Options) paintGood(s string) string { return o.paint(s, green) }

func (o Options) paintWarning(s string) string { return o.paint(s, amber) }

func (o Options) paintBad(s string) string { return o.paint(s, red) }

func (o Options) paintDim(s string) string { return o.paint(s, Grey) }

func (o Options) paintNode(name string) string { return o.paint(name, NodeColor(name)) }
