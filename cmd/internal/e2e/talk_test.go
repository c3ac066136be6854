//go:build long

package e2e

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStepSurvivesWrongAnswer(t *testing.T) {
	t.Parallel()
	d := newDemo(t, sessionFile(t, "start larry\nlarry> spaces\n   5 taken\nlarry> gates\n"), "--step", "--verdict")
	d.Stdin = strings.NewReader("\n\n\n\n")
	d.run(t)
	got := d.awaitExit(t, 1)
	if _, rest, _ := strings.Cut(got, "unexpected answer"); !strings.Contains(rest, "running") || !strings.Contains(rest, "kept:") {
		t.Errorf("the talk didn't continue:\n%s", got)
	}
}

func TestImpossibleLinePlaysNothing(t *testing.T) {
	t.Parallel()
	d := startDemo(t, sessionFile(t, "start larry gary\nlarry> restart gary\n"))
	if got := d.awaitExit(t, 1); got != "" || !strings.Contains(d.stderr.String(), `write "restart gary"`) {
		t.Errorf("got %q, and on stderr %q", got, d.stderr.String())
	}
}

func TestEventsOffInVerboseSession(t *testing.T) {
	t.Parallel()
	file := sessionFile(t, "start larry\nlarry> events off\nstart gary harry\nlarry> await converged 3 nodes\n")
	for line := range strings.Lines(startDemo(t, file, "--verbose").awaitExit(t, 0)) {
		if strings.HasPrefix(line, "larry ") && strings.Contains(line, "joined") {
			t.Errorf("got the event %q", line)
		}
	}
}

func TestFilesAndAdviceAfterTalk(t *testing.T) {
	t.Parallel()
	file := sessionFile(t, "start larry gary harry\nlarry> source cars.txt\nlarry> save lot.json\nlarry> track_exit A\n")
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "cars.txt"), []byte("track_entry A 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, keyboard, await := startInTerminal(t, file, "--stay", "--pace", "0", "--no-color")
	await(", ok")
	for _, c := range []struct{ line, want string }{
		{"load lot.json", "1 vehicle loaded"},
		{"source cars.txt", "already in the lot"},
		{"start moe", "export PARKING_RUNTIME_DIR="},
		{"pause gary", `until "resume gary"` + "\r\n"},
		{"resume gary", "gary is running again"},
		{"gary> kill-node", "gary dies"},
		{"watch gary> read", "error:"},
		{"spaces", "99 free"},
		{"harry>", "this prompt is on harry"},
		{"gary> read", "error:"},
		{"read", "crdt on harry"},
	} {
		await("arry> ") // matches both larry's and harry's prompt
		if _, err := io.WriteString(keyboard, c.line+"\r"); err != nil {
			t.Fatal(err)
		}
		await(c.want)
	}
}
