package demo

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/repl/console"
	"parking/repl/prompt"

	"github.com/jedib0t/go-pretty/v6/text"
)

// A lesson wraps a Screen to add what the course needs: Markdown, questions and saved progress. Its function fields are
// set by connect.
type lesson struct {
	*session.Screen
	session.Lesson
	isLast   bool   // last lesson of the course
	program  string // how the reader invokes parking
	progress *progress

	presentation *slides.Presentation // nil without the live page

	replaySteps  int                                   // steps completed last time, which replay without waiting
	startedSteps int                                   // includes the step being shown
	choice       session.Choice                        // the reader's latest prediction
	awaitKey     func(context.Context) error           // the Screen's original Next
	readLine     func(context.Context) (string, error) // reads a prediction
	restoreEcho  func()                                // turns terminal echo back on
}

// connect attaches the lesson to s and takes over s.Next. If p is non-nil, questions can also be answered on the live page.
func (l *lesson) connect(s *session.Screen, restoreEcho func(), p *slides.Presentation) {
	l.Screen = s
	l.awaitKey = s.Next
	l.restoreEcho = restoreEcho
	l.presentation = p
	if p != nil {
		p.Task = l.Task
	}
	l.readLine = func(ctx context.Context) (string, error) { return readInput(ctx, os.Stdin, true) }
	s.Next = l.awaitNextStep
}

// awaitNextStep saves progress and waits for the reader, unless the step is being replayed.
func (l *lesson) awaitNextStep(ctx context.Context) error {
	if l.startedSteps <= l.replaySteps {
		return nil
	}
	if err := l.saveProgress(l.startedSteps - 1); err != nil {
		return err
	}
	return l.awaitKey(ctx)
}

func (l *lesson) saveProgress(playedSteps int) error {
	return l.progress.update(l.Number, func(p *lessonProgress) {
		p.Steps = playedSteps
		p.Of = l.Steps()
	})
}

// Show is like [session.Screen.Show] but also handles explanations, predictions and results.
func (l *lesson) Show(ctx context.Context, c session.Scene) error {
	switch {
	case c.Title != "":
		l.printMarkdown("# " + c.Title)
		printNote(l.Out, "This lesson starts its own nodes. Press Enter to read on or to run the commands shown.\n\n")
		if l.replaySteps > 0 {
			printNote(l.Out, "You stopped at step %d. Replaying the earlier steps first.\n\n", l.replaySteps+1)
		}
	case c.Command != "":
		l.startedSteps++
		if c.Then != "" && l.startedSteps > l.replaySteps {
			fmt.Fprintln(l.Out, "These commands run together:")
			for line := range strings.Lines(c.Typed() + "\n" + c.Then) {
				fmt.Fprint(l.Out, "    ", line)
			}
			fmt.Fprintln(l.Out)
			if err := l.awaitNextStep(ctx); err != nil {
				return err
			}
			c.Follows = true
		}
		return l.Screen.Show(ctx, c)
	case !c.IsText() && !c.EndsSlide, c.Prose != "":
		return l.Screen.Show(ctx, c)
	case l.startedSteps < l.replaySteps: // skip text while replaying
	case c.EndsSlide:
		return l.awaitKey(ctx)
	case c.Prediction != nil:
		return l.ask(ctx, c.Prediction)
	case c.Result != nil:
		if l.choice.Text != "" {
			l.printMarkdown("Your prediction was: " + l.choice.Text)
		}
		if judgement := l.choice.Judgement(); judgement != "" {
			l.printMarkdown(judgement)
		}
		l.printMarkdown("**Result.** " + c.Result.Result)
	default:
		l.printMarkdown(c.Explanation)
	}
	return ctx.Err()
}

// finish prints what to do next, and returns that advice for the live page. If the lesson is complete, it also prints
// the exercise and marks the lesson done. Lines containing a command aren't wrapped, so that they can be copied.
func (l *lesson) finish(isComplete bool) (advice string, err error) {
	if !isComplete {
		advice = fmt.Sprintf("To continue from this step with fresh nodes, run: %s learn %d", l.program, l.Number)
		fmt.Fprintln(l.Out, advice)
		return advice, nil
	}
	for block := range strings.SplitSeq("## Exercise\n"+strings.TrimRight(l.Task, "\n"), "\n\n") {
		if !strings.HasPrefix(block, "<") { // HTML is only for the written page
			l.printMarkdown(block)
		}
	}
	advice = fmt.Sprintf("To check your answer, run: %s learn %d FILE", l.program, l.Number)
	fmt.Fprintf(l.Out, "%s\nKeep all steps in that file. Start the file like this:\n\n", advice)
	l.printMarkdown("```\n" + l.Beginning() + "```")
	printNote(l.Out, "For real systems and papers, see docs/course/%s.\n", l.File)
	if !l.isLast {
		next := fmt.Sprintf("Next lesson: %s learn %d", l.program, l.Number+1)
		fmt.Fprintln(l.Out, next)
		advice += ". " + next
	}
	return advice, l.progress.update(l.Number, func(p *lessonProgress) {
		p.Steps = 0
		p.Of = 0
		p.Done = true
	})
}

// ask poses a question and stores the answer, from the terminal or the live page, in l.choice.
func (l *lesson) ask(ctx context.Context, q *session.Question) error {
	if err := l.saveProgress(l.startedSteps); err != nil {
		return err
	}
	l.printMarkdown("**Predict.** " + q.Text)
	request := "Your prediction, in your own words: "
	if len(q.Choices) > 0 {
		var list strings.Builder
		for i, c := range q.Choices {
			fmt.Fprintf(&list, "%d. %s\n", i+1, c.Text)
		}
		l.printMarkdown(list.String())
		request = fmt.Sprintf("Your prediction (1 to %d): ", len(q.Choices))
	}
	l.restoreEcho()
	defer func() { _ = prompt.Quiet(os.Stdin) }() // Demo.play restores echo on return
	isEchoed := false
	read := func(ctx context.Context) (string, error) {
		for {
			fmt.Fprint(l.Out, request)
			typed, err := l.readLine(ctx)
			isEchoed = err == nil
			n, parseErr := strconv.Atoi(strings.TrimSpace(typed))
			isFreeText := parseErr != nil || len(q.Choices) == 0
			isChoice := 1 <= n && n <= len(q.Choices)
			if isFreeText || isChoice {
				return typed, err
			}
			printNote(l.Out, "That isn't one of the choices. Try again, or press Enter to skip the question.\n")
		}
	}
	if l.presentation != nil {
		read = l.presentation.ReadPrediction(read)
	}
	typed, err := read(ctx)
	if !isEchoed {
		fmt.Fprintln(l.Out, typed)
	}
	fmt.Fprintln(l.Out)
	l.choice = q.Choose(typed)
	return err
}

// printMarkdown wraps to the terminal's width, capped at 100 columns for readability.
func (l *lesson) printMarkdown(markdown string) {
	width, _ := console.WindowSize()
	rendered := renderMarkdown(markdown, min(width, 100), l.Color)
	if !l.Color {
		rendered = text.StripEscape(rendered)
	}
	fmt.Fprint(l.Out, rendered)
}
