package repl

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
)

type columnWidths []int

// widen grows the columns to fit cells.
func (w *columnWidths) widen(cells []string) {
	for i, s := range cells {
		if i == len(*w) {
			*w = append(*w, 0)
		}
		(*w)[i] = max((*w)[i], text.StringWidthWithoutEscSequences(s))
	}
}

// renderRow pads cells to widths. Only the last column wraps. A cell that doesn't fit on the screen starts an indented
// continuation line.
func (o Options) renderRow(widths columnWidths, cells []string) string {
	const before, between = " ", "   "
	const continuation = "     "
	line := before
	indent := len(before)
	for i, s := range cells {
		if indent > len(continuation) && !o.cellFits(s, indent, widths[i:]) {
			line = strings.TrimRight(line, " \n") + "\n" + continuation
			indent = len(continuation)
		}
		if i == len(widths)-1 {
			line += Wrap(s, indent, o.Width)
			break
		}
		line += text.Pad(s, widths[i], ' ') + between
		indent += widths[i] + len(between)
	}
	return strings.TrimRight(line, " \n") + "\n"
}

// nameWord matches a word that may be a node or replica name. Other long words, such as paths, may break anywhere.
var nameWord = regexp.MustCompile(`^[a-z0-9-]{1,32}(/[0-9a-f]{4})?[,;]?$`)

// cellFits reports whether s can start at indent without overflowing the screen or breaking a name. remaining holds the
// widths of its column and of those to the right.
func (o Options) cellFits(s string, indent int, remaining columnWidths) bool {
	if o.Width == 0 {
		return true
	}
	room := o.Width - indent
	width := max(remaining[0], text.StringWidthWithoutEscSequences(s)) // "read" doesn't measure its last column
	if width <= room {
		return true
	}
	if len(remaining) > 1 || width <= minRoom {
		return false // the column doesn't wrap, so it moves in every row and stays under its heading
	}
	for word := range strings.FieldsSeq(text.StripEscape(s)) {
		if len(word) > room && nameWord.MatchString(word) {
			return false
		}
	}
	return text.LongestLineLen(Wrap(s, 0, max(room, minRoom))) <= room
}

// RenderTable aligns rows in columns under an optional header.
func (o Options) RenderTable(header []string, rows [][]string) string {
	var widths columnWidths
	for _, cells := range append(rows, header) {
		widths.widen(cells)
	}
	var b strings.Builder
	if header != nil {
		b.WriteString(o.renderRow(widths, mapSlice(header, o.paintDim)))
	}
	for _, cells := range rows {
		b.WriteString(o.renderRow(widths, cells))
	}
	return b.String()
}

// minRoom is the narrowest column that [Wrap] produces, even if that overflows the screen.
const minRoom = 16

// Wrap word-wraps s to width columns, or not at all if width is 0. It assumes that the first line starts at column
// indent, and indents the others to match.
func Wrap(s string, indent, width int) string {
	room := max(width-indent, minRoom)
	if width == 0 || text.StringWidthWithoutEscSequences(s) <= room {
		return s
	}
	lines := strings.Split(text.WrapSoft(s, room), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ")
	}
	return strings.Join(lines, "\n"+strings.Repeat(" ", indent))
}

// Line joins the non-empty parts with three spaces, wrapping between parts at width columns. A width of 0 disables wrapping.
func Line(width int, parts ...string) string {
	const gap = "   "
	line := ""
	used := 0
	for _, p := range parts {
		n := text.StringWidthWithoutEscSequences(p)
		switch {
		case p == "":
			continue
		case used == 0:
		case width > 0 && used+len(gap)+n > width:
			line += "\n  "
			used = 2
		default:
			line += gap
			used += len(gap)
		}
		line += p
		used += n
	}
	return line
}

// formatClockTime renders the time of day. It adds the date unless t is today.
func formatClockTime(t, now time.Time) string {
	t, now = t.Local(), now.Local()
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// formatAge renders a duration in one or two units, such as 45s or 2h05m.
func formatAge(d time.Duration) string {
	d = max(d, 0)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd%02dh", int(d.Hours())/24, int(d.Hours())%24)
}

// Count formats n with a noun, pluralized as needed: "1 node", "2 nodes".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func (c *call) renderFootnote(text string) string {
	return c.paintDim(" "+Wrap(text, 1, c.Width)) + "\n"
}
