// Package slides shows a scripted session or a lesson on the live page, step by step.
package slides

import (
	"bytes"
	"context"
	"html"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"

	"parking/node/core/wait"
	"parking/node/lab/watch"
	"parking/repl"
	"parking/repl/lab/session"
)

// A Presentation shows a session on the live page: an explanation and the next step, before this step is played. A
// viewer of the page can play the step, and so can the user of the terminal.
type Presentation struct {
	Hub      *watch.Hub                                 // sends the slides to the viewers
	Terminal func(context.Context, session.Scene) error // shows each scene at the terminal, too

	PlaysItself bool // whether the session pauses before each command until the viewers have read the slide

	mu       sync.Mutex
	slide    watch.Slide
	letters  int               // the number of letters that the viewers have not had the time to read
	step     watch.PlayedStep  // the step that the slide shows, with its answer
	isTitled bool              // the slide has the whole title of the session
	isRead   bool              // the viewers have read the text, so the next text replaces it
	isBroken bool              // the step before has failed, and the viewers want to read why
	goOn     func(text string) // called when a viewer wants to go on; nil if the session does not wait
}

// MinPause is the shortest pause before a command that people watch on the page, if the session plays by itself.
const MinPause = 1500 * time.Millisecond

// New returns a presentation of a session. Unless the caller sets Terminal, only the viewers of the page play the steps.
func New(script *session.Script, hub *watch.Hub) *Presentation {
	p := &Presentation{Hub: hub, slide: watch.Slide{Steps: script.Steps()}}
	p.Terminal = p.awaitViewer
	return p
}

// Without a terminal, awaitViewer waits for a viewer of the page before each prediction, each command and each section.
func (p *Presentation) awaitViewer(ctx context.Context, c session.Scene) (err error) {
	noKey := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	switch {
	case c.Prediction != "":
		_, err = p.ReadPrediction(func(ctx context.Context) (string, error) { return "", noKey(ctx) })(ctx)
	case c.Command != "", strings.HasPrefix(c.Explanation, "## "):
		err = p.OrViewer(noKey)(ctx)
	}
	return err
}

// Introduce adds a text in HTML to the first slide. Call it before Show.
func (p *Presentation) Introduce(html string) { p.slide.Text += html }

// Show shows a scene on the page and at the terminal.
func (p *Presentation) Show(ctx context.Context, c session.Scene) error {
	title, isSection := strings.CutPrefix(c.Explanation, "## ")
	switch {
	case c.Event != "": // the page has events of its own
		return p.Terminal(ctx, c)
	case c.Title+c.Prose != "", c == session.Scene{}: // the viewers see the whole text together with the next command
		p.mu.Lock()
		p.add(&p.slide, c)
		p.mu.Unlock()
		return p.Terminal(ctx, c)
	case !isSection:
		p.Update(func(s *watch.Slide) { p.add(s, c) })
		if c.Command != "" && p.PlaysItself {
			wait.For(ctx, p.timeToRead())
		}
		return p.Terminal(ctx, c)
	}
	// Before a new section, the terminal waits until the reader has finished the old one.
	p.Update(func(s *watch.Slide) { s.Command, s.Section = "", strings.TrimSpace(title) })
	err := p.Terminal(ctx, c)
	p.Update(func(s *watch.Slide) {
		s.Section, s.Question, s.Prediction, s.Result, p.isRead = "", "", "", "", true
		p.add(s, c)
	})
	return err
}

// Update changes the slide.
func (p *Presentation) Update(change func(*watch.Slide)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.slide)
	p.slide.Number++
	p.Hub.ShowSlide(p.slide)
}

