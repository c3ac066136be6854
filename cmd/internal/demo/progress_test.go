package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/node/testkit/fulldisk"
	"parking/repl/settings"
)

// Terminals that share a progress file must not overwrite each other's updates.
func TestProgressOfTwoTerminals(t *testing.T) {
	dir := t.TempDir()
	open := func() *progress {
		t.Helper()
		p, err := readProgress(settings.Env{"XDG_STATE_HOME=" + dir})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	one, two := open(), open()
	for i, step := range []struct {
		terminal *progress
		lesson   int
		change   func(*lessonProgress)
		want     map[int]lessonProgress
	}{
		{one, 1, func(l *lessonProgress) { l.Solved = true }, map[int]lessonProgress{1: {Solved: true}}},
		{two, 2, func(l *lessonProgress) { l.Steps = 3 }, map[int]lessonProgress{1: {Solved: true}, 2: {Steps: 3}}},
		{two, 1, func(l *lessonProgress) { l.Steps = 4 }, map[int]lessonProgress{1: {Steps: 4, Solved: true}, 2: {Steps: 3}}},
		{one, 1, func(l *lessonProgress) { l.Steps, l.Done = 0, true }, map[int]lessonProgress{1: {Done: true, Solved: true}, 2: {Steps: 3}}},
		{one, 2, func(l *lessonProgress) { l.Solved = true }, map[int]lessonProgress{1: {Done: true, Solved: true}, 2: {Steps: 3, Solved: true}}},
	} {
		if err := step.terminal.update(step.lesson, step.change); err != nil {
			t.Fatal(err)
		}
		if got := open().Lessons; !reflect.DeepEqual(got, step.want) {
			t.Errorf("after change %d: %+v, want %+v", i+1, got, step.want)
		}
	}
	var terminals sync.WaitGroup
	for lesson := range 10 {
		terminals.Go(func() {
			p := &progress{path: one.path}
			if err := p.update(lesson+1, func(l *lessonProgress) { l.Done = true }); err != nil {
				t.Error(err)
			}
		})
	}
	terminals.Wait()
	for lesson, done := range open().Lessons {
		if !done.Done {
			t.Errorf("lesson %d lost its mark", lesson)
		}
	}
	if n := len(open().Lessons); n != 10 {
		t.Errorf("%d lessons are marked, want 10", n)
	}
}

func TestUnusualProgressFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "parking", "lessons.json")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	for text, isValid := range map[string]bool{`null`: true, `{}`: true, `{"1":null}`: true, ``: false, `[]`: false, `{"1":`: false} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := readProgress(settings.Env{"XDG_STATE_HOME=" + dir})
		if isValid && err == nil {
			err = p.update(1, func(l *lessonProgress) { l.Done = true })
		}
		if isValid != (err == nil) {
			t.Errorf("%q: the error is %v", text, err)
		}
		if isValid && !p.Lessons[1].Done {
			t.Errorf("%q: the change is lost", text)
		}
	}
}

// An interrupted lesson must resume at the same step, even if the reader has completed it before.
func TestLessonContinuesWhereTheReaderStopped(t *testing.T) {
	dir := t.TempDir()
	of := session.Lessons()[0]
	// play runs the given number of steps, and counts how often the lesson waits for a key.
	play := func(last int) (l *lesson, waits int) {
		p, err := readProgress(settings.Env{"XDG_STATE_HOME=" + dir})
		if err != nil {
			t.Fatal(err)
		}
		l = &lesson{Lesson: of, progress: p, replaySteps: p.Lessons[of.Number].stepsIn(of)}
		l.connect(&session.Screen{Out: io.Discard, Next: func(context.Context) error { waits++; return nil }}, func() {}, nil)
		for range last {
			if err := l.Show(t.Context(), session.Scene{Node: "larry", Command: "read"}); err != nil {
				t.Fatal(err)
			}
		}
		return l, waits
	}
	for round := range 3 {
		if _, waits := play(3); waits != 3 {
			t.Errorf("round %d: the lesson waited %d times before it was left", round, waits)
		}
		l, waits := play(5)
		if waits != 3 {
			t.Errorf("round %d: the lesson waited %d times after it went on", round, waits)
		}
		if got, want := l.progress.Lessons[of.Number], (lessonProgress{Steps: 4, Of: of.Steps(), Done: round > 0}); got != want {
			t.Errorf("round %d: in the middle, the progress is %+v, want %+v", round, got, want)
		}
		if _, err := l.finish(true); err != nil {
			t.Fatal(err)
		}
		if got, want := l.progress.Lessons[of.Number], (lessonProgress{Done: true}); got != want {
			t.Errorf("round %d: at the end, the progress is %+v, want %+v", round, got, want)
		}
	}
}

// A lesson must start over if its number of steps has changed or wasn't saved, because the saved position may point
// somewhere else.
func TestProgressInAnotherText(t *testing.T) {
	of := session.Lessons()[0]
	for _, p := range []lessonProgress{{Steps: 5}, {Steps: 500}, {Steps: 5, Of: of.Steps() + 1}} {
		var list strings.Builder
		if err := new(Learn).printLessons(&list, &progress{Lessons: map[int]lessonProgress{1: p}}); err != nil {
			t.Fatal(err)
		}
		if p.stepsIn(of) != 0 || !strings.Contains(list.String(), "will start over") {
			t.Errorf("with %+v, the lesson skips %d steps, and the list is\n%s", p, p.stepsIn(of), &list)
		}
	}
}

