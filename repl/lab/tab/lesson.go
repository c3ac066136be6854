package tab

import (
	"context"

	"parking/repl/lab/session"
)

// playLesson plays the lesson at the pace of its reader.
func (t *Tab) playLesson(ctx context.Context, options session.Options) {
	options.Show = t.slides.Show
	report := session.Play(ctx, options, t.lesson.Script, t.nodes, t.nodes.ledger)
	t.slides.Finish(report, len(t.nodes.Running()) > 0, "")
}
