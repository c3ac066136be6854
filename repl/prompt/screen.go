package prompt

import (
	"fmt"
	"strings"

	goprompt "github.com/c-bata/go-prompt"
	"github.com/clipperhouse/uax29/v2/graphemes"
	"github.com/mattn/go-runewidth"
)

const (
	showCursor = "\x1b[?25h"
	hideCursor = "\x1b[?25l"

	// eraseDown clears from the cursor to the end of the screen and returns to the first column. It steps right before
	// clearing the lower rows, because tmux copies the screen to its scrollback when it is cleared from the first cell.
	eraseDown = "\x1b[K\x1b[C\x1b[J\r"

	greyText       = ";38;5;243" // legible on both light and dark backgrounds
	greyBackground = ";48;5;243"
	selectedColor  = ";38;5;0;48;5;7"
	selectionMark  = ">" // keeps the selection visible without colour
)

// A screen is a [goprompt.ConsoleWriter] that keeps go-prompt's text but replaces its layout and colours. go-prompt can't
// position the text itself, since it knows neither about events nor how terminals wrap wide characters.
type screen struct {
	// VT100Writer absorbs go-prompt's cursor movements, which Flush discards.
	goprompt.VT100Writer

	tty       *terminal
	completer *completer
	drawn     chan struct{} // signals the keyboard that it may deliver the next key

	spans      []span // written since the last Flush
	color      string // colour of the next span
	isSelected bool   // the next span belongs to the selected menu entry

	// The frame currently on screen.
	prompt, entry span // the prompt string, and the inline preview of the selected entry
	rows          []menuRow
	height, width int    // window size
	before, after string // the prompt string and input line, split at the cursor
	lineEnd       string // "^C" if the line is being abandoned
}

// A span is a run of text in one colour. The colour is a list of SGR parameters, each preceded by a semicolon.
type span struct{ text, color string }

func (s span) width() int { return runewidth.StringWidth(s.text) }

type menuRow struct{ entry, description, scrollbar span }

// setPrompt sets the prompt string and its colour for the next line. See [Config.Prompt].
func (s *screen) setPrompt(text string, color int) {
	s.prompt = span{text: text}
	if color != 0 {
		s.prompt.color = fmt.Sprint(";38;5;", color)
	}
}

// SetColor infers the next span's role from go-prompt's styling: bold means the selected entry, and a dark grey
// background means the scrollbar thumb.
func (s *screen) SetColor(_, background goprompt.Color, bold bool) {
	s.isSelected = bold
	s.color = ""
	if background == goprompt.DarkGray {
		s.color = greyBackground
	}
}

// WriteStr buffers a span until the next Flush.
func (s *screen) WriteStr(data string) {
	if s.isSelected {
		data = selectionMark + strings.TrimPrefix(data, " ")
	}
	s.spans = append(s.spans, span{data, s.color})
}

// Flush draws the buffered spans as one frame. It relies on the order in which go-prompt writes them:
//
//   - the prompt string and the input line, which ends in a newline once it is submitted or abandoned
//   - three spans per menu row
//   - if an entry is selected, its inline preview and the rest of the line
func (s *screen) Flush() error {
	spans := s.spans
	s.spans = nil
	s.VT100Writer = goprompt.VT100Writer{}
	if len(spans) < 2 {
		return nil
	}
	s.entry = span{}
	s.rows = nil
	if line, ok := strings.CutSuffix(spans[1].text, "\n"); ok {
		s.drawFinalLine(line)
		return nil
	}

	spans = spans[2:]
	selected := len(spans)%3 == 2
	s.completer.drawnMenu = s.completer.latestMenu
	s.completer.drawnMenu.selected = selected
	if selected {
		s.entry = span{spans[len(spans)-2].text, s.prompt.color}
		spans = spans[:len(spans)-2]
	}
	for ; len(spans) > 0; spans = spans[3:] {
		row := menuRow{entry: spans[0], description: spans[1], scrollbar: spans[2]}
		row.description.color = greyText
		if strings.HasPrefix(row.entry.text, selectionMark) {
			row.entry.color = selectedColor
			row.description.color = selectedColor
		}
		s.rows = append(s.rows, row)
	}
	s.redraw()
	s.drawn <- struct{}{}
	return nil
}

