package repl

import (
	"hash/fnv"

	"github.com/fatih/color"
)

// A Color is the number of a terminal colour. This package uses only 16 to 255, because terminals define the first 16
// differently. Each colour of this package has a contrast (WCAG 2) of at least 4 to 1 against black and against white.
type Color int

// These colours have a meaning, which the coloured text also says in words.
const (
	green Color = 28  // joined, converged, done
	amber Color = 130 // leaving, split, a warning
	red   Color = 161 // failed
	Grey  Color = 243 // less important text
)

// nodeColors are the colours of nodes. They differ clearly from each other and from green, amber, red and Grey.
var nodeColors = []Color{64, 164, 27, 30, 98, 132}

// NodeColor returns the colour for a node's name. All terminals show a node in the same colour.
func NodeColor(name string) Color {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return nodeColors[h.Sum32()%uint32(len(nodeColors))]
}

// Paint returns s in the colour c.
func (c Color) Paint(s string) string {
	const setForeground, palette256 = 38, 5
	p := color.New(setForeground, palette256, color.Attribute(c))
	p.EnableColor() // because package color otherwise omits colours if this process has no terminal
	return p.Sprint(s)
}

// paint returns s in the colour c if the terminal wants colours.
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
