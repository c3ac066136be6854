//go:build long

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parking/cmd/internal/demo"
	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
	"parking/node/testkit"
)

var exercises = flag.String("exercises", "", "in TestExercises, judge all stored answers to these exercises, for example 3,8 or all")

// learnCommand returns a "parking learn" command with a fresh directory for saved progress.
func learnCommand(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	c := exec.Command(parking, append([]string{"learn"}, args...)...)
	c.Env = testkit.Env(t, goVariables(t)...)
	return c
}

// goVariables returns environment variables that let a child process reuse the user's Go caches despite having a
// different home directory.
func goVariables(t *testing.T) (env []string) {
	t.Helper()
	out, err := exec.Command("go", "env", "-json", "GOCACHE", "GOMODCACHE", "CGO_ENABLED", "CC").Output()
	var values map[string]string
	if err := errors.Join(err, json.Unmarshal(out, &values)); err != nil {
		t.Fatal("go env: ", err)
	}
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	return env
}

// Each lesson's sample answer must pass with real processes. Building parking with a planted bug is slow, so the test
// plants bugs and grades the other stored answers only for lessons selected with -exercises. Package cmd/internal/tab
// grades all answers in virtual time, but without the bugs.
func TestExercises(t *testing.T) {
	t.Parallel()
	for _, l := range session.Lessons() {
		isChosen := slices.Contains(strings.Split(*exercises, ","), strconv.Itoa(l.Number)) || *exercises == "all"
		if *exercises != "" && !isChosen {
			continue
		}
		t.Run(strconv.Itoa(l.Number), func(t *testing.T) {
			t.Parallel()
			t.Run("given", func(t *testing.T) {
				playSlots <- struct{}{}
				defer func() { <-playSlots }()
				if isChosen || exercise.Of(l.Number).Bug == "" {
					wantSolved(t, l)
				} else {
					wantSolvedWithoutBug(t, l)
				}
			})
			if isChosen {
				judgeAnswers(t, l.Number)
			}
		})
	}
}

func wantSolved(t *testing.T, l session.Lesson) {
	t.Helper()
	learn := learnCommand(t, strconv.Itoa(l.Number), sessionFile(t, l.Answer))
	out, err := learn.CombinedOutput()
	const want = "solves the exercise of"
	switch {
	case err != nil:
		t.Errorf("checking lesson %d's own answer: got %v, want success; output:\n%s", l.Number, err, out)
	case !strings.Contains(string(out), want):
		t.Errorf("checking lesson %d's own answer: output doesn't contain %q:\n%s", l.Number, want, out)
	}
}

// wantSolvedWithoutBug checks l's sample answer without planting the lesson's bug. It uses the judge rather than
// "parking demo" because only the judge retries when a resumed node happens to hear from its peers before running its
// queued command.
func wantSolvedWithoutBug(t *testing.T, l session.Lesson) {
	t.Helper()
	script, err := parse(sessionFile(t, l.Answer))
	if err != nil {
		t.Fatal(err)
	}
	task := exercise.Of(l.Number)
	task.Bug = ""
	err = task.Judge(t.Context(), judgeConfig(t), script, "")
	if refusal, isRefused := errors.AsType[*exercise.Unsolved](err); isRefused {
		t.Errorf("the lesson's answer is refused: %v\n%v", refusal, refusal.Failure)
	} else if err != nil {
		t.Error(err)
	}
}

func judgeConfig(t *testing.T) session.Config {
	t.Helper()
	cfg := session.DefaultConfig()
	cfg.Exe, cfg.Env, cfg.Temp, cfg.Show = parking, testkit.Env(t), os.TempDir(), session.ShowNothing
	return cfg
}

// judgeAnswers grades a lesson's stored answers. Each file name says whether the answer is right or wrong, as labelled
// by a language model. A wrong answer ends in a "# missing:" line, whose text must appear in the rejection.
func judgeAnswers(t *testing.T, lesson int) {
	task, buggyExe := exercise.Of(lesson), ""
	if task.Bug != "" {
		exe, remove, err := demo.BuildWithBug(t.Context(), task.Bug)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(remove)
		buggyExe = exe
	}
	files, err := filepath.Glob(fmt.Sprintf("cmd/internal/exercise/testdata/%d-*.park", lesson))
	if err != nil || len(files) < 10 {
		t.Fatalf("there are only %d answers: %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			playInParallel(t)
			script, err := parse(file)
			if err != nil {
				t.Fatal(err)
			}
			err = task.Judge(t.Context(), judgeConfig(t), script, buggyExe)
			_, missing, _ := strings.Cut(readRepoFile(t, file), "\n# missing: ")
			switch refusal, isRefused := errors.AsType[*exercise.Unsolved](err); {
			case strings.Contains(file, "-right-") && isRefused:
				t.Errorf("the right answer is refused: %v\n%v", refusal, refusal.Failure)
			case strings.Contains(file, "-right-") && err == nil:
			case !isRefused || missing == "" || !strings.Contains(refusal.Missing, strings.TrimSpace(missing)):
				t.Errorf("the judgement is %v, want a refusal with %q", err, missing)
			}
		})
	}
}

