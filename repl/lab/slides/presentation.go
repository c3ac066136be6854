// Package slides shows a scripted session or a lesson on the live page, step by step.
package slides

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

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

	PlaysItself bool   // whether the session pauses before each command until the viewers have read the slide
	Task        string // the exercise that the end of a lesson shows, in Markdown; empty if the page has an editor for it

	script *session.Script

	mu         sync.Mutex
	slide      watch.Slide
	unread     int               // the number of letters that the viewers have not had the time to read
	step       watch.PlayedStep  // the step that the slide shows, with its answer
	showAnswer bool              // the viewers play this step, so they want to see its answer
	question   *session.Question // the latest one
	choice     session.Choice    // the viewers' answer to it
	hasTitle   bool              // the slide has the whole title of the session
	isRead     bool              // the viewers have read the text, so the next text replaces it
	isInPart   bool              // a step has been played since the last heading or question
	skipTarget int               // nobody has to go on from a slide whose Shown is lower
	advance    func(text string) // called when a viewer wants to go on; nil if the session does not wait
}

// MinPause is the shortest pause before a command that people watch on the page, if the session plays by itself.
const MinPause = 1500 * time.Millisecond

// stepGap separates steps that play without a viewer's press. Otherwise a step would overtake the messages of the one before
// it, and the picture would draw both at the same place.
const stepGap = 20 * time.Millisecond

// New returns a presentation of a script that InSlides has returned. Unless the caller sets Terminal, only the viewers of
// the page play the steps.
func New(script *session.Script, hub *watch.Hub) *Presentation {
	p := &Presentation{Hub: hub, script: script}
	p.slide = watch.Slide{Steps: script.Steps(), Subject: script.Subject, Hidden: script.Hidden}
	for _, c := range script.Scenes() {
		if c.Waits() {
			p.slide.Slides++
		}
	}
	if script.IsLesson {
		p.slide.Headings = renderHeadings(script.Scenes())
	}
	p.Terminal = p.awaitViewer
	return p
}

// Label adds a heading to the slides, until the session has one of its own. Call it before Show.
func (p *Presentation) Label(heading string) { p.slide.Heading = heading }

// Show shows a scene on the page and at the terminal.
func (p *Presentation) Show(ctx context.Context, c session.Scene) error {
	if c.Event != "" { // the page has events of its own
		return p.Terminal(ctx, c)
	}
	p.mu.Lock()
	p.add(&p.slide, c)
	p.mu.Unlock()
	if c.Command != "" || c.Waits() { // the viewers see a text when it is complete
		p.Update(func(*watch.Slide) {})
		if p.PlaysItself && !c.IsOpening {
			wait.For(ctx, p.timeToRead(c))
		}
	}
	if c.Follows {
		wait.For(ctx, stepGap)
	}
	err := p.Terminal(ctx, c)
	if c.Command != "" && !c.IsOpening && !p.isInPart && err == nil {
		p.Update(func(s *watch.Slide) {
			s.Part++
			s.Last = nil
			p.isInPart = true
		})
	}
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
	if c.Title+c.Prose != "" && !p.hasTitle { // the first paragraph is the title
		s.Session = strings.TrimSpace(s.Session + " " + c.Title + c.Prose)
		return
	}
	p.hasTitle = true
	if c.IsText() {
		p.finishStep(s)
		p.addText(s, c)
	}
	if c.Waits() {
		s.Shown++
		p.isRead = true
	}
	switch {
	case c.EndsSlide:
		p.finishStep(s)
		s.Section = c.NextHeading
	case c.Command != "":
		p.finishStep(s)
		s.Node = c.Node
		s.Command = text.StripEscape(c.Command)
		s.Then = c.Then
		s.Step++
		p.step = watch.PlayedStep{Step: s.Step, Node: s.Node, Command: s.Command}
		p.showAnswer = c.Waits() || c.Follows
	case c.Answer != "":
		p.step.Answer = text.StripEscape(c.Answer)
		withoutSpaces := strings.Join(strings.Fields(p.step.Answer), "")
		p.unread += min(maxAnswerChars, len(withoutSpaces))
	case c.Failure != "":
		p.step.Failure = c.Failure
		s.Failures++
	}
}

