package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
	"parking/repl/console"
	"parking/repl/settings"
)

// Learn implements "parking learn". Its fields hold the command's flags.
type Learn struct {
	Demo
	Restart bool
	Answer  bool
}

// Run lists the lessons if args is empty. Given a lesson number, it plays that lesson; given a file as well, it grades
// the file as a solution to the exercise. With Answer set, it prints the sample solution instead.
func (l *Learn) Run(ctx context.Context, sig *console.Signals, out io.Writer, args []string) error {
	progress, progressErr := readProgress(l.Env) // grading and --answer work without it
	if len(args) == 0 {
		if progressErr != nil {
			return progressErr
		}
		return l.printLessons(out, progress)
	}
	lessons := session.Lessons()
	n, err := strconv.Atoi(args[0])
	if err != nil || n < 1 || n > len(lessons) {
		return settings.Usagef("unknown lesson %q; choose a number from 1 to %d", args[0], len(lessons))
	}
	chosen := lessons[n-1]
	switch {
	case l.Answer:
		_, err = fmt.Fprint(out, chosen.Answer)
		return err
	case len(args) == 2:
		return l.checkAnswer(ctx, sig, n, args[1])
	case progressErr != nil:
		return progressErr
	}
	d := l.Demo
	d.lesson = &lesson{Lesson: chosen, isLast: n == len(lessons), program: l.ProgramName(), progress: progress}
	d.StepByStep = true
	d.KeepNodes = true
	if !l.Restart {
		d.lesson.replaySteps = progress.Lessons[n].stepsIn(chosen)
	}
	return d.play(ctx, sig, []*session.Script{chosen.Script})
}

// printLessons lists the lessons with the reader's progress, and suggests the first that is neither done nor solved.
func (l *Learn) printLessons(out io.Writer, p *progress) error {
	next := 0
	for _, entry := range session.Lessons() {
		saved := p.Lessons[entry.Number]
		if next == 0 && !saved.Done && !saved.Solved {
			next = entry.Number
		}
		line := strings.TrimPrefix(entry.Title, strconv.Itoa(entry.Number)+". ")
		if state := saved.describe(entry); state != "" {
			line += "   " + state
		}
		printNote(out, "%2d. %s\n", entry.Number, line)
	}
	advice := "To play the next lesson"
	if next == 0 {
		advice = "No lessons are left. To play the first one again"
	}
	_, err := fmt.Fprintf(out, "\n%s, run: %s learn %d\n", advice, l.ProgramName(), cmp.Or(next, 1))
	return err
}

// checkAnswer grades the session in file, and records the exercise as solved if it passes.
func (l *Learn) checkAnswer(ctx context.Context, sig *console.Signals, lesson int, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("cannot read your session: %w", err)
	}
	defer f.Close()
	script, err := session.Parse(file, f)
	if err != nil {
		return err
	}
	if err := script.CheckCommands(); err != nil {
		return err
	}
	d := l.Demo
	if _, err := d.prepareExecutable(ctx, sig); err != nil {
		return err
	}
	task := exercise.Of(lesson)
	buggyExe := ""
	if task.Bug != "" { // build first, to fail fast if the reader doesn't have the source
		exe, remove, err := BuildWithBug(ctx, task.Bug)
		if err == nil {
			defer remove()
			buggyExe = exe
			d.Exe, err = buildWithoutBug(ctx, buggyExe)
		}
		if err != nil {
			return fmt.Errorf("cannot check the exercise for lesson %d: %w", lesson, err)
		}
	}
	d.UI = false
	d.openScreen(false, script)
	err = task.Judge(ctx, d.Config, script, buggyExe)
	if missing, ok := errors.AsType[*exercise.Unsolved](err); ok {
		if missing.Failure != nil {
			fmt.Fprintln(os.Stderr, missing.Failure)
		}
		printNote(os.Stderr, "%s does not solve the exercise yet: %s\n", file, missing)
		fmt.Fprintf(os.Stderr, "To see a solution, run: %s learn %d --answer\n", l.ProgramName(), lesson)
		return console.ErrReported
	}
	if err != nil {
		return err
	}
	fmt.Printf("%s solves the exercise of lesson %d\n", file, lesson)
	progress, err := readProgress(l.Env)
	if err == nil {
		err = progress.update(lesson, func(p *lessonProgress) { p.Solved = true })
	}
	if err != nil { // the exit status is the grade
		printNote(os.Stderr, "note: this result wasn't saved: %s\n", err)
	}
	return nil
}
