package session

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"

	"parking/repl"
)

const (
	// sessionFence is the word after the ``` or <!-- of a block that contains a session.
	sessionFence = "parking"

	commentBegin, commentEnd = "<!--", "-->"
)

// A block is a part of a session on a Markdown page: a fenced block with the language parking, or a comment that begins
// with <!--parking, which readers do not see.
type block struct {
	node  ast.Node
	first int // the number of the first of the lines
	lines []string
}

// readPage returns the tree of a Markdown page, and the blocks of its session in their order. If the author has meant
// something as a block, and Markdown takes it for something else, the error is a *repl.LineError.
func readPage(file string, source []byte) (root ast.Node, blocks []block, err error) {
	root = goldmark.DefaultParser().Parse(text.NewReader(source))
	openers := findOpeners(source)
	// discard removes the openers from..to that fulfil a condition, and reports whether there were any.
	discard := func(from, to int, is func(opener) bool) bool {
		count := len(openers)
		openers = slices.DeleteFunc(openers, func(o opener) bool { return from <= o.offset && o.offset < to && is(o) })
		return len(openers) < count
	}
	always := func(opener) bool { return true }
	err = walk(root, func(n ast.Node) (err error) {
		var b block
		switch n := n.(type) {
		case *ast.CodeSpan: // an example
			if first, ok := n.FirstChild().(*ast.Text); ok {
				discard(first.Segment.Start, n.LastChild().(*ast.Text).Segment.Stop, always)
			}
		case *ast.FencedCodeBlock:
			begin, end := extent(n, source)
			fence := string(fencePattern.Find(source[begin:end]))
			next, _, _ := bytes.Cut(source[end:], []byte("\n"))
			isClosed := strings.HasPrefix(strings.TrimLeft(string(next), "> \t"), fence)
			if strings.EqualFold(string(n.Language(source)), sessionFence) {
				discard(begin, end, always)
				atEOF := len(bytes.TrimSpace(source[end:])) == 0
				b, err = readFenced(n, source, isClosed || atEOF)
			} else if isClosed { // an example, unless its author has forgotten to close it above a block with the same fence
				discard(begin, end, func(o opener) bool { return !strings.HasPrefix(o.delim, fence) })
			}
		case *ast.HTMLBlock:
			begin, end := extent(n, source)
			begin += bytes.IndexByte(source[begin:], '<')
			isSession := discard(begin, begin+1, func(o opener) bool { return o.isExact })
			if isSession {
				b, err = readComment(n, source, end)
			} else if n.HTMLBlockType == ast.HTMLBlockType2 && n.HasClosure() { // the author has commented a block out
				discard(begin, end, func(o opener) bool { return !strings.HasPrefix(o.delim, commentBegin) })
			}
		}
		if err != nil {
			return &repl.LineError{Source: file, Line: b.first, Err: err}
		}
		if len(b.lines) > 0 {
			blocks = append(blocks, b)
		}
		return nil
	})
	if err == nil && len(openers) > 0 {
		err = &repl.LineError{Source: file, Line: lineAt(source, openers[0].offset), Err: openers[0].explain()}
	}
	return root, blocks, err
}

// readFenced returns the block between two fences. With an error, the block has the number of the wrong line.
func readFenced(n *ast.FencedCodeBlock, source []byte, isClosed bool) (b block, err error) {
	b = block{n, lineAt(source, n.Info.Segment.Start), linesOf(n, source)}
	afterLanguage := n.Info.Value(source)[len(n.Language(source)):]
	switch {
	case stepLine.Match(afterLanguage):
		return b, errors.New("a step on the same line as the opening fence would be skipped; move it to the next line")
	case !isClosed:
		b.first += len(b.lines) + 1
		return b, errors.New("this line ends the list or quote while a code block is still open; indent it, or close the block first")
	}
	b.first++
	return b, nil
}

// strayEnd matches a --> at the end of a line.
var strayEnd = regexp.MustCompile(`(?m)-->[ \t\r]*$`)

// readComment returns the block in a comment, whose last line ends before source[end]. With an error, the block has the
// number of the wrong line.
func readComment(n *ast.HTMLBlock, source []byte, end int) (b block, err error) {
	b = block{n, lineAt(source, n.Lines().At(0).Start), linesOf(n, source)}
	last := len(b.lines) - 1
	content, after, isClosed := strings.Cut(b.lines[last], commentEnd)
	following, _, _ := bytes.Cut(source[end:], []byte(commentBegin))
	stray := strayEnd.FindIndex(following)
	switch {
	case !isClosed:
		return b, errors.New("unclosed comment; add --> after its last line")
	case strings.TrimFunc(after, repl.IsBlank) != "":
		b.first += last
		return b, errors.New("the text after the closing --> would be skipped; move it to its own line")
	case stray != nil:
		b.first += last
		return b, fmt.Errorf("this --> closes the comment, so everything up to the --> on line %d would be skipped; remove one of them",
			lineAt(source, end+stray[0]))
	}
	b.lines[last] = strings.TrimRightFunc(content, repl.IsBlank)
	head := openerPattern.FindStringIndex(b.lines[0])
	afterOpener := strings.TrimPrefix(b.lines[0][head[1]:], ":")
	b.lines[0] = strings.TrimLeftFunc(afterOpener, repl.IsBlank)
	if b.lines[last] == "" {
		b.lines = b.lines[:last]
	}
	if len(b.lines) > 0 && b.lines[0] == "" {
		b.first++
		b.lines = b.lines[1:]
	}
	return b, nil
}

// walk calls visit for each node of a tree, in the order of the page, until visit fails.
func walk(root ast.Node, visit func(ast.Node) error) error {
	return ast.Walk(root, func(n ast.Node, entering bool) (_ ast.WalkStatus, err error) {
		if entering {
			err = visit(n)
		}
		return ast.WalkContinue, err
	})
}

// segments returns the lines of a block, without the marks of the lists and quotations around it, and without fences.
func segments(n ast.Node) []text.Segment {
	all := slices.Clone(n.Lines().Sliced(0, n.Lines().Len()))
	if html, ok := n.(*ast.HTMLBlock); ok && html.HasClosure() {
		all = append(all, html.ClosureLine)
	}
	return all
}

func linesOf(n ast.Node, source []byte) (lines []string) {
	for _, s := range segments(n) {
		lines = append(lines, string(s.Value(source)))
	}
	return lines
}

// extent returns where the first line of a block begins, and where its last line ends. A closing fence lies behind that.
func extent(n ast.Node, source []byte) (begin, end int) {
	begin = n.Pos()
	if n.Kind() == ast.KindHTMLBlock {
		begin = n.Lines().At(0).Start // after a tab, Pos can lie behind a short line
	}
	begin = bytes.LastIndexByte(source[:begin], '\n') + 1
	if all := segments(n); len(all) > 0 {
		return begin, all[len(all)-1].Stop
	}
	first, _, _ := bytes.Cut(source[begin:], []byte("\n"))
	return begin, min(begin+len(first)+1, len(source))
}

// lineAt returns the number of the line that contains source[at].
func lineAt(source []byte, at int) int { return 1 + bytes.Count(source[:at], []byte("\n")) }
