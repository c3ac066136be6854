package session

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/yuin/goldmark/v2/ast"

	"parking/docs/course"
	"parking/repl"
)

// A Lesson is a page of the course: a session interleaved with explanations and questions, followed by an exercise.
// See docs/development/lessons.md for the format.
type Lesson struct {
	*Script
	Number  int    // 1-based
	Task    string // the exercise, in Markdown
	Answer  string // sample solution to the exercise
	Reading string // the "In production" and "Papers" sections, in Markdown
}

// Beginning returns the exercise's starter code: the solution up to its first blank line, or just its first line if
// there is no blank one.
func (l Lesson) Beginning() string {
	first, _, found := strings.Cut(l.Answer, "\n\n")
	if !found {
		first, _, _ = strings.Cut(l.Answer, "\n")
	}
	return first + "\n"
}

// Lessons returns the embedded lessons in course order, already split into slides.
func Lessons() (all []Lesson) {
	files, _ := fs.Glob(course.Pages, "*.md") // fails only if the pattern is malformed
	for _, file := range files {
		page, err := course.Pages.ReadFile(file)
		if err != nil {
			panic(err) // can't happen: the file is embedded
		}
		l, err := parseLesson(file, page)
		if err != nil {
			panic(err) // can't happen: a test parses every page
		}
		l.Script = l.InSlides(l.Ledger)
		all = append(all, l)
	}
	return all
}

// Blockquotes with these prefixes ask the reader to predict the next steps' outcome, and later reveal it.
const (
	predictionPrefix = "> **Predict.** "
	resultPrefix     = "> **Result.** "
)

// These patterns match Markdown links and capture the link text.
var (
	Link         = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
	ExternalLink = regexp.MustCompile(`\[([^\]]+)\]\((\w+://[^)]+)\)`) // absolute URLs only; also captures the URL
)

func parseLesson(file string, page []byte) (Lesson, error) {
	p := newParser(file, string(page))
	l := Lesson{Script: p.script}
	l.IsLesson = true
	question := new(Question) // the prediction that the next result belongs to
	_, exercise, _ := strings.Cut(string(page), "\n## Exercise\n")
	l.Task, _, _ = strings.Cut(exercise, "<details>")
	// Text inside a collapsed <details> element appears only on the written page.
	isFolded := false
	section := "" // current heading
	moment := ""  // for the next paragraph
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
		section = cmp.Or(Scene{Explanation: markdown}.Heading(), section)
		switch {
		case len(blocks) > 0 && blocks[0].node == n:
			if err := p.parseBlock(blocks[0]); err != nil {
				return l, err
			}
			p.addLine(line{number: number}) // blank line after the block's last answer
			blocks = blocks[1:]
		case len(blocks) > 0 && blocks[0].node.Pos() < end:
			number = blocks[0].first
			err = errors.New("a lesson can't play steps inside a list or quote; move them outside it")
		case languageOf(n, page) == "parking-answer":
			l.Answer = strings.Join(linesOf(n, page), "")
		case strings.HasPrefix(markdown, subjectPrefix):
			err = l.parseSubject(markdown)
		case strings.HasPrefix(markdown, hidePrefix):
			err = l.parseHidden(markdown)
		case strings.HasPrefix(markdown, momentPrefix):
			moment, err = parseMoment(markdown)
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
			p.addLine(line{number: number, Scene: Scene{Result: question, Moment: moment}})
			moment = ""
		default:
			p.addLine(line{number: number, Scene: Scene{Explanation: markdown, Moment: moment}})
			moment = ""
		}
		if err != nil {
			return l, &repl.LineError{Source: file, Line: number, Err: err}
		}
	}
	return l, nil
}

var blockquoteMarker = regexp.MustCompile(`(?m)^> ?`)

func stripBlockquote(markdown, mark string) string {
	return blockquoteMarker.ReplaceAllString(strings.TrimPrefix(markdown, mark), "")
}
