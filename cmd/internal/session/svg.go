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

// maxSVGText is the size in bytes at which an SVG's transcript is truncated.
const maxSVGText = 1 << 20

// renderImage draws the whole transcript as a static SVG of a terminal window.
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

// Layout, in pixels unless noted. The font depends on the viewer's system, so each line is stretched to its expected
// width with the textLength attribute.
const (
	columns     = 100 // wrap width, in characters
	columnWidth = 8.4
	lineHeight  = 19
	margin      = 16
	background  = "#12151c"
	foreground  = "#d4d9e2"
)

// renderSVG converts ANSI-coloured text to SVG.
func renderSVG(title, text string) []byte {
	rows, width := wrapColored(text)
	var b bytes.Buffer
	w := 2*margin + int(float64(width)*columnWidth+0.5)
	h := 2*margin + lineHeight*len(rows)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%d" role="img">`+"\n", w, h, h)
	fmt.Fprintf(&b, "<title>%s</title>\n", escapeXML(title))
	// To preserve spaces, some renderers need this style and others need xml:space.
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

// A span is a run of text in a single style.
type span struct {
	text  string
	style string // attributes for its <tspan>
}

// colorSequence matches an ANSI SGR sequence and captures its parameters.
var colorSequence = regexp.MustCompile(`\x1b\[([0-9;]*)m`)

// Viewers lay out text by the Unicode bidi algorithm, which makes a Hebrew or Arabic plate swap places with the number
// after it. A left-to-right mark at the plate's end isolates it. The page's dom.js has the same rule.
var (
	// rightToLeft matches a command or an indented row with such a letter. Commentary is neither, and keeps its own direction.
	rightToLeft = regexp.MustCompile(`^(?:\x1b\[[0-9;]*m)*(?: |[a-z0-9-]+> ).*[\p{Hebrew}\p{Arabic}\p{Syriac}\p{Thaana}\p{Nko}\p{Adlam}]`)
	// plateEnd matches a gap between columns, or the gate or duration that ends a command.
	plateEnd = regexp.MustCompile(`  +|["',]* \d\w*(?:[);]|\x1b\[[0-9;]*m)*(?: +#|$)`)
)

// wrapColored hard-wraps ANSI-coloured text into rows of spans. width is that of the widest row, in columns.
func wrapColored(text string) (rows [][]span, width int) {
	style := ""
	for line := range strings.Lines(text) {
		var row []span
		n := 0
		line = strings.TrimRight(line, "\r\n")
		if rightToLeft.MatchString(line) {
			line = plateEnd.ReplaceAllString(line, "\u200e$0")
		}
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

// styleAfter converts SGR parameters to SVG attributes. parking emits only bold, 256-colour foregrounds and resets, so
// anything else is treated as a reset.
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

// indexedColor returns the hex value of an xterm palette entry: 16-231 form a 6x6x6 cube and 232-255 a grey ramp. It
// returns "" for the first 16, which vary by terminal and which package repl never uses.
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
