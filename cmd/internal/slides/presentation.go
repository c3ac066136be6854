// Package slides presents a scripted session or lesson as a slide show on the live page.
//
// A [Presentation] folds the session's stream of scenes into the current [watch.Slide] and publishes it to the browsers.
// Start with presentation.go; viewer.go handles the viewers' input.
package slides

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/cmd/internal/session"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
)

// A Presentation shows each step with its explanation before the step runs. Either a viewer of the page or the user at
// the terminal can advance it. See demo.Demo.openScreen for how it is wired up.
type Presentation struct {
	Hub      *watch.Hub                                 // publishes the slides
	Terminal func(context.Context, session.Scene) error // Show forwards each scene to it; may block for input

	PlaysItself bool   // autoplay: advance once the viewers have had time to read
	Task        string // exercise for a lesson's last slide, in Markdown; empty if the page has an editor for it

	script *session.Script

	mu         sync.Mutex
	slide      watch.Slide
	unread     int               // characters added since the last autoplay pause
	step       watch.PlayedStep  // the current step
	showAnswer bool              // the viewers triggered that step, so they expect to see its answer
	question   *session.Question // the latest question
	choice     session.Choice    // the viewers' answer to it
	hasTitle   bool              // the title paragraph is complete
	isRead     bool              // playback has waited at the current text, so new text replaces it
	isInPart   bool              // a step has played since the last heading or question
	skipTarget int               // fast-forward while slide.Shown is below this
	advance    func(text string) // unblocks awaitInput; nil unless it is waiting
}

// MinPause is the minimum time that autoplay spends on a slide.
const MinPause = 1500 * time.Millisecond

// stepGap spaces out steps that play on a single key press. Without it, a step would overtake the previous one's
// messages, and the page would draw the two on top of each other.
const stepGap = 20 * time.Millisecond

// New returns a Presentation for a script prepared by [session.Script.InSlides]. Only the page's viewers can advance it
// unless the caller replaces Terminal.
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

// Label sets the heading to use until the session supplies one. It must be called before [Presentation.Show].
func (p *Presentation) Label(heading string) { p.slide.Heading = heading }

// Show adds a scene to the slide and passes it on to Terminal. It can be used as [session.Options.Show].
func (p *Presentation) Show(ctx context.Context, c session.Scene) error {
	if c.Event != "" { // the page has its own event stream
		return p.Terminal(ctx, c)
	}
	p.mu.Lock()
	p.add(&p.slide, c)
	p.mu.Unlock()
	if c.Command != "" || c.Waits() { // publish only once the slide's text is complete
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

// Update calls change with the Presentation's lock held, then publishes the slide under a new number.
func (p *Presentation) Update(change func(*watch.Slide)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.slide)
	p.slide.Number++
	p.Hub.ShowSlide(p.slide)
}

// add folds a scene into s. The caller must hold mu.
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

// addText appends text to s, first clearing any that has been read. A question stays up until its result arrives.
func (p *Presentation) addText(s *watch.Slide, c session.Scene) {
	if p.isRead {
		p.clearText(s)
	}
	p.unread += len(c.Title + c.Prose + c.Explanation)
	s.Moment = cmp.Or(c.Moment, s.Moment)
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
	s.Moment = ""
	p.isRead = false
}

// timeToRead returns the autoplay pause for c, and resets the count of unread characters.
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

// finishStep clears the current step from s. It becomes s.Last if it failed or the viewers expect its answer.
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

// maxAnswerChars caps an answer's share of the reading time. Long answers are mostly tables, which people skim.
const maxAnswerChars = 100

// SessionOver is the closing message for a session that leaves nodes running.
const SessionOver = "The session is over. The nodes are still running, so you can try other commands."

// Finish publishes the final slide. hasNodes says whether any nodes are still running, and the optional advice tells
// the viewers what to do next.
func (p *Presentation) Finish(r session.Report, hasNodes bool, advice string) {
	p.Update(func(s *watch.Slide) {
		s.IsAborted = r.Err != nil && s.Failures == 0
		wantsAnswer := p.showAnswer || s.IsAborted
		p.showAnswer = wantsAnswer && p.step.Answer != ""
		p.finishStep(s)
		if p.script.IsLesson { // the remaining text has been read, or describes answers that never came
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

// ErrHealed reports that the reader ended a fault in the middle of a lesson.
var ErrHealed = errors.New("a fault of the lesson was healed")

func (p *Presentation) describeEnd(err error, isAborted, hasNodes bool) string {
	switch {
	case errors.Is(err, ErrHealed):
		return "A fault was healed, but the lesson needs it. The lesson can't continue."
	case errors.Is(err, session.ErrCastChanged):
		return repl.Plain(err) + ". The lesson can't continue."
	case isAborted && p.script.IsLesson && !errors.Is(err, context.Canceled):
		return "The last step didn't go as expected, perhaps because of a command you typed. The lesson can't continue."
	case isAborted:
		return "The session stopped early: " + repl.Plain(err)
	case !hasNodes:
		return "The session is over and all nodes have stopped."
	case p.script.IsLesson:
		return "The lesson is over. You can still try other commands on any running node."
	}
	return SessionOver
}
