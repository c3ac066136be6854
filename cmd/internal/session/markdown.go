package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
)

// ErrNoSession is wrapped by the error that [Parse] returns for a Markdown page with no session blocks.
var ErrNoSession = errors.New("no session found on this page; put the steps in code blocks that start with ```" + sessionFence)

// parsePage parses a Markdown page's blocks as one script. Of the surrounding text, it keeps only the page title and
// the nearest heading above each block.
func (p *parser) parsePage(source []byte) error {
	root, blocks, err := readPage(p.script.File, source)
	if err != nil {
		return err
	}
	if len(blocks) == 0 {
		return fmt.Errorf("%s: %w", p.script.File, ErrNoSession)
	}
	heading := ""
	return walk(root, func(n ast.Node) error {
		if _, ok := n.(*ast.Heading); ok {
			heading = headingText(n, source)
			p.script.Title = cmp.Or(p.script.Title, heading)
		}
		if html, ok := n.(*ast.HTMLBlock); ok && bytes.HasPrefix(source[n.Pos():], []byte(subjectPrefix)) {
			_ = p.script.parseSubject(strings.TrimSpace(html.Value.Str(source))) // outside a lesson, this may be an unrelated comment
		}
		if len(blocks) == 0 || blocks[0].node != n {
			return nil
		}
		b := blocks[0]
		if len(p.script.lines) == 0 && p.script.Title != "" {
			p.addLine(line{number: b.first, Scene: Scene{Title: p.script.Title}})
		}
		if len(p.script.lines) > 0 {
			p.addLine(line{number: b.first})
		}
		if heading != "" && heading != p.script.Title {
			p.addLine(line{number: b.first, Scene: Scene{Title: heading}})
		}
		heading = ""
		blocks = blocks[1:]
		return p.parseBlock(b)
	})
}

func (p *parser) parseBlock(b block) error {
	p.command = nil
	for i, text := range b.lines {
		if err := p.parseLines(b.first+i, []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

// headingText returns a heading as one line of plain text.
func headingText(heading ast.Node, source []byte) string {
	text := strings.NewReplacer("*", "", "`", "").Replace(strings.Join(linesOf(heading, source), ""))
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
}
