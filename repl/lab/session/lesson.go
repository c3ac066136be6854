package session

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/yuin/goldmark/ast"

	"parking/docs/course"
	"parking/repl"
)

// A Lesson is a page of the course: a session with explanations and questions between its steps, and an exercise.
type Lesson struct {
	*Script
	Number  int    // position in the course; the first lesson is 1
	Task    string // the text of the exercise, in Markdown
	Answer  string // one answer to the exercise
	Reading string // the sections "In production" and "Papers", in Markdown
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

// Lessons returns all lessons in their order, cut into slides.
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
		l.Script = l.InSlides(l.Ledger)
		all = append(all, l)
	}
	return all
}

// These marks begin quotations. A prediction asks the reader what the next steps will do, and its result stands behind these
// steps.
const (
	predictionPrefix = "> **Predict.** "
	resultPrefix     = "> **Result.** "
)

// These patterns match links in the Markdown of a lesson. The first group is the text of the link.
var (
	Link         = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
	ExternalLink = regexp.MustCompile(`\[([^\]]+)\]\((\w+://[^)]+)\)`) // leads to another site; the second group is the address
)

func parseLesson(file string, page []byte) (Lesson, error) {
	p := newParser(file, string(page))
	l := Lesson{Script: p.script}
	l.IsLesson = true
	question := new(Question) // the latest one
	_, exercise, _ := strings.Cut(string(page), "\n## Exercise\n")
	l.Task, _, _ = strings.Cut(exercise, "<details>")
	// isFolded is true in a part of the page that the reader must click to see. The lesson does not show the text of this
	// part.
	isFolded := false
	section := "" // the latest heading
	lineStart := func(n ast.Node) int { return bytes.LastIndexByte(page[:n.Pos()], '\n') + 1 }
	root, blocks, err := readPage(file, page)
	if err != nil {
		return l, err
	}
	for n := root.FirstChild(); n != nil; n = n.NextSibling() {
		end := len(page)
		if next := n.NextSibling(); next != nil {
			end = lineStart(next)
		}
		markdown := string(page[lineStart(n):end])
		number := lineAt(page, n.Pos())
		code, isCode := n.(*ast.FencedCodeBlock)
		section = cmp.Or(Scene{Explanation: markdown}.Heading(), section)
		switch {
		case len(blocks) > 0 && blocks[0].node == n:
			if err := p.parseBlock(blocks[0]); err != nil {
				return l, err
			}
			p.addLine(line{number: number}) // an empty line below the last answer
			blocks = blocks[1:]
		case len(blocks) > 0 && blocks[0].node.Pos() < end:
			number = blocks[0].first
			err = errors.New("a lesson can't play steps inside a list or quote; move them outside it")
		case isCode && string(code.Language(page)) == "parking-answer":
			l.Answer = string(code.Lines().Value(page))
		case strings.HasPrefix(markdown, subjectPrefix):
			err = l.parseSubject(markdown)
		case strings.HasPrefix(markdown, hidePrefix):
			err = l.parseHidden(markdown)
		case strings.HasPrefix(markdown, "<"):
			isFolded = strings.HasPrefix(markdown, "<details")
		case section == "In production", section == "Papers":
			l.Reading += markdown
		case isFolded, section == "Exercise":
		case strings.HasPrefix(markdown, "# "):
			l.Title = strings.TrimSpace(markdown[2:])
			l.Number, _ = strconv.Atoi(strings.Split(l.Title, ".")[0]) // a test checks the number
			p.addLine(line{number: number, Scene: Scene{Title: l.Title}})
		case strings.HasPrefix(markdown, predictionPrefix):
			question, err = parseQuestion(stripBlockquote(markdown, predictionPrefix))
			p.addLine(line{number: number, Scene: Scene{Prediction: question}})
		case strings.HasPrefix(markdown, resultPrefix):
			err = question.parseResult(stripBlockquote(markdown, resultPrefix))
			p.addLine(line{number: number, Scene: Scene{Result: question}})
		default:
			p.addLine(line{number: number, Scene: Scene{Explanation: markdown}})
		}
		if err != nil {
			return l, &repl.LineError{Source: file, Line: number, Err: err}
		}
	}
	return l, nil
}

var blockquoteMarker = regexp.MustCompile(`(?m)^> ?`)

// stripBlockquote returns the text of a quotation without the mark at its beginning.
func stripBlockquote(markdown, mark string) string {
	return blockquoteMarker.ReplaceAllString(strings.TrimPrefix(markdown, mark), "")
}