// redraw prints any pending events and repaints the input line and menu below them.
func (s *screen) redraw() {
	s.width, s.height = WindowSize(s.tty.fd)
	var b strings.Builder
	b.WriteString(s.eraseForEvents())
	m := &s.completer.drawnMenu
	before := m.beforeCursor
	if m.selected {
		before = strings.TrimSuffix(before, m.word)
	}
	b.WriteString(s.paint(s.prompt) + before + s.paint(s.entry) + m.afterCursor)
	s.before = s.prompt.text + before + s.entry.text
	s.after = m.afterCursor
	end := cursorAt(s.before+s.after, "", s.width)
	if end.col == 0 {
		b.WriteString("\n") // the last row is exactly full, so force the wrap
	}
	// Anchor the menu to the typed text rather than the preview, so that it stays put as the selection moves.
	column := cursorAt(s.prompt.text+m.beforeCursor, m.afterCursor, s.width).col
	for _, row := range s.rows {
		b.WriteString("\n" + s.layoutRow(row, column))
	}
	cursor := cursorAt(s.before, s.after, s.width)
	lastRow := end.row + len(s.rows)
	b.WriteString(moveCursor(lastRow-cursor.row, dirUp) + "\r" + moveCursor(cursor.col, dirRight) + showCursor)
	s.tty.write(b.String())
}

// layoutRow renders a menu row starting at column, shifting it left and truncating it as needed to fit the window.
func (s *screen) layoutRow(row menuRow, column int) string {
	space := s.width - s.prompt.width() - 1
	row.entry.text = truncate(row.entry.text, space)
	row.description.text = truncate(row.description.text, space-row.entry.width())
	if len(s.rows) == len(s.completer.drawnMenu.entries) {
		row.scrollbar.color = "" // nothing to scroll
	}
	width := row.entry.width() + row.description.width() + row.scrollbar.width()
	column = min(column, s.width-width)
	return moveCursor(column, dirRight) + s.paint(row.entry) + s.paint(row.description) + s.paint(row.scrollbar)
}

// truncate fits text into width columns with an ellipsis, preserving the one-space padding on either side.
func truncate(text string, width int) string {
	switch {
	case runewidth.StringWidth(text) <= width:
		return text
	case width <= len(" ... "):
		return ""
	}
	text = strings.TrimRight(text, " ")
	text = runewidth.Truncate(text, width-1, "...")
	return runewidth.FillRight(text, width)
}

// drawFinalLine repaints a submitted or abandoned line without its menu, and leaves the cursor below it.
func (s *screen) drawFinalLine(line string) {
	s.tty.write(s.eraseForEvents() + s.paint(s.prompt) + line + s.lineEnd + "\n" + showCursor)
	s.before, s.after = "", ""
	s.lineEnd = ""
	s.completer.latestMenu = menu{}
	s.completer.drawnMenu = menu{}
}

// eraseForEvents drains the event queue and returns output that overwrites the current frame with those events.
func (s *screen) eraseForEvents() string {
	cols, _ := WindowSize(s.tty.fd) // the terminal may have reflowed the line after a resize
	cursor := cursorAt(s.before, s.after, cols)
	return hideCursor + moveCursor(cursor.row, dirUp) + "\r" + eraseDown + s.completer.cfg.Events.Drain()
}

// EraseScreen is called by go-prompt on Ctrl-L. The next frame starts at the top of the window.
func (s *screen) EraseScreen() {
	s.tty.write("\x1b[2J\x1b[H")
	s.before, s.after = "", ""
}

func (s *screen) paint(t span) string {
	if s.completer.cfg.NoColor || t.text == "" || t.color == "" {
		return t.text
	}
	return "\x1b[0" + t.color + "m" + t.text + "\x1b[0m"
}

// Directions for moveCursor.
const (
	dirUp    = 'A'
	dirRight = 'C'
)

// moveCursor returns the escape sequence that moves the cursor n cells, or "" unless n is positive.
func moveCursor(n int, direction byte) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf("\x1b[%d%c", n, direction)
}

// A position is a screen cell, relative to the start of the prompt string.
type position struct{ row, col int }

// cursorAt returns the position of a cursor between the strings before and rest, in a window of cols columns. The first
// character of rest matters because a wide character that doesn't fit wraps to the next row.
func cursorAt(before, rest string, cols int) (p position) {
	for char := graphemes.FromString(before + rest + " "); char.Next(); {
		width := runewidth.StringWidth(char.Value())
		if p.col > 0 && p.col+width > cols {
			p = position{row: p.row + 1}
		}
		if char.Start() >= len(before) {
			break
		}
		p.col += width
	}
	return p
}
