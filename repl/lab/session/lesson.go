package session

import (
	"bytes"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"

	"parking/docs/course"
)

// A Lesson is a page of the course: a session with explanations and questions between its steps, and an exercise.
type Lesson struct {
	*Script
	Number int    // position in the course; the first lesson is 1
	Task   string // the text of the exercise, in Markdown
	Answer string // one answer to the exercise
}

// Beginning returns the lines with which a reader begins the exercise: those of the answer up to its first empty line, or
// else its first line.
func (l Lesson) Beginning() string {
	first, _, found := strings.Cut(l.Answer, "\n\n")
	if !found {
		first, _, _ = strings.Cut(l.Answer, "\n")
	}
	return first + "\n"
}

// Lessons returns all lessons in their order.
func Lessons() (all []Lesson) {
	files, _ := fs.Glob(course.Pages, "*.md") // fails only if the pattern is malformed
	for _, file := range files {
		page, err := course.Pages.ReadFile(file)
		if err != nil {
			panic(err) // impossible, because the program contains the file
		}
		l, err := parseLesson(file, page)
		if err != nil {
			panic(err) // impossible, because a test parses all pages
		}
		all = append(all, l)
	}
	return all
}

// These marks begin quoted paragraphs. A prediction asks the reader what the next steps will do. A result stands behind
// these steps, and says which prediction was right, and why a common one is wrong.
const (
	predictionMark = "> **Predict.** "
	resultMark     = "> **Result.** "
)

// These patterns match links in the Markdown of a lesson. The first group is the text of the link.
var (
	Link         = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
	ExternalLink = regexp.MustCompile(`\[([^\]]+)\]\((\w+://[^)]+)\)`) // leads to another site; the second group is the address
)

func parseLesson(file string, page []byte) (Lesson, error) {
	p := newParser(file, string(page))
	l := Lesson{Script: p.script}
	_, exercise, _ := strings.Cut(string(page), "\n## Exercise\n")
	l.Task, _, _ = strings.Cut(exercise, "<details>")
	// isHidden is true in a part of the page that the reader must click to see. The lesson does not show the text of this
	// part.
	isHidden := false
	lineStart := func(n ast.Node) int { return bytes.LastIndexByte(page[:n.Pos()], '\n') + 1 }
	for n := goldmark.DefaultParser().Parse(text.NewReader(page)).FirstChild(); n != nil; n = n.NextSibling() {
		end := len(page)
		if next := n.NextSibling(); next != nil {
			end = lineStart(next)
		}
		markdown, number := string(page[lineStart(n):end]), 1+bytes.Count(page[:n.Pos()], []byte("\n"))
		var kind, steps string
		if block, ok := n.(*ast.FencedCodeBlock); ok {
			kind, steps = string(block.Language(page)), string(block.Lines().Value(page))
		}
		switch {
		case kind == sessionFence:
			if err := p.parseLines(number+1, []byte(steps)); err != nil {
				return l, err
			}
			p.addLine(line{number: number}) // an empty line below the last answer
		case kind == "parking-answer":
			l.Answer = steps
		case strings.HasPrefix(markdown, "<"):
			isHidden = strings.HasPrefix(markdown, "<details")
		case isHidden:
		case strings.HasPrefix(markdown, "# "):
			l.Title = strings.TrimSpace(markdown[2:])
			l.Number, _ = strconv.Atoi(strings.Split(l.Title, ".")[0]) // a test checks the number
			p.addLine(line{number: number, Scene: Scene{Title: l.Title}})
		case strings.HasPrefix(markdown, predictionMark):
			p.addLine(line{number: number, Scene: Scene{Prediction: unquote(markdown, predictionMark)}})
		case strings.HasPrefix(markdown, resultMark):
			p.addLine(line{number: number, Scene: Scene{Result: unquote(markdown, resultMark)}})
		default:
			p.addLine(line{number: number, Scene: Scene{Explanation: markdown}})
		}
	}
	return l, nil
}

// unquote returns the text of a quoted paragraph without the mark at its beginning.
func unquote(markdown, mark string) string {
	return strings.ReplaceAll(strings.TrimPrefix(markdown, mark), "\n> ", "\n")
}