func TestListOfLessons(t *testing.T) {
	steps := session.Lessons()[0].Steps()
	for _, c := range []struct {
		name      string
		saved     lessonProgress
		wantState string
		wantNext  int
	}{
		{"untouched", lessonProgress{}, "", 1},
		{"stopped", lessonProgress{Steps: 2, Of: steps}, "you stopped at step 3", 1},
		{"done", lessonProgress{Done: true}, "done", 2},
		{"only solved", lessonProgress{Solved: true}, "exercise solved", 2},
		{"solved and stopped", lessonProgress{Solved: true, Steps: 2, Of: steps}, "exercise solved, you stopped at step 3", 2},
		{"stopped in a replay", lessonProgress{Done: true, Solved: true, Steps: 2, Of: steps}, "done, exercise solved, you stopped at step 3", 2},
		{"updated since a replay", lessonProgress{Done: true, Steps: 2}, "done, updated since you stopped; will start over", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			var list strings.Builder

			if err := new(Learn).printLessons(&list, &progress{Lessons: map[int]lessonProgress{1: c.saved}}); err != nil {
				t.Fatal(err)
			}

			first, _, _ := strings.Cut(list.String(), "\n")
			if _, state, _ := strings.Cut(first, "   "); state != c.wantState {
				t.Errorf("listing lesson 1: got state %q, want %q", state, c.wantState)
			}
			if want := fmt.Sprintf(" learn %d\n", c.wantNext); !strings.HasSuffix(list.String(), want) {
				t.Errorf("the list doesn't end in %q:\n%s", want, &list)
			}
		})
	}
}

// If one key press plays several commands, the terminal must list them all beforehand.
func TestTerminalAnnouncesGroup(t *testing.T) {
	var out strings.Builder
	l := &lesson{Lesson: session.Lessons()[0], progress: &progress{path: filepath.Join(t.TempDir(), "lessons.json")}}
	l.connect(&session.Screen{Out: &out, Next: func(context.Context) error { out.WriteString("KEY\n"); return nil }}, func() {}, nil)
	for _, c := range []session.Scene{{Node: "larry", Command: "heal", Then: "kill gary\n"}, {Command: "kill gary", Follows: true}} {
		if err := l.Show(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	if want := "These commands run together:\n    larry> heal\n    kill gary\n\nKEY\nlarry> heal\nkill gary\n"; out.String() != want {
		t.Errorf("the terminal shows %q, want %q", &out, want)
	}
}

// If the reader quits at a question, the saved position must not move past it, so that it's asked again.
func TestLessonStopsAtQuestion(t *testing.T) {
	l := &lesson{Lesson: session.Lessons()[0], progress: &progress{path: filepath.Join(t.TempDir(), "lessons.json")}, startedSteps: 5}
	l.connect(&session.Screen{Out: io.Discard}, func() {}, nil)
	l.readLine = func(context.Context) (string, error) { return "", errInputEnded }
	err := l.Show(t.Context(), session.Scene{Prediction: &session.Question{Text: "Why?"}})
	if steps := l.progress.Lessons[1].Steps; !errors.Is(err, errInputEnded) || steps != 5 {
		t.Errorf("the lesson has saved %d steps, and ends with %v", steps, err)
	}
}

// The exercise has no slides, so the terminal and the live page must show it when the lesson ends.
func TestLessonEndsWithExercise(t *testing.T) {
	var out strings.Builder
	l := &lesson{Lesson: session.Lessons()[0], progress: &progress{path: filepath.Join(t.TempDir(), "lessons.json")}}
	l.Task = "\nTry this:\n\n    a> read\n       0 of 100\n\n<p>Save it.</p>\n\n"
	l.Answer = "start a\na> read\n   0 of 100\n\nkill a\n"
	p := new(slides.Presentation)
	l.connect(&session.Screen{Out: &out}, func() {}, p)
	// The example and the start of the answer must be printed without extra indentation, ready to paste into a session.
	const want = "Exercise\n\nTry this:\n\na> read\n   0 of 100\n\nTo check your answer, run:  learn 1 FILE\n" +
		"Keep all steps in that file. Start the file like this:\n\nstart a\na> read\n   0 of 100\n\n"
	if _, err := l.finish(true); err != nil || !strings.HasPrefix(out.String(), want) || p.Task != l.Task {
		t.Errorf("the page gets %q, and the terminal shows %q, want %q (%v)", p.Task, &out, want, err)
	}
}

func TestProgressOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "lessons.json", func(path string) error {
		p := &progress{path: path, Lessons: make(map[int]lessonProgress)}
		if err := p.update(1, func(l *lessonProgress) { l.Done = true }); err != nil {
			return fmt.Errorf("%s: %w", path, err) // TestWriter expects the path in the error, but err omits it
		}
		return nil
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}
