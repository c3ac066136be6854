package show

import (
	"context"
	"fmt"
	"os"
	"strings"

	"parking/repl/console"
	"parking/repl/lab/session"
	"parking/repl/lab/slides"
	"parking/repl/prompt"

	"github.com/jedib0t/go-pretty/v6/text"
)

// A lesson shows a page of the course to a reader, who plays it step by step.
type lesson struct {
	*session.Screen
	number   int
	progress *progress

	skippedSteps int // number of steps to play again without a pause, because the reader has seen them before
	startedSteps int // number of steps that have begun
	prediction   string
	awaitKey     func(context.Context) error           // waits until the reader wants to go on
	readLine     func(context.Context) (string, error) // reads a prediction
	restoreEcho  func()                                // makes the terminal show what the reader types
}

// connect gives the lesson its screen. From now on, the lesson decides when the screen plays the next step. With a
// presentation, readers can also type their predictions on the page.
func (l *lesson) connect(s *session.Screen, restoreEcho func(), p *slides.Presentation) {
	l.Screen, l.awaitKey, l.restoreEcho = s, s.Next, restoreEcho
	l.readLine = func(ctx context.Context) (string, error) { return readInput(ctx, os.Stdin, true) }
	if p != nil {
		l.readLine = p.ReadPrediction(l.readLine)
	}
	s.Next = l.awaitNextStep
}

// awaitNextStep waits until the reader wants to see what the next step does.
func (l *lesson) awaitNextStep(ctx context.Context) error {
	if l.startedSteps <= l.skippedSteps {
		return nil
	}
	if err := l.progress.update(l.number, func(p *lessonProgress) { p.Steps = l.startedSteps - 1 }); err != nil {
		return err
	}
	return l.awaitKey(ctx)
}

// Show shows a scene of the lesson. It asks the reader for the predictions, and repeats each one before its result.
func (l *lesson) Show(ctx context.Context, c session.Scene) error {
	switch {
	case c.Title != "":
		l.printMarkdown("# " + c.Title)
		fmt.Fprint(l.Out,
			"This lesson starts nodes of its own. When you see a command, press Enter to run it.\nOnly await runs by itself.\n\n")
		if l.skippedSteps > 0 {
			fmt.Fprintf(l.Out, "You stopped at step %d. The steps before it run again.\n\n", l.skippedSteps+1)
		}
	case c.Command != "":
		l.startedSteps++
		return l.Screen.Show(ctx, c)
	case c.Explanation+c.Prediction+c.Result == "":
		return l.Screen.Show(ctx, c)
	case l.startedSteps < l.skippedSteps: // the reader has seen this text before
	case c.Prediction != "":
		l.printMarkdown("**Predict.** " + c.Prediction)
		l.prediction = l.askPrediction(ctx)
	case c.Result != "":
		if l.prediction != "" {
			fmt.Fprintf(l.Out, "Your prediction was: %s\n\n", l.prediction)
			l.prediction = ""
		}
		l.printMarkdown("**Result.** " + c.Result)
	default:
		return l.explain(ctx, c.Explanation)
	}
	return ctx.Err()
}

// explain shows a text. Before a new section it waits for a key, so that the reader has time for the answers and the
// text above.
func (l *lesson) explain(ctx context.Context, markdown string) error {
	if title, isSection := strings.CutPrefix(markdown, "## "); isSection {
		fmt.Fprintf(l.Out, "\nPress Enter for the next part: %s", strings.TrimSpace(title))
		if err := l.awaitKey(ctx); err != nil {
			return err
		}
		fmt.Fprint(l.Out, "\n\n")
	}
	l.printMarkdown(markdown)
	return nil
}

// finish prints how to check an answer to the exercise, and records that the reader has finished the lesson.
func (l *lesson) finish() error {
	fmt.Fprintf(l.Out, "parking learn %d FILE checks your answer to the exercise.\n", l.number)
	return l.progress.update(l.number, func(p *lessonProgress) { p.Steps, p.Done = 0, true })
}

// askPrediction asks the reader for a prediction, and returns the typed line.
func (l *lesson) askPrediction(ctx context.Context) string {
	l.restoreEcho()
	defer func() { _ = prompt.Quiet(os.Stdin) }() // the demo restores the echo at its end
	fmt.Fprint(l.Out, "Your prediction, in your own words: ")
	answer, err := l.readLine(ctx)
	if err != nil {
		fmt.Fprintln(l.Out)
	}
	fmt.Fprintln(l.Out)
	return strings.TrimSpace(answer)
}

// printMarkdown shows Markdown. Its lines have at most 100 columns, because longer lines are hard to read.
func (l *lesson) printMarkdown(markdown string) {
	width, _ := console.WindowSize()
	rendered := renderMarkdown(markdown, min(width, 100), l.Color)
	if !l.Color {
		rendered = text.StripEscape(rendered)
	}
	fmt.Fprint(l.Out, rendered)
}
