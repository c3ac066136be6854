package session

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/mattn/go-runewidth"
)

// maxSVGText is the maximum size of a picture's text in bytes.
const maxSVGText = 1 << 20

// renderImage returns a recording as an SVG file, which shows the whole transcript in a terminal window.
func (r *Recording) renderImage() []byte {
	var all strings.Builder
	for _, t := range r.texts {
		if all.Len()+len(t.text) > maxSVGText {
			all.WriteString("\x1b[0m\n... (the rest is too long for a picture)\n")
			break
		}
		all.WriteString(t.text)
	}
	return renderSVG(r.cfg.Title, all.String())
}

// Sizes in pixels, and colours. The reader's system chooses the font. Therefore the attribute
// textLength stretches each line to its expected width.
const (
	columns     = 100 // maximum length of a line; longer lines are wrapped
	columnWidth = 8.4 // width of a column
	lineHeight  = 19  // height of a line
	margin      = 16
	background  = "#12151c"
	foreground  = "#d4d9e2"
)

// renderSVG returns a coloured text as SVG.
func renderSVG(title, text string) []byte {
	rows, width := wrapColored(text)
	var b bytes.Buffer
	w := 2*margin + int(float64(width)*columnWidth+0.5)
	h := 2*margin + lineHeight*len(rows)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%d" role="img">`+"\n", w, h, h)
	fmt.Fprintf(&b, "<title>%s</title>\n", escapeXML(title))
	// To keep blanks, some renderers need this style and others need xml:space.
	b.WriteString("<style>text{white-space:pre}</style>\n")
	fmt.Fprintf(&b, `<rect x="0.5" y="0.5" width="%d" height="%d" rx="8" fill="%s" stroke="#3a414e"/>`+"\n", w-1, h-1, background)
	fmt.Fprintf(&b, `<g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace" `+
		`font-size="14" fill="%s">`+"\n", foreground)
	for i, row := range rows {
		if len(row) == 0 {
			continue
		}
		n := 0
		for _, s := range row {
			n += runewidth.StringWidth(s.text)
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" textLength="%.1f" lengthAdjust="spacingAndGlyphs" xml:space="preserve">`,
			margin, margin+14+lineHeight*i, float64(n)*columnWidth)
		for _, s := range row {
			if s.style == "" {
				b.WriteString(escapeXML(s.text))
			} else {
				fmt.Fprintf(&b, "<tspan %s>%s</tspan>", s.style, escapeXML(s.text))
			}
		}
		b.WriteString("</text>\n")
	}
	b.WriteString("</g>\n</svg>\n")
	return b.Bytes()
}

func escapeXML(s string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(s)) // writing to a Builder cannot fail
	return b.String()
}

// A span is text in one style.
type span struct {
	text  string
	style string // attributes of its SVG element
}

// colorSequence matches the control sequence that sets colours (select graphic rendition).
var colorSequence = regexp.MustCompile(`\x1b\[([0-9;]*)m`)

// wrapColored returns the lines of a coloured text, and the width of the longest line in columns.
func wrapColored(text string) (rows [][]span, width int) {
	style := ""
	for line := range strings.Lines(text) {
		var row []span
		n := 0
		line = strings.TrimRight(line, "\r\n")
		sequences := colorSequence.FindAllStringSubmatch(line, -1)
		for i, part := range colorSequence.Split(line, -1) {
			if i > 0 {
				style = styleAfter(sequences[i-1][1])
			}
			for part != "" {
				head := runewidth.Truncate(part, columns-n, "")
				if head == "" { // the line is full
					rows = append(rows, row)
					row = nil
					n = 0
					continue
				}
				row = append(row, span{head, style})
				part = part[len(head):]
				n += runewidth.StringWidth(head)
				width = max(width, n)
			}
		}
		rows = append(rows, row)
	}
	return rows, width
}

// styleAfter returns the SVG attributes of the text after a colour sequence with these parameters. The program uses
// only sequences that set one of the 256 colours, set bold letters, or end both.
func styleAfter(parameters string) string {
	if parameters == "1" {
		return `font-weight="bold"`
	}
	index, isColor := strings.CutPrefix(parameters, "38;5;")
	n, _ := strconv.Atoi(index)
	if isColor && indexedColor(n) != "" {
		return `fill="` + indexedColor(n) + `"`
	}
	return ""
}

// indexedColor returns one of the 256 terminal colours. The colours from 16 on are a cube of 6x6x6 colours, and those
// from 232 on are greys. For the first 16, indexedColor returns "", because each terminal defines them differently, and
// package repl never uses them.
func indexedColor(i int) string {
	levels := []int{0, 95, 135, 175, 215, 255}
	switch {
	case i < 16 || i > 255:
		return ""
	case i < 232:
		i -= 16
		return fmt.Sprintf("#%02x%02x%02x", levels[i/36], levels[i/6%6], levels[i%6])
	}
	return fmt.Sprintf("#%02[1]x%02[1]x%02[1]x", 8+10*(i-232))
}