// add adds a scene to a slide.
func (p *Presentation) add(s *watch.Slide, c session.Scene) {
	addText := func(html string) {
		if p.isRead {
			s.Text, p.isRead = "", false
		}
		s.Text += html + "\n"
		p.letters += len(html)
	}
	isText := c.Title+c.Prose != ""
	switch {
	case isText && !p.isTitled: // the first paragraph is the title
		s.Session = strings.TrimSpace(s.Session + " " + c.Title + c.Prose)
	case c.Title != "":
		addText("<h2>" + html.EscapeString(c.Title) + "</h2>")
	case c.Prose != "":
		addText(html.EscapeString(c.Prose))
	case c.Explanation != "":
		addText(ToHTML(c.Explanation))
	case c.Prediction != "":
		p.finishStep(s)
		s.Question, s.Prediction, s.Result, p.isRead = ToHTML(c.Prediction), "", "", true
	case c.Result != "":
		p.finishStep(s)
		s.Result, s.Text = ToHTML(c.Result), ""
	case c.Command != "":
		p.finishStep(s)
		p.isBroken = p.step.Failure != ""
		p.step = watch.PlayedStep{Node: c.Node, Command: text.StripEscape(c.Command)}
		s.Node, s.Command, s.Step, p.isRead = p.step.Node, p.step.Command, s.Step+1, true
	case c.Answer != "":
		p.step.Answer = text.StripEscape(c.Answer)
		p.letters += min(maxAnswerLetters, len(strings.Join(strings.Fields(p.step.Answer), "")))
	case c.Failure != "":
		p.step.Failure = c.Failure
		s.Failures++
	case !p.isRead: // an empty line separates paragraphs
		s.Text += "<p>"
	}
	p.isTitled = p.isTitled || !isText
}

// timeToRead returns how long the viewers need for what is new on the slide.
func (p *Presentation) timeToRead() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	needed := time.Duration(p.letters) * session.ReadingTime
	p.letters = 0
	if !session.IsAwait(p.slide.Command) {
		needed = max(needed, MinPause)
	}
	return needed
}

// finishStep shows the last step with its answer above the next one. It leaves out steps that only wait.
func (p *Presentation) finishStep(s *watch.Slide) {
	if last := p.step; last.Command != "" && (last.Failure != "" || !session.IsAwait(last.Command)) {
		s.Last = &last
	}
	s.Node, s.Command = "", ""
}

// maxAnswerLetters is the number of letters that people read in a long answer, which is mostly a table.
const maxAnswerLetters = 100

// SessionOver is the last sentence of each session on the page.
const SessionOver = "The session is over. The nodes go on, so you can try other commands."

// Finish shows the end of the session, and whether nodes still run.
func (p *Presentation) Finish(r session.Report, hasNodes bool) {
	p.Update(func(s *watch.Slide) {
		p.finishStep(s)
		s.Outcome = SessionOver
		if !hasNodes {
			s.Outcome = "The session is over, and no node runs any more."
		}
		if r.Err != nil && s.Failures == 0 {
			s.Outcome = "The session has ended before its last step: " + repl.Plain(r.Err)
		}
	})
}

// OrViewer returns a function that waits until the user of the terminal or a viewer of the page wants the next step.
func (p *Presentation) OrViewer(terminal func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		p.mu.Lock()
		follows := session.IsAwait(p.slide.Command) && !p.isBroken
		p.mu.Unlock()
		if follows { // the viewers want to see the effect of the last command
			return ctx.Err()
		}
		_, err := p.ask(ctx, func(ctx context.Context) (string, error) { return "", terminal(ctx) })
		return err
	}
}

// ReadPrediction returns a function that reads a prediction from the terminal or from the page.
func (p *Presentation) ReadPrediction(terminal func(context.Context) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		typed, err := p.ask(ctx, terminal)
		p.Update(func(s *watch.Slide) { s.Prediction = strings.TrimSpace(typed) })
		return typed, err
	}
}

// ask waits for a text from the terminal or from a viewer of the page.
func (p *Presentation) ask(ctx context.Context, terminal func(context.Context) (string, error)) (typed string, err error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	var fromPage *string
	p.Update(func(s *watch.Slide) {
		s.Waits, p.goOn = true, func(text string) { fromPage = &text; cancel() }
	})
	typed, err = terminal(waiting)
	p.Update(func(s *watch.Slide) { s.Waits, p.goOn = false, nil })
	if fromPage != nil {
		return *fromPage, nil
	}
	return typed, err
}

// Next implements page.Presenter.
func (p *Presentation) Next(slide int, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.goOn != nil && slide == p.slide.Number {
		p.goOn(text)
		p.goOn, p.slide.Waits = nil, false
	}
}

// markdown converts the texts of lessons to HTML. It leaves out HTML inside the Markdown, and links with scripts.
var markdown = goldmark.New(goldmark.WithExtensions(extension.Table))

// ToHTML renders Markdown for the page. Links to other pages of the manual become plain text.
func ToHTML(source string) string {
	source = session.Link.ReplaceAllStringFunc(source, func(link string) string {
		if session.ExternalLink.MatchString(link) {
			return link
		}
		return session.Link.ReplaceAllString(link, "$1")
	})
	var out bytes.Buffer
	_ = markdown.Convert([]byte(source), &out) // writing to a buffer cannot fail
	return out.String()
}
