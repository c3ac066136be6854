package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// "parking story" must warn only if replaying the story depends on timing, as when the same vehicle enters at both ends
// of a slow link. The warning must give the line number of the story's "# Timing" comment.
func TestStoryWarnsOfTiming(t *testing.T) {
	h := newHost(t)
	h.serve("larry").awaitReady()
	h.serve("gary").awaitReady()
	path := filepath.Join(h.dir, "mine.park")
	save := func() (warning string) {
		cmd := exec.Command("parking", "story", path)
		cmd.Env = h.env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("saving the story with \"parking story\": %v\n%s", err, out)
		}
		return string(out)
	}
	h.run("attach", "larry", "-c", "await members 2", "-c", "track_entry ZERO 1", "-c", "await converged")
	if warning := save(); warning != "" {
		t.Errorf("without a fault: %s", warning)
	}
	h.run("attach", "larry", "-c", "link larry<>gary delay 1m", "-c", "track_entry ONE 1")
	h.run("attach", "gary", "-c", "track_entry ONE 2", "-c", "heal", "-c", "await converged")
	warning := save()
	m := regexp.MustCompile(`^note: kept the old file as .*mine\.park\.bak .*\nwarning: timing can affect 1 outcome, .* starting at line (\d+)\n$`).FindStringSubmatch(warning)
	text, err := os.ReadFile(path)
	if m == nil || err != nil {
		t.Fatalf("the warning is %q; %v\n%s", warning, err, text)
	}
	number, _ := strconv.Atoi(m[1])
	lines := strings.Split(string(text), "\n")
	const command = `? gary> track_entry "ONE" 2`
	switch {
	case !strings.HasPrefix(lines[number-1], "# Timing"):
		t.Errorf("the warning points to line %d, which is %q, want the \"# Timing\" comment:\n%s%s", number, lines[number-1], warning, text)
	case lines[number] != command:
		t.Errorf("the line after the \"# Timing\" comment is %q, want %q:\n%s%s", lines[number], command, warning, text)
	}
}
