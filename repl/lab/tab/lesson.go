package tab

import (
	"context"
	"errors"
	"fmt"
	"html"
	"strings"

	"parking/node/lab/watch"
	"parking/repl"
	"parking/repl/lab/exercise"
	"parking/repl/lab/session"
)

// typingTime is the pause before each line of a reader's session. Without it, the next command would always overtake
// the messages about the last one.
const typingTime = 4 * latency

// pauseNote explains why a session with the command pause may give other answers in a tab.
const pauseNote = "(A browser tab cannot stop one node. So here, pause cuts all its connections, and the node goes on alone.)"

// showLesson shows a scene of a lesson, and adds what is different in a tab.
func (t *Tab) showLesson(ctx context.Context, c session.Scene) error {
	if repl.Parse(c.Command).Name() == "pause" {
		_ = t.slides.Show(ctx, session.Scene{Prose: pauseNote})
	}
	if err := t.slides.Show(ctx, c); err != nil || !strings.HasPrefix(c.Explanation, "## Exercise") {
		return err
	}
	return t.slides.Show(ctx, session.Scene{Explanation: "On this page, you need no file and no terminal. " +
		"The button “Exercise” checks your session."})
}

// judge shows whether the reader's session has solved the exercise of the lesson. failure says why it has not.
func (t *Tab) judge(failure error) {
	l, bug := t.lesson, exercise.Of(t.lesson.Number).Bug
	t.slides.Update(func(s *watch.Slide) {
		s.Session = "The exercise of lesson " + l.Title
		switch {
		case failure != nil:
			s.Text = describeFailure(failure, *t.setup.Answer)
			s.Outcome = "Change your session, and check it again. The button “Exercise” also shows an answer."
		case bug != "":
			s.Text = fmt.Sprintf("<p>To solve the exercise, it must also fail with the bug <code>%s</code>. This page cannot check that, "+
				"because the nodes must be built with the bug. You need Go and a clone of parking. Save your session there as "+
				"<code>my.park</code>, and type <code>go run ./cmd/parking learn %d my.park</code>.</p>", bug, l.Number)
			s.Outcome = "Your session passes with the right program."
		default:
			s.Outcome = "Your session solves the exercise."
		}
	})
}

// describeFailure returns a text in HTML that explains why a session does not solve the exercise.
func describeFailure(failure error, answer string) string {
	text := "<p>Your session does not solve the exercise yet: " + html.EscapeString(failure.Error()) + ".</p>"
	if missing, ok := errors.AsType[*exercise.Unsolved](failure); ok && missing.Failure != nil {
		text += "<pre>" + html.EscapeString(missing.Failure.Error()) + "</pre>"
		if strings.Contains(answer, "> pause ") {
			text += "<p>" + pauseNote + " <code>parking learn</code> in a terminal may accept your session.</p>"
		}
	}
	return text
}
