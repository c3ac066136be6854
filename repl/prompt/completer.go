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
	minMenuWidth = 12 // columns needed to the right of the prompt string
)

// A menu is a snapshot of the input line and the completions or history matches offered for it.
type menu struct {
	beforeCursor, afterCursor string
	word                      string // suffix of beforeCursor that an entry replaces
	entries                   []goprompt.Suggest
	rows                      int  // maximum number of visible entries
	selected                  bool // the user has highlighted an entry
	searching                 bool // this is a Ctrl-R history search
	noMatch                   bool // the search found nothing
}

// A completer builds menus for go-prompt. go-prompt doesn't draw every menu it asks for, so keys must be interpreted
// against drawnMenu rather than latestMenu.
type completer struct {
	cfg        Config
	tty        *terminal
	editor     *goprompt.Prompt
	prompt     string // current prompt string
	latestMenu menu   // most recently built
	drawnMenu  menu   // currently on screen
}

// complete is a [goprompt.Completer].
func (c *completer) complete(d goprompt.Document) []goprompt.Suggest {
	c.latestMenu = c.menuFor(d)
	// go-prompt replaces everything after the last separator, so choose one that makes it replace exactly our word.
	// These options can't fail and are safe to change mid-line.
	_ = goprompt.OptionMaxSuggestion(uint16(max(1, c.latestMenu.rows)))(c.editor)
	_ = goprompt.OptionCompletionWordSeparator(c.latestMenu.separator())(c.editor)
	return c.latestMenu.entries
}

// menuFor builds the menu to show after d's last keystroke.
func (c *completer) menuFor(d goprompt.Document) menu {
	m := menu{beforeCursor: d.TextBeforeCursor(), afterCursor: d.TextAfterCursor()}
	key := d.LastKeyStroke()
	search := false
	switch key {
	case goprompt.Escape, goprompt.ControlG: // close the menu; Escape is also the zero Key, seen before any input
		return m
	case goprompt.Tab, goprompt.BackTab, goprompt.Up, goprompt.Down:
		// Moving the selection must not rebuild the menu.
		opensMenu := key == goprompt.Tab && len(c.drawnMenu.entries) == 0
		if m.beforeCursor == c.drawnMenu.beforeCursor && !opensMenu {
			return c.drawnMenu
		}
		search = c.drawnMenu.searching
	case goprompt.ControlR:
		search = true
	case goprompt.NotDefined, goprompt.Backspace, goprompt.ControlH, goprompt.ControlW, goprompt.ControlL:
		// Typing (NotDefined), deleting and clearing the screen keep a search open, unless they accept a match.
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
			m.entries = nil // go-prompt would replace only part of the word
		}
	}
	return m
}

// freeRows returns the number of rows available for a menu. It is 0 if the window is too narrow, or if the cursor is
// above the last row of a wrapped line, where a menu would cover the text.
func (c *completer) freeRows(m menu) int {
	cols, rows := WindowSize(c.tty.fd)
	cursor := cursorAt(c.prompt+m.beforeCursor, m.afterCursor, cols).row
	last := cursorAt(c.prompt+m.beforeCursor+m.afterCursor, "", cols).row
	if cursor != last || cols-runewidth.StringWidth(c.prompt) < minMenuWidth {
		return 0
	}
	return max(0, min(maxMenuRows, rows-last-1))
}

// search fills m with the history lines that contain m.beforeCursor, ignoring case, newest first.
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

// separator returns the character that precedes m.word.
func (m *menu) separator() string {
	before := strings.TrimSuffix(m.beforeCursor, m.word)
	if before == "" {
		return "\x00" // never occurs in a line, so everything before the cursor is replaced
	}
	last, _ := utf8.DecodeLastRuneInString(before)
	return string(last)
}

// replacement returns what Tab should expand the word to: as in a shell, the only entry or the longest common prefix.
// If ok is false, Tab moves the selection instead.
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
	text = strings.TrimRight(text, `\`) // the prefix may end in the middle of an escape
	// The common prefix can be shorter than what was typed: "ab" matches both "Ab 1" and "AB 2", which share only "A".
	return text, utf8.RuneCountInString(text) > utf8.RuneCountInString(m.word)
}

// isUnfinished reports whether the user will want to keep typing after a suggestion, as with a directory or the "larry>"
// of the link "larry>gary".
func isUnfinished(text string) bool {
	return strings.HasSuffix(text, "/") || strings.HasSuffix(text, ">")
}

// replaceWord applies [menu.replacement] to the buffer. If that finishes the word, the cursor advances to the next one.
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
