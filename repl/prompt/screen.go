package prompt

import (
	"fmt"
	"strings"
	"unicode/utf8"

	goprompt "github.com/c-bata/go-prompt"
	"github.com/mattn/go-runewidth"
)

const (
	showCursor = "\x1b[?25h"
	hideCursor = "\x1b[?25l"

	// eraseDown erases the rest of the row and all rows below, and moves the cursor to the first column. Before it erases
	// the rows below, it moves the cursor one column to the right, because tmux copies the old text into its history if a
	// program erases the window from the first cell on.
	eraseDown = "\x1b[K\x1b[C\x1b[J\r"

	greyText       = ";38;5;243" // legible on a light and on a dark background
	greyBackground = ";48;5;243"
	selectedColor  = ";38;5;0;48;5;7"
	selectionMark  = ">" // before the selected entry, so that users see the selection without colours, too
)

// A screen implements go-prompt's interface ConsoleWriter. go-prompt decides which texts to draw. The screen decides
// where to draw them, because go-prompt does not know about the events above the line, nor how a terminal wraps wide
// characters. The screen also chooses the colours.
type screen struct {
	// The embedded writer collects go-prompt's movements of the cursor. Flush discards them.
	goprompt.VT100Writer

	tty       *terminal
	completer *completer
	drawn     chan struct{} // receives a value after each drawing, so that the keyboard sends the next key

	spans      []span // the texts from go-prompt since the last Flush
	color      string // the colour of the next text
	isSelected bool   // the next text is the selected entry of the menu

	// The fields below describe the last drawing.
	prompt, entry span // the prompt, and the selected entry in the line
	rows          []menuRow
	height, width int    // the size of the window
	before, after string // the prompt and the line, divided at the cursor
	lineEnd       string // the text after the complete line: "^C" or ""
}

// A span is a text and its colour. The colour consists of parameters for the control sequence SGR.
type span struct{ text, color string }

func (s span) width() int { return runewidth.StringWidth(s.text) }

// A menuRow has the text of an entry, its description, and a part of the scroll bar.
type menuRow struct{ entry, description, scrollbar span }

// SetColor finds out what the next text is: go-prompt uses bold only for the selected entry, and a dark grey background
// only for the thumb of the scroll bar.
func (s *screen) SetColor(_, background goprompt.Color, bold bool) {
	s.isSelected = bold
	s.color = ""
	if background == goprompt.DarkGray {
		s.color = greyBackground
	}
}

// WriteStr adds a text to the drawing.
func (s *screen) WriteStr(data string) {
	if s.isSelected {
		data = selectionMark + strings.TrimPrefix(data, " ")
	}
	s.spans = append(s.spans, span{data, s.color})
}

// Flush draws the texts that WriteStr has collected: the prompt, the line, and three texts for each
// row of the menu. If an entry is selected, two more follow: the entry and the rest of the line.
func (s *screen) Flush() error {
	spans := s.spans
	s.spans = nil
	s.VT100Writer = goprompt.VT100Writer{}
	if len(spans) < 2 {
		return nil
	}
	s.prompt = spans[0]
	s.entry = span{}
	s.rows = nil
	if color := s.completer.promptColor; color != 0 {
		s.prompt.color = fmt.Sprint(";38;5;", color)
	}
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

// redraw draws the line and the menu again, below new events.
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
		b.WriteString("\n") // the last row is full
	}
	// The menu begins at the typed text, so that it does not move while the user selects entries.
	column := cursorAt(s.prompt.text+m.beforeCursor, m.afterCursor, s.width).col
	for _, row := range s.rows {
		b.WriteString("\n" + s.layoutRow(row, column))
	}
	cursor := cursorAt(s.before, s.after, s.width)
	lastRow := end.row + len(s.rows)
	b.WriteString(moveCursor(lastRow-cursor.row, dirUp) + "\r" + moveCursor(cursor.col, dirRight) + showCursor)
	s.tty.write(b.String())
}

// layoutRow returns a row of the menu. The row begins in the given column, or further to the left if it is too long.
func (s *screen) layoutRow(row menuRow, column int) string {
	space := s.width - s.prompt.width() - 1
	row.entry.text = truncate(row.entry.text, space)
	row.description.text = truncate(row.description.text, space-row.entry.width())
	if len(s.rows) == len(s.completer.drawnMenu.entries) {
		row.scrollbar.color = "" // all entries are visible, so the menu needs no scroll bar
	}
	width := row.entry.width() + row.description.width() + row.scrollbar.width()
	column = min(column, s.width-width)
	return moveCursor(column, dirRight) + s.paint(row.entry) + s.paint(row.description) + s.paint(row.scrollbar)
}

// truncate shortens text to the width, and keeps the blank at each end.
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

// drawFinalLine draws the complete line without a menu, and moves the cursor below it.
func (s *screen) drawFinalLine(line string) {
	s.tty.write(s.eraseForEvents() + s.paint(s.prompt) + line + s.lineEnd + "\n" + showCursor)
	s.before, s.after = "", ""
	s.lineEnd = ""
	s.completer.latestMenu = menu{}
	s.completer.drawnMenu = menu{}
}

// eraseForEvents returns the text that erases the last drawing and writes new events in its place.
func (s *screen) eraseForEvents() string {
	cols, _ := WindowSize(s.tty.fd) // the terminal may have wrapped the line again for a new width
	cursor := cursorAt(s.before, s.after, cols)
	return hideCursor + moveCursor(cursor.row, dirUp) + "\r" + eraseDown + s.completer.cfg.Events.Drain()
}

// EraseScreen clears the window for Ctrl-L. The next drawing begins at its top.
func (s *screen) EraseScreen() {
	s.tty.write("\x1b[2J\x1b[H")
	s.before, s.after = "", ""
}

// paint returns the text with the control sequences for its colour.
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

// moveCursor returns the control sequence that moves the cursor n cells. direction is A for up, C for right.
func moveCursor(n int, direction byte) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf("\x1b[%d%c", n, direction)
}

// A position is the row and the column of a cell, relative to the start of the prompt.
type position struct{ row, col int }

// cursorAt returns the position of a cursor between two texts. The cursor is on the first character of rest. If rest is
// empty, the cursor is where the next character will appear. A terminal begins a new row if a character does not fit
// into the rest of the row.
func cursorAt(before, rest string, cols int) (p position) {
	next, _ := utf8.DecodeRuneInString(rest + " ")
	if runewidth.RuneWidth(next) == 0 {
		next = ' '
	}
	for _, r := range before + string(next) {
		width := runewidth.RuneWidth(r)
		if p.col > 0 && p.col+width > cols {
			p = position{row: p.row + 1}
		}
		p.col += width
	}
	p.col -= runewidth.RuneWidth(next)
	return p
}
