package session

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	markdown "github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"

	"parking/repl"
	"parking/repl/spelling"
)

const (
	// sessionFence tags a code block or HTML comment as part of the session.
	sessionFence = "parking"

	commentBegin, commentEnd = "<!--", "-->"
)

// A block is a piece of a session embedded in Markdown: a fenced code block tagged parking, or a <!--parking comment
// for steps hidden from readers.
type block struct {
	node  ast.Node
	first int // line number of lines[0]
	lines []string
}

// readPage parses Markdown and returns its AST and its session blocks, in order.
//
// To catch steps that would be silently skipped, it first finds everything that looks like the start of a block, then
// discards the openers that the AST accounts for. A leftover opener or a malformed block yields a [*repl.LineError].
func readPage(file string, source []byte) (root ast.Node, blocks []block, err error) {
	root = markdown.New().Parse(source)
	openers := findOpeners(source)
	// discard marks the matching openers in source[from:to] as known, and reports whether there were any.
	discard := func(from, to int, is func(opener) bool) (found bool) {
		first := sort.Search(len(openers), func(i int) bool { return openers[i].offset >= from })
		for i := first; i < len(openers) && openers[i].offset < to; i++ {
			if is(openers[i]) {
				openers[i].isKnown = true
				found = true
			}
		}
		return found
	}
	always := func(opener) bool { return true }
	err = walk(root, func(n ast.Node) (err error) {
		var b block
		switch n := n.(type) {
		case *ast.CodeSpan: // inline code is only an example
			for _, line := range n.Value.Indices() {
				discard(line.Start, line.Stop, always)
			}
		case *ast.CodeBlock:
			if n.CodeBlockKind != ast.CodeBlockKindFenced {
				break
			}
			begin, end := extent(n, source)
			fence := string(fencePattern.Find(source[begin:end]))
			next, _, _ := bytes.Cut(source[end:], []byte("\n"))
			isClosed := strings.HasPrefix(strings.TrimLeft(string(next), "> \t"), fence)
			if strings.EqualFold(languageOf(n, source), sessionFence) {
				discard(begin, end, always)
				b, err = readFenced(n, source, isClosed || len(bytes.TrimSpace(source[end:])) == 0) // or open until the end
			} else if isClosed { // an example, unless it was left open and swallowed a session block with the same fence
				discard(begin, end, func(o opener) bool { return !strings.HasPrefix(o.delim, fence) })
			}
		case *ast.HTMLBlock:
			begin, end := extent(n, source)
			begin += bytes.IndexByte(source[begin:], '<')
			isSession := discard(begin, begin+1, func(o opener) bool { return o.isExact })
			if isSession {
				b, err = readComment(n, source, end)
			} else if isClosedComment(n, source) { // blocks inside an ordinary comment are commented out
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
	openers = slices.DeleteFunc(openers, func(o opener) bool { return o.isKnown })
	if err == nil && len(openers) > 0 {
		err = &repl.LineError{Source: file, Line: lineAt(source, openers[0].offset), Err: openers[0].explain()}
	}
	return root, blocks, err
}

// languageOf returns the language of a fenced code block, or "" for any other node.
func languageOf(n ast.Node, source []byte) (language string) {
	if code, ok := n.(*ast.CodeBlock); ok {
		language, _ = code.Language(source)
	}
	return language
}

func isClosedComment(n *ast.HTMLBlock, source []byte) bool {
	return n.HTMLBlockKind == ast.HTMLBlockKind2 && strings.Contains(n.Value.Str(source), commentEnd)
}

// readFenced extracts a fenced block. On error, b.first is the offending line.
func readFenced(n *ast.CodeBlock, source []byte, isClosed bool) (b block, err error) {
	b = block{n, lineAt(source, n.Info.Index().Start), linesOf(n, source)}
	afterLanguage := n.Info.Value(source)[len(sessionFence):]
	switch {
	case stepLine.MatchString(afterLanguage):
		return b, errors.New("a step on the same line as the opening fence would be skipped; move it to the next line")
	case !isClosed:
		b.first += len(b.lines) + 1
		return b, errors.New("this line ends the list or quote while a code block is still open; indent it, or close the block first")
	}
	b.first++
	return b, nil
}

var strayEnd = regexp.MustCompile(`(?m)-->[ \t\r]*$`)

// readComment extracts the block from an HTML comment whose last line ends at offset end. On error, b.first is the
// offending line.
func readComment(n *ast.HTMLBlock, source []byte, end int) (b block, err error) {
	b = block{n, lineAt(source, segments(n)[0].Start), linesOf(n, source)}
	last := len(b.lines) - 1
	content, after, isClosed := strings.Cut(b.lines[last], commentEnd)
	following, _, _ := bytes.Cut(source[end:], []byte(commentBegin))
	stray := strayEnd.FindIndex(following)
	switch {
	case !isClosed:
		return b, errors.New("unclosed comment; add --> after its last line")
	case strings.TrimFunc(after, spelling.IsBlank) != "":
		b.first += last
		return b, errors.New("the text after the closing --> would be skipped; move it to its own line")
	case stray != nil:
		b.first += last
		return b, fmt.Errorf("this --> closes the comment, so everything up to the --> on line %d would be skipped; remove one of them",
			lineAt(source, end+stray[0]))
	}
	b.lines[last] = strings.TrimRightFunc(content, spelling.IsBlank)
	head := openerPattern.FindStringIndex(b.lines[0])
	afterOpener := strings.TrimPrefix(b.lines[0][head[1]:], ":")
	b.lines[0] = strings.TrimLeftFunc(afterOpener, spelling.IsBlank)
	if b.lines[last] == "" {
		b.lines = b.lines[:last]
	}
	if len(b.lines) > 0 && b.lines[0] == "" {
		b.first++
		b.lines = b.lines[1:]
	}
	return b, nil
}

// walk visits the tree in document order and stops at the first error.
func walk(root ast.Node, visit func(ast.Node) error) error {
	return ast.Walk(root, func(n ast.Node, entering bool) (_ ast.WalkStatus, err error) {
		if entering {
			err = visit(n)
		}
		return ast.WalkContinue, err
	})
}

// segments returns a block's lines, excluding its fences and the markers of enclosing lists and blockquotes.
func segments(n ast.Node) []text.Segment {
	switch n := n.(type) {
	case *ast.CodeBlock:
		return n.Value.Segments()
	case *ast.HTMLBlock:
		return n.Value.Segments()
	}
	return n.(ast.BlockNode).Source()
}

func linesOf(n ast.Node, source []byte) (lines []string) {
	for _, s := range segments(n) {
		lines = append(lines, s.Str(source))
	}
	return lines
}

// extent returns the byte range of a block's whole lines, including the opening fence but not the closing one.
func extent(n ast.Node, source []byte) (begin, end int) {
	begin = n.Pos()
	if n.Kind() == ast.KindHTMLBlock {
		begin = segments(n)[0].Start // with tab indentation, Pos can overshoot a short line
	}
	begin = bytes.LastIndexByte(source[:begin], '\n') + 1
	if all := segments(n); len(all) > 0 {
		return begin, all[len(all)-1].Stop
	}
	first, _, _ := bytes.Cut(source[begin:], []byte("\n"))
	return begin, min(begin+len(first)+1, len(source))
}

// lineAt converts a byte offset to a 1-based line number.
func lineAt(source []byte, at int) int { return 1 + bytes.Count(source[:at], []byte("\n")) }
