package tab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
	"strings"
	"sync"

	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
)

// typingTime is the pause before a scripted command. Without it, each command would overtake the previous one's messages.
const typingTime = 4 * latency

// checkAnswer runs the reader's solution to the exercise and shows the result.
func (t *Tab) checkAnswer(ctx context.Context, options session.Options) {
	t.slides.Update(func(*watch.Slide) {}) // the page needs the subject before the first event
	// Draw the session as a single part, starting once the cluster has formed.
	begin := sync.OnceFunc(func() { t.slides.Update(func(s *watch.Slide) { s.Part = 1 }) })
	options.Show = func(ctx context.Context, c session.Scene) error {
		wait.For(ctx, typingTime)
		if c.Node != "" && c.Command != "" && repl.Parse(c.Command).Name() != "await" {
			begin()
		}
		return nil
	}
	script, err := session.Parse("my.park", strings.NewReader(*t.setup.Answer))
	if err != nil {
		t.showResult(&exercise.Unsolved{Missing: err.Error()})
		return
	}
	t.nodes.ledger = cmp.Or(script.Ledger, t.nodes.ledger)
	e := exercise.Of(t.lesson.Number)
	e.BeforeHeal = func() { t.slides.Update(func(s *watch.Slide) { s.Moment = "check" }) }
	t.showResult(e.Check(ctx, options, script, t.nodes, t.nodes.ledger))
}

// showResult puts the exercise's outcome on the slide. A nil failure means that the check passed.
func (t *Tab) showResult(failure error) {
	l := t.lesson
	bug := exercise.Of(l.Number).Bug
	missing, isUnsolved := errors.AsType[*exercise.Unsolved](failure)
	t.slides.Update(func(s *watch.Slide) {
		s.Session = "Exercise for lesson " + l.Title
		s.Headings = ""
		s.IsRight = failure == nil
		if !s.IsRight {
			s.Moment = "" // the feedback may be about what happened during the check
		}
		switch {
		case isUnsolved:
			s.Text = describeFailure(missing, *t.setup.Answer)
			s.Outcome = "Change your session and check it again. If you get stuck, open “One answer” below it."
		case failure != nil:
			s.Outcome = "Your session wasn't checked: " + failure.Error() + "."
		case bug != "":
			s.Text = fmt.Sprintf("<p>Every step worked. But the session must also fail with the bug <code>%s</code>, "+
				"which a browser can't test. Save it as <code>my.park</code> in a clone of parking and run "+
				"<code>go run ./cmd/parking learn %d my.park</code>.</p>", bug, l.Number)
			s.Outcome = "Your session has only been partly checked."
		default:
			s.Outcome = "Your session solves the exercise."
			if s.Moment != "" {
				s.Text = "<p>After your session, the check healed the network. “Live” shows the result of that.</p>"
			}
		}
	})
}

const pauseNote = "(A browser tab can't freeze a node, so here <code>pause</code> only cuts it off and the node keeps running.)"

// describeFailure explains, in HTML, why answer doesn't solve the exercise.
func describeFailure(missing *exercise.Unsolved, answer string) string {
	text := "<p>Your session does not solve the exercise yet: " + html.EscapeString(missing.Missing) + ".</p>"
	if missing.Failure != nil {
		text += "<pre>" + html.EscapeString(missing.Failure.Error()) + "</pre>"
		if strings.Contains(answer, "> pause ") {
			text += "<p>" + pauseNote + " Your session may still pass if you run <code>parking learn</code> in a terminal.</p>"
		}
	}
	return text
}
