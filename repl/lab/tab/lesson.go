package tab

import (
	"context"
	"strings"

	"parking/repl"
	"parking/repl/lab/session"
)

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

// playLesson plays the lesson at the pace of its reader.
func (t *Tab) playLesson(ctx context.Context, options session.Options) {
	options.Show, options.GoOn = t.showLesson, true
	report := session.Play(ctx, options, t.lesson.Script, t.nodes, t.nodes.ledger)
	t.slides.Finish(report, len(t.nodes.Running()) > 0)
}
