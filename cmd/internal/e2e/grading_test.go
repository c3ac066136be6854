//go:build long

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
)

func TestGradingWithoutProgress(t *testing.T) {
	t.Parallel()
	const damage = `{"1":`
	damaged := filepath.Join(t.TempDir(), "parking", "lessons.json")
	if err := errors.Join(os.Mkdir(filepath.Dir(damaged), 0o700), os.WriteFile(damaged, []byte(damage), 0o600)); err != nil {
		t.Fatal(err)
	}
	answer := session.Lessons()[0].Answer
	for name, env := range map[string][]string{
		"no home":         {},
		"unwritable home": {"HOME=" + filepath.Join(os.DevNull, "home")},
		"damaged file":    {"XDG_STATE_HOME=" + filepath.Dir(filepath.Dir(damaged))},
	} {
		t.Run(name, func(t *testing.T) {
			learn := func(arg string) (string, error) {
				c := exec.Command(parking, "learn", "1", arg)
				c.Env = env // omits PATH, since this exercise needs neither Go nor a clone
				c.Dir = t.TempDir()
				out, err := c.CombinedOutput()
				return string(out), err
			}

			if out, err := learn("--answer"); err != nil || out != answer {
				t.Errorf("learn 1 --answer: got %q (error: %v), want the sample answer", out, err)
			}
			out, err := learn(sessionFile(t, answer))
			if err != nil {
				t.Errorf("grading a right answer: got %v, want success; output:\n%s", err, out)
			}
			if want := "note: this result wasn't saved: "; !strings.Contains(out, want) {
				t.Errorf("grading a right answer: output doesn't contain %q:\n%s", want, out)
			}
			if out, err := learn(sessionFile(t, "start larry gary\n")); err == nil {
				t.Errorf("grading a wrong answer succeeded, want a failure; output:\n%s", out)
			}
		})
	}
	if got, err := os.ReadFile(damaged); string(got) != damage {
		t.Errorf("after grading, the damaged progress file contains %q (error: %v), want it unchanged", got, err)
	}
}

// An answer is graded by whether it fails once a bug is planted in the user's clone. The clone may differ from the
// running program, so an answer that fails there even without the bug must get no credit.
func TestGradingPlaysTheCloneWithoutTheBug(t *testing.T) {
	t.Parallel()
	clone := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":              "module parking\n",
		"cmd/parking/main.go": "package main\n\nfunc main() { println(\"this clone is broken\") }\n",
		"scripts/mutants/exit-removes-one-sibling.patch": "--- /dev/null\n+++ b/cmd/parking/bug.go\n@@ -0,0 +1 @@\n+package main\n",
	} {
		path := filepath.Join(clone, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	learn := learnCommand(t, "5", sessionFile(t, session.Lessons()[4].Answer))
	learn.Dir = clone

	out, err := learn.CombinedOutput()

	for _, want := range []string{"this clone is broken", "fails even without the bug"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("grading in a broken clone (error: %v): output doesn't contain %q:\n%s", err, want, out)
		}
	}
}

// A Raft election can mask lesson 10's planted bug, leaving the session's last change unconfirmed. The judge must retry
// such a session, but not one that simply misses the bug. The fake buggy program works on the first run and fails to
// start on the second, so an answer is accepted only if it is retried.
func TestBugThatHidesOnce(t *testing.T) {
	t.Parallel()
	const program = `#!/bin/sh
mkdir "$0.$3" || exit 1 # $3 is the node's name
exec %q "$@"
`
	for name, tt := range map[string]struct {
		answer   string
		wantPass bool
	}{
		"change is unconfirmed":         {"10-right-isolate.park", true},
		"change is confirmed":           {"10-right-read-at-once.park", false},
		"earlier change is unconfirmed": {"10-right-earlier-change-is-unconfirmed.park", false},
	} {
		t.Run(name, func(t *testing.T) {
			playInParallel(t)
			buggyExe := filepath.Join(t.TempDir(), "buggy")
			if err := os.WriteFile(buggyExe, fmt.Appendf(nil, program, parking), 0o700); err != nil {
				t.Fatal(err)
			}
			script, err := parse("cmd/internal/exercise/testdata/" + tt.answer)
			if err != nil {
				t.Fatal(err)
			}

			err = exercise.Of(10).Judge(t.Context(), judgeConfig(t), script, buggyExe)

			const want = "it still passes with the bug"
			switch {
			case tt.wantPass && err != nil:
				t.Errorf("grading %s after it passed once with the bug: got %q, want a pass", tt.answer, err)
			case !tt.wantPass && (err == nil || !strings.Contains(err.Error(), want)):
				t.Errorf("grading %s after it passed once with the bug: got %v, want %q", tt.answer, err, want)
			}
		})
	}
}

// An answer to lesson 6 must wait for the other nodes to take over larry's gates. One that doesn't must be rejected,
// even if the machine stalls for so long that the takeover happens anyway.
func TestStallDoesNotPassWrongAnswer(t *testing.T) {
	playInParallel(t)
	const stall = 4 * time.Second
	learn := learnCommand(t, "6", "cmd/internal/exercise/testdata/6-wrong-wait-ends-too-early.park")
	var stderr strings.Builder
	learn.Stderr = &stderr
	stdout, err := learn.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := learn.Start(); err != nil {
		t.Fatal(err)
	}

	for scanner, hasStalled := bufio.NewScanner(stdout), false; scanner.Scan(); {
		isSecondCut := strings.HasPrefix(scanner.Text(), "ok") && strings.Contains(scanner.Text(), "larry>harry")
		if isSecondCut && !hasStalled {
			hasStalled = true
			learn.Process.Signal(syscall.SIGSTOP)
			time.Sleep(stall)
			learn.Process.Signal(syscall.SIGCONT)
		}
	}
	err = learn.Wait()

	for _, want := range []string{"note: this computer stalled for ", "is over too soon"} {
		if !strings.Contains(stderr.String(), want) {
			t.Errorf("grading with a stall of %v (error: %v): stderr doesn't contain %q:\n%s", stall, err, want, &stderr)
		}
	}
}
