package tab

import (
	"context"

	"parking/cmd/internal/session"
)

// startLesson returns once the lesson has skipped ahead to [Setup.Slide]. The rest plays at the reader's pace.
func (t *Tab) startLesson(ctx context.Context, options session.Options) {
	skipping, arrive := context.WithCancel(ctx)
	shown := 0
	options.Show = func(ctx context.Context, c session.Scene) error {
		if c.Waits() {
			shown++
		}
		if shown >= t.setup.Slide {
			arrive()
		}
		return t.slides.Show(ctx, c)
	}
	t.slides.SkipTo(t.setup.Slide)
	t.running.Go(func() {
		defer arrive()
		report := session.Play(ctx, options, t.lesson.Script, t.nodes, t.nodes.ledger)
		t.slides.Finish(report, len(t.nodes.Running()) > 0, "")
	})
	<-skipping.Done()
}
