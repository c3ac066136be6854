package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"parking/node"
	"parking/repl"
)

const (
	// maxScriptSize is the maximum size of a script in bytes.
	maxScriptSize = 1 << 20
	// raftPrefix begins an expectation or a sentence that only counts for nodes with --ledger raft.
	raftPrefix = "raft:"
)

var errEmpty = errors.New(`the session has no steps; begin with "start larry", then add commands such as "larry> read"`)

// Parse reads a script, or a Markdown page with a script, from r. It also checks that each node runs where the script
// uses the node. Unless r fails, the error contains the file name. For a wrong line, the error is a *repl.LineError.
func Parse(file string, r io.Reader) (*Script, error) {
	text, err := readSource(r)
	if err != nil {
		return nil, err
	}
	if len(text) > maxScriptSize {
		return nil, fmt.Errorf("%s is larger than %d bytes; split it into several sessions", file, maxScriptSize)
	}
	p := newParser(file, string(text))
	script := p.script
	if ext := strings.ToLower(filepath.Ext(file)); ext == ".md" || ext == ".markdown" {
		err = p.parsePage(text)
	} else {
		err = p.parseLines(1, text)
	}
	if err == nil && script.Steps() == 0 {
		err = fmt.Errorf("%s: %w", file, errEmpty)
	}
	if err != nil {
		return nil, err
	}
	script.Title = cmp.Or(script.Title, script.Name)
	return script, nil
}

// A parser reads a script line by line.
type parser struct {
	script  *Script
	running map[string]bool     // nodes that run at this point of the script
	paused  map[string]bool     // nodes that a command has paused until another command resumes them
	flags   map[string][]string // flags of the last start of each node
	command *command            // the command to which indented lines belong; nil: none
}

func newParser(file, source string) *parser {
	name := strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
	return &parser{
		script:  &Script{Name: name, File: file, source: source},
		running: make(map[string]bool),
		paused:  make(map[string]bool),
		flags:   make(map[string][]string),
	}
}

// parseLines reads lines until one is wrong. The number of the first line is n. The error is a *repl.LineError.
func (p *parser) parseLines(n int, text []byte) error {
	for line := range bytes.Lines(text) {
		if err := p.parseLine(n, strings.TrimRightFunc(string(line), repl.IsBlank)); err != nil {
			return &repl.LineError{Source: p.script.File, Line: n, Err: err}
		}
		n++
	}
	return nil
}

func (p *parser) parseLine(n int, text string) error {
	if i := strings.IndexFunc(text, isControl); i >= 0 {
		r, size := utf8.DecodeRuneInString(text[i:])
		return cmp.Or(repl.CheckText([]byte(text[i:i+size])),
			fmt.Errorf("this line contains a control character (%U); a session must be plain text", r))
	}
	if err := repl.CheckText([]byte(strings.Join(splitWords(text), " "))); err != nil {
		return err
	}
	text = strings.TrimLeftFunc(text, isInvisible) // such as the byte-order mark of an appended file
	words := splitWords(repl.VisibleText(text))
	content := strings.TrimLeftFunc(text, repl.IsBlank)
	switch {
	case text == "":
		p.addLine(line{number: n})
	case text[0] == '#':
		p.addProse(n, strings.TrimSpace(strings.TrimLeft(text, "#")))
	case content == text:
		l, err := p.parseStep(text, words)
		if err != nil {
			return err
		}
		l.number = n
		l.step.Line = n
		p.command = l.command
		if p.command != nil {
			p.command.number = n
		}
		p.addLine(l)
	case len(words) > 0: // an indented line without words is a comment
		return p.parseExpected(n, content, words)
	}
	return nil
}

// isControl includes the line ends of word processors, because a comment would hide the line behind one.
func isControl(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) && r != '\t' }

func isInvisible(r rune) bool { return unicode.Is(unicode.Cf, r) }

func (p *parser) addLine(l line) { p.script.lines = append(p.script.lines, l) }

// addProse adds a line of prose. If the line begins with raftPrefix, it divides its paragraph: with --ledger raft, the
// player shows only this line and the lines after it, and otherwise only the lines before it.
func (p *parser) addProse(n int, text string) {
	paragraph := len(p.script.lines)
	for paragraph > 0 && p.script.lines[paragraph-1].Prose != "" {
		paragraph--
	}
	l := line{number: n, Scene: Scene{Prose: text}}
	above := p.script.lines[paragraph:]
	if rest, isForRaft := strings.CutPrefix(text, raftPrefix); isForRaft {
		l.Prose = strings.TrimSpace(rest)
		l.ledger = node.RaftLedger
		for i := range above {
			above[i].ledger = node.Ledger
		}
	} else if len(above) > 0 {
		l.ledger = above[len(above)-1].ledger
	}
	p.script.Title = cmp.Or(p.script.Title, l.Prose)
	p.command = nil
	p.addLine(l)
}

// parseExpected reads an indented line, which says what the answer to the command above it must have.
func (p *parser) parseExpected(n int, text string, words []string) (err error) {
	if p.command == nil {
		return errors.New(`an indented line is expected output, so it must follow "NAME> COMMAND"; move it or unindent it`)
	}
	expected := &p.command.expected
	isForRaft := strings.EqualFold(words[0], raftPrefix)
	if isForRaft {
		expected = &p.command.expectedOnRaft
		words = words[1:]
		text = strings.TrimLeftFunc(text[len(raftPrefix):], unicode.IsSpace)
	}
	switch {
	case len(words) == 0:
		return errors.New(raftPrefix + " must be followed by the expected output")
	case len(*expected) > 0 && isField((*expected)[0].text) != isField(text):
		return errors.New("can't check both text and JSON fields (.PATH = VALUE) in one answer; use one kind, or repeat the command")
	}
	e, err := newExpectation(n, text, words)
	e.isForRaft = isForRaft
	*expected = append(*expected, e)
	return err
}

// wordOrQuotation matches a word, or several words in quotes.
var wordOrQuotation = regexp.MustCompile(`["“„«][^"“”„«»]*["“”»][^\s\pZ]*|[^\s\pZ\v\x{85}]+`)

// cutComment separates a line from the comment at its end: a word that begins with #, unless it stands in quotes.
func cutComment(text string) (content, comment string) {
	for _, at := range wordOrQuotation.FindAllStringIndex(text, -1) {
		if text[at[0]] == '#' {
			content = strings.TrimRightFunc(text[:at[0]], unicode.IsSpace)
			return content, text[len(content):]
		}
	}
	return text, ""
}

// splitWords returns the words of a line, without the comment at its end.
func splitWords(text string) []string {
	content, _ := cutComment(text)
	return strings.Fields(content)
}
