package prompt

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	goprompt "github.com/c-bata/go-prompt"
	"github.com/mattn/go-runewidth"
)

const (
	maxMenuRows  = 10
	minMenuWidth = 12 // the number of columns that a menu needs to the right of the prompt
)

// A menu has entries that can replace the word before the cursor. In a search of the history, the
// entries are lines that can replace the whole line.
type menu struct {
	beforeCursor, afterCursor string // the line before and after the cursor
	word                      string // the part at the end of beforeCursor that an entry would replace
	entries                   []goprompt.Suggest
	rows                      int  // the maximum number of visible entries
	selected                  bool // an entry is selected
	searching                 bool // the entries are lines of the history
	noMatch                   bool // no line of the history matches the search
}

// A completer returns the menu to go-prompt: suggestions for the word before the cursor, or lines of the
// history. go-prompt calls it after each key, and sometimes also for menus that it does not draw.
type completer struct {
	cfg         Config
	tty         *terminal
	editor      *goprompt.Prompt
	prompt      string // the text before the line that the user types
	promptColor int
	latestMenu  menu // the menu that complete returned last
	drawnMenu   menu // the menu that go-prompt has drawn last
}

// complete implements go-prompt's function type Completer.
func (c *completer) complete(d goprompt.Document) []goprompt.Suggest {
	c.latestMenu = c.menuFor(d)
	// The first option limits the rows of the menu. go-prompt replaces the text after the last separator, which the
	// second option sets. Both options can change while go-prompt runs, and never fail.
	_ = goprompt.OptionMaxSuggestion(uint16(max(1, c.latestMenu.rows)))(c.editor)
	_ = goprompt.OptionCompletionWordSeparator(c.latestMenu.separator())(c.editor)
	return c.latestMenu.entries
}

// menuFor returns the menu for a line. The menu also depends on the last key.
func (c *completer) menuFor(d goprompt.Document) menu {
	m := menu{beforeCursor: d.TextBeforeCursor(), afterCursor: d.TextAfterCursor()}
	key := d.LastKeyStroke()
	search := false
	switch key {
	case goprompt.Escape, goprompt.ControlG: // Escape is also the zero value, before the first key
		return m
	case goprompt.Tab, goprompt.BackTab, goprompt.Up, goprompt.Down:
		// These keys move the selection within the menu, so the menu itself stays.
		opensMenu := key == goprompt.Tab && len(c.drawnMenu.entries) == 0
		if m.beforeCursor == c.drawnMenu.beforeCursor && !opensMenu {
			return c.drawnMenu
		}
		search = c.drawnMenu.searching
	case goprompt.ControlR:
		search = true
	case goprompt.NotDefined, goprompt.Backspace, goprompt.ControlH, goprompt.ControlW, goprompt.ControlL:
		// A search continues while the user types or deletes text, or clears the window with Ctrl-L.
		search = c.drawnMenu.searching && !c.drawnMenu.selected
	}

	m.rows = c.freeRows(m)
	if m.rows == 0 {
		return m
	}
	next, _ := utf8.DecodeRuneInString(m.afterCursor)
	insideWord := m.afterCursor != "" && !unicode.IsSpace(next)
	switch {
	case search:
		c.search(&m)
	case insideWord: // no suggestions
	case m.beforeCursor != "" || key == goprompt.Tab:
		var all []Suggestion
		m.word, all = c.cfg.Complete(m.beforeCursor)
		for _, s := range all {
			if runewidth.StringWidth(s.Text) > 0 && isPrintable(s.Text) && isPrintable(s.Description) {
				m.entries = append(m.entries, goprompt.Suggest(s))
			}
		}
		if strings.Contains(m.word, m.separator()) {
			m.entries = nil // because go-prompt would replace only a part of the word
		}
	}
	return m
}

// freeRows returns how many rows a menu can have below the line. It returns 0 if the window is too narrow. It also
// returns 0 if the cursor is above the last row of the line, because the menu would cover the rest of the line.
func (c *completer) freeRows(m menu) int {
	cols, rows := WindowSize(c.tty.fd)
	cursor := cursorAt(c.prompt+m.beforeCursor, m.afterCursor, cols).row
	last := cursorAt(c.prompt+m.beforeCursor+m.afterCursor, "", cols).row
	if cursor != last || cols-runewidth.StringWidth(c.prompt) < minMenuWidth {
		return 0
	}
	return max(0, min(maxMenuRows, rows-last-1))
}

// search fills the menu with the lines of the history that contain m.beforeCursor, newest first. It ignores case.
func (c *completer) search(m *menu) {
	m.searching = true
	m.word = m.beforeCursor
	for _, line := range slices.Backward(c.cfg.History.lines) {
		m.entries = append(m.entries, goprompt.Suggest{Text: line, Description: "history"})
	}
	m.entries = goprompt.FilterContains(m.entries, m.beforeCursor, true)
	m.noMatch = len(m.entries) == 0
	switch {
	case !m.noMatch:
		m.entries[0].Description = "search: Enter runs this"
	case m.beforeCursor != "":
		m.entries = []goprompt.Suggest{{Text: m.beforeCursor, Description: "search: no match in the history"}}
	}
}

// separator returns the character before the word that an entry would replace.
func (m *menu) separator() string {
	before := strings.TrimSuffix(m.beforeCursor, m.word)
	if before == "" {
		return "\x00" // no line contains this character, so an entry replaces the whole text
	}
	last, _ := utf8.DecodeLastRuneInString(before)
	return string(last)
}

// replacement returns the text with which Tab replaces the word. As in a shell, this text is the only entry or
// the common beginning of all entries. ok is false if Tab should not replace the word.
func (m *menu) replacement() (text string, ok bool) {
	if m.searching || m.selected || len(m.entries) == 0 {
		return "", false
	}
	text = m.entries[0].Text
	if len(m.entries) == 1 {
		nothingToAdd := text == m.word && isUnfinished(text)
		return text, !nothingToAdd
	}
	for _, e := range m.entries[1:] {
		for !strings.HasPrefix(e.Text, text) {
			_, last := utf8.DecodeLastRuneInString(text)
			text = text[:len(text)-last]
		}
	}
	text = strings.TrimRight(text, `\`) // a backslash at the end may escape a character that was cut off
	// A shorter text would remove characters that the user has typed: the entries "Ab 1" and "AB 2" have
	// only the A in common, although both match the word ab.
	return text, utf8.RuneCountInString(text) > utf8.RuneCountInString(m.word)
}

// isUnfinished reports whether a suggestion is only the beginning of a word, such as a directory, or the first node of
// the link larry>gary.
func isUnfinished(text string) bool {
	return strings.HasSuffix(text, "/") || strings.HasSuffix(text, ">")
}

// replaceWord completes the word before the cursor. If there was only one entry, the cursor moves on to the next word.
func (c *completer) replaceWord(b *goprompt.Buffer) {
	m := c.drawnMenu
	text, _ := m.replacement()
	wordDone := len(m.entries) == 1 && !isUnfinished(text)
	if wordDone && m.afterCursor == "" {
		text += " "
	}
	b.DeleteBeforeCursor(utf8.RuneCountInString(m.word))
	b.InsertText(text, false, true)
	if wordDone && m.afterCursor != "" {
		b.CursorRight(1)
	}
}