// A command typed at a paused node races with messages from its peers when the node resumes. The judge must therefore
// retry the session if that step fails, but not if another step does. Here "save" fails on the first run only, because
// the test then creates the missing directory.
func TestJudgeRepeatsCommandAtPausedNode(t *testing.T) {
	t.Parallel()
	for before, isSolved := range map[string]bool{"gary> pause larry": true, "gary> read": false} {
		dir := filepath.Join(t.TempDir(), "missing")
		text := fmt.Sprintf("start larry gary\ngary> await members 2\n%s\nlarry> save %q\n", before, filepath.Join(dir, "lot.json"))
		script, err := session.Parse("race.park", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		cfg := session.DefaultConfig()
		cfg.Exe, cfg.Env, cfg.Temp = parking, testkit.Env(t), os.TempDir()
		cfg.Show = func(_ context.Context, c session.Scene) error {
			if strings.Contains(c.Answer, "error") {
				return os.MkdirAll(dir, 0o700)
			}
			return nil
		}
		if err := (exercise.Exercise{}).Judge(t.Context(), cfg, script, ""); (err == nil) != isSolved {
			t.Errorf("after %s, the judgement is %v", before, err)
		}
	}
}

// An abandoned lesson must resume where the reader stopped, which here is the second question (step 8).
func TestLessonContinues(t *testing.T) {
	t.Parallel()
	first := learnCommand(t, "1", "--ui=false")
	// Any input advances a slide, so "7" is repeated until it reaches the first question, which rejects it. "1" is a
	// wrong answer, but still plays the question's commands. Pressing Enter five times then advances to step 8.
	first.Stdin = strings.NewReader(strings.Repeat("7\n", 3) + "1\n" + strings.Repeat("\n", 5))
	out, err := first.CombinedOutput()
	for _, want := range []string{"That isn't one of the choices", "It asks larry for the list.\n\nNot quite. ", "standard input ended"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v; want %q in\n%s", err, want, out)
		}
	}
	second := learnCommand(t, "1", "--ui=false")
	// Each input line answers a question or advances a step. Leftover lines go to the prompt that opens after the
	// lesson, so they start with "#" to make it ignore them.
	second.Env, second.Stdin = first.Env, strings.NewReader(strings.Repeat("# an error\n", 100))
	out, err = second.CombinedOutput()
	if err != nil {
		t.Fatalf("resuming lesson 1: got %v, want success; output:\n%s", err, out)
	}
	for _, want := range []string{"You stopped at step 8. ", "\nExercise\n"} {
		if !strings.Contains(string(out), want) {
			t.Fatalf("resuming lesson 1: output doesn't contain %q:\n%s", want, out)
		}
	}
	if !strings.Contains(string(out), "\nYour prediction was: # an error\n\nResult. gary prints no error") {
		t.Errorf("the lesson does not show the prediction with its result:\n%s", out)
	}
	list := learnCommand(t)
	list.Env = first.Env
	out, err = list.Output()
	if err != nil {
		t.Fatalf("listing the lessons: got %v, want success; output:\n%s", err, out)
	}
	if want := "converge   done\n"; !strings.Contains(string(out), want) {
		t.Errorf("listing the lessons after finishing lesson 1: output doesn't contain %q:\n%s", want, out)
	}
}

func TestWrongAnswerToExercise(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "my.park")
	if err := os.WriteFile(file, []byte("start larry gary\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := learnCommand(t, "1", file).CombinedOutput()
	if err == nil {
		t.Errorf("checking a wrong answer to lesson 1 succeeded, want a failure; output:\n%s", out)
	}
	for _, want := range []string{
		"does not solve the exercise yet: the vehicle ABC 123 must enter and then leave",
		" learn 1 --answer\n",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("checking a wrong answer to lesson 1 (error: %v): output doesn't contain %q:\n%s", err, want, out)
		}
	}
}

// Some exercises are graded by planting a bug in a clone of the repository. Outside a clone, grading them must fail
// with an explanation before playing anything.
func TestExerciseWithoutSource(t *testing.T) {
	t.Parallel()
	learn := learnCommand(t, "3", sessionFile(t, "start larry gary\n"))
	learn.Dir = t.TempDir()
	const want = "parking: cannot check the exercise for lesson 3: planting a bug requires "
	out, err := learn.CombinedOutput()
	if err == nil {
		t.Errorf("checking an answer to lesson 3 without the source succeeded, want a failure; output:\n%s", out)
	}
	if !strings.HasPrefix(string(out), want) {
		t.Errorf("checking an answer to lesson 3 without the source (error: %v): output doesn't start with %q:\n%s", err, want, out)
	}

	for _, l := range session.Lessons() {
		bug := exercise.Of(l.Number).Bug
		if strings.HasPrefix(l.Task, "\nThe full check needs Go and a clone") != (bug != "") || !strings.Contains(l.Task, bug) {
			t.Errorf("%s: the exercise has the bug %q, and its text is\n%s", l.File, bug, l.Task)
		}
	}
}