// addText adds a text to a slide, in place of the one that the viewers have read. A question stays until its result.
func (p *Presentation) addText(s *watch.Slide, c session.Scene) {
	if p.isRead {
		p.clearText(s)
	}
	p.unread += len(c.Title + c.Prose + c.Explanation)
	switch {
	case c.Heading() != "":
		s.Heading = toPlainText(c.Heading())
		p.isInPart = false
	case c.Prediction != nil:
		s.Question = ToHTML(c.Prediction.Text)
		s.Choices = renderChoices(c.Prediction)
		s.Prediction = ""
		s.Command, s.Then, _ = strings.Cut(c.Then, "\n")
		if node, command, isTyped := strings.Cut(s.Command, "> "); isTyped {
			s.Node, s.Command = node, command
		}
		p.question = c.Prediction
		p.choice = session.Choice{}
		p.isInPart = false
	case c.Result != nil:
		s.Question = ""
		s.Choices = ""
		s.Result = ToHTML(c.Result.Result)
		s.Judgement = toInlineHTML(p.choice.Judgement())
		s.IsRight = p.choice.IsRight()
	case c.Prose != "":
		s.Text += commentToHTML(c.Prose) + "\n"
	default:
		s.Text += ToHTML(c.Explanation)
	}
}

func (p *Presentation) clearText(s *watch.Slide) {
	if s.Result != "" {
		s.Prediction = ""
		s.Judgement = ""
		s.IsRight = false
		s.Result = ""
	}
	s.Text = ""
	p.isRead = false
}

// timeToRead returns how long the viewers need for what is new on the slide.
func (p *Presentation) timeToRead(c session.Scene) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	needed := time.Duration(p.unread) * session.ReadingTime
	p.unread = 0
	if c.Waits() {
		needed = max(needed, MinPause)
	}
	return needed
}

// finishStep shows the last step with its answer above the next one.
func (p *Presentation) finishStep(s *watch.Slide) {
	if last := p.step; p.showAnswer || last.Failure != "" {
		s.Last = &last
	}
	p.step = watch.PlayedStep{}
	p.showAnswer = false
	s.Node = ""
	s.Command = ""
	s.Then = ""
	s.Section = ""
}

// maxAnswerChars is the number of letters that people read in a long answer, which is mostly a table.
const maxAnswerChars = 100

// SessionOver is the last sentence of each session on the page.
const SessionOver = "The session is over. The nodes are still running, so you can try other commands."

// Finish shows the end of the session, whether nodes still run, and an advice what to do next, which may be empty.
func (p *Presentation) Finish(r session.Report, hasNodes bool, advice string) {
	p.Update(func(s *watch.Slide) {
		s.IsAborted = r.Err != nil && s.Failures == 0
		wantsAnswer := p.showAnswer || s.IsAborted
		p.showAnswer = wantsAnswer && p.step.Answer != ""
		p.finishStep(s)
		if p.script.IsLesson { // its last text is read, or is about answers that have not come
			s.Heading = ""
			s.Question = ""
			s.Choices = ""
			s.Prediction = ""
			p.clearText(s)
		}
		if p.script.IsLesson && !s.IsAborted {
			s.Shown = s.Slides + 1
			s.Last = nil
			s.Heading = "Exercise"
			s.Text = ToHTML(p.Task)
		}
		s.Outcome = strings.TrimSpace(p.describeEnd(r.Err, s.IsAborted, hasNodes) + " " + advice)
	})
}

func (p *Presentation) describeEnd(err error, isAborted, hasNodes bool) string {
	switch {
	case errors.Is(err, session.ErrCastChanged):
		return repl.Plain(err) + ". The lesson can't continue."
	case isAborted && p.script.IsLesson && !errors.Is(err, context.Canceled):
		return "The last step didn't go as expected, perhaps because of a command you typed. The lesson can't continue."
	case isAborted:
		return "The session stopped early: " + repl.Plain(err)
	case !hasNodes:
		return "The session is over and all nodes have stopped."
	case p.script.IsLesson:
		return "The lesson is over. The nodes are still running, so you can try other commands."
	}
	return SessionOver
}
