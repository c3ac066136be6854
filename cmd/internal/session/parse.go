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
	"parking/repl/spelling"
)

const (
	// maxScriptSize is in bytes.
	maxScriptSize = 1 << 20
	// maxLines bounds memory, since even a blank line takes hundreds of bytes once parsed.
	maxLines = 100_000
	// raftPrefix marks an expectation or prose that applies only under Raft.
	raftPrefix = "raft:"
)

var errEmpty = errors.New(`the session has no steps; begin with "start larry", then add commands such as "larry> read"`)

// Parse parses a script, or a Markdown page containing one if file has a Markdown extension. It checks statically that
// each step's node will be running. Except for read errors, errors include the file name, and those about a specific
// line are of type [*repl.LineError].
func Parse(file string, r io.Reader) (*Script, error) {
	text, err := readSource(r)
	if err != nil {
		return nil, err
	}
	if len(text) > maxScriptSize || bytes.Count(text, []byte("\n")) > maxLines {
		return nil, fmt.Errorf("%s is larger than %d bytes or %d lines; split it into several sessions", file, maxScriptSize, maxLines)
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

// A parser builds a Script line by line, tracking the state that each node will be in when the current line plays.
type parser struct {
	script  *Script
	running map[string]bool
	paused  map[string]bool     // paused indefinitely; timed pauses aren't tracked
	flags   map[string][]string // from each node's latest start
	command *command            // owner of any expectations that follow; may be nil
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

// parseLines parses text, numbering its lines from n. It stops at the first bad line with a [*repl.LineError].
func (p *parser) parseLines(n int, text []byte) error {
	for line := range bytes.Lines(text) {
		if err := p.parseLine(n, strings.TrimRightFunc(string(line), spelling.IsBlank)); err != nil {
			return &repl.LineError{Source: p.script.File, Line: n, Err: err}
		}
		n++
	}
	return nil
}

func (p *parser) parseLine(n int, text string) error {
	if i := strings.IndexFunc(text, isControl); i >= 0 {
		r, size := utf8.DecodeRuneInString(text[i:])
		return cmp.Or(spelling.CheckText([]byte(text[i:i+size])),
			fmt.Errorf("this line contains a control character (%U); a session must be plain text", r))
	}
	if err := spelling.CheckText([]byte(strings.Join(splitWords(text), " "))); err != nil {
		return err
	}
	text = strings.TrimLeftFunc(text, isInvisible) // such as a BOM left by concatenating files
	words := splitWords(spelling.VisibleText(text))
	content := strings.TrimLeftFunc(text, spelling.IsBlank)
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
	case len(words) > 0: // skip indented lines that hold only a comment
		return p.parseExpected(n, content, words)
	}
	return nil
}

// isControl also counts Unicode line and paragraph separators, since a comment would swallow the "line" after one.
func isControl(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) && r != '\t' }

func isInvisible(r rune) bool { return unicode.Is(unicode.Cf, r) }

func (p *parser) addLine(l line) { p.script.lines = append(p.script.lines, l) }

// addProse adds a line of commentary. A line with raftPrefix splits its paragraph into two alternatives: the lines
// above it are for the CRDT ledger, and the rest for Raft.
func (p *parser) addProse(n int, text string) {
	l := line{number: n, Scene: Scene{Prose: text}}
	lines := p.script.lines
	if rest, isForRaft := strings.CutPrefix(text, raftPrefix); isForRaft {
		l.Prose = strings.TrimSpace(rest)
		l.ledger = node.RaftLedger
		// Stop at lines that an earlier raftPrefix has marked.
		for i := len(lines) - 1; i >= 0 && lines[i].Prose != "" && lines[i].ledger != node.Ledger; i-- {
			lines[i].ledger = node.Ledger
		}
	} else if last := len(lines) - 1; last >= 0 && lines[last].Prose != "" {
		l.ledger = lines[last].ledger
	}
	p.script.Title = cmp.Or(p.script.Title, l.Prose)
	p.command = nil
	p.addLine(l)
}

// parseExpected adds an indented line to the preceding command's expectations.
func (p *parser) parseExpected(n int, text string, words []string) (err error) {
	if p.command == nil {
		return errors.New(`an indented line is expected output, so it must follow "NAME> COMMAND"; move it or unindent it`)
	}
	expected := &p.command.expected
	if strings.EqualFold(words[0], raftPrefix) {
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
	*expected = append(*expected, e)
	return err
}

var wordOrQuotation = regexp.MustCompile(`["“„«][^"“”„«»]*["“”»][^\s\pZ]*|[^\s\pZ\v\x{85}]+`)

// cutComment splits off a trailing comment, which starts at an unquoted word beginning with #. The whitespace before
// the # goes with the comment.
func cutComment(text string) (content, comment string) {
	for _, at := range wordOrQuotation.FindAllStringIndex(text, -1) {
		if text[at[0]] == '#' {
			content = strings.TrimRightFunc(text[:at[0]], unicode.IsSpace)
			return content, text[len(content):]
		}
	}
	return text, ""
}

// splitWords is like strings.Fields but drops a trailing comment.
func splitWords(text string) []string {
	content, _ := cutComment(text)
	return strings.Fields(content)
}
