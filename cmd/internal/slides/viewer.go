package slides

import (
	"context"
	"time"

	"parking/cmd/internal/session"
	"parking/node/lab/watch"
	"parking/node/wait"
)

// skipPause is the time spent on each slide while fast-forwarding. It lets gossip settle, as it would for a reader, so
// that the picture has the arrows that later slides describe.
const skipPause = 100 * time.Millisecond

// awaitViewer is the default Terminal. It takes input only from the page.
func (p *Presentation) awaitViewer(ctx context.Context, c session.Scene) (err error) {
	noLine := func(ctx context.Context) (string, error) {
		<-ctx.Done()
		return "", ctx.Err()
	}
	switch {
	case c.Prediction != nil:
		_, err = p.ReadPrediction(noLine)(ctx)
	case c.Waits():
		_, err = p.awaitInput(ctx, noLine)
	}
	return err
}

// OrViewer wraps a function that waits for the terminal, so that a viewer of the page can also end the wait.
func (p *Presentation) OrViewer(terminal func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := p.awaitInput(ctx, func(ctx context.Context) (string, error) { return "", terminal(ctx) })
		return err
	}
}

// ReadPrediction is like [Presentation.OrViewer] for a function that reads the answer to the latest question. The
// wrapper also records the answer on the slide.
func (p *Presentation) ReadPrediction(terminal func(context.Context) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		typed, err := p.awaitInput(ctx, terminal)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.choice = p.question.Choose(typed)
		p.slide.Choices = ""
		p.slide.Prediction = toPlainText(p.choice.Text)
		return typed, err
	}
}

// awaitInput races the terminal against the page's viewers, and returns the winner's input. terminal must return when
// its context is cancelled. While fast-forwarding, it isn't called at all.
func (p *Presentation) awaitInput(ctx context.Context, terminal func(context.Context) (string, error)) (typed string, err error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	var fromPage *string
	p.Update(func(s *watch.Slide) {
		s.Waits = true
		p.advance = func(text string) {
			fromPage = &text
			cancel()
		}
		if s.Shown < p.skipTarget {
			terminal = func(ctx context.Context) (string, error) {
				wait.For(ctx, skipPause)
				return "", ctx.Err()
			}
		}
	})
	typed, err = terminal(waiting)
	p.Update(func(s *watch.Slide) {
		s.Waits = false
		p.advance = nil
	})
	if fromPage != nil {
		return *fromPage, nil
	}
	return typed, err
}

// Next implements page.Presenter. It ignores a stale slide number, so that a late or duplicate key press can't play a
// second step.
func (p *Presentation) Next(slide int, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.advance != nil && slide == p.slide.Number {
		p.advance(text)
		p.advance = nil
		p.slide.Waits = false
	}
}

// SkipTo implements page.Presenter.
func (p *Presentation) SkipTo(shown int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.skipTarget = shown
	if p.advance != nil && p.slide.Shown < shown {
		p.advance("")
		p.advance = nil
		p.slide.Waits = false
	}
}
