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

// parking story is silent until a vehicle enters at both ends of a slow link. The warning then names the line of the comment.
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
			t.Fatalf("%v: %s", err, out)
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
	m := regexp.MustCompile(`^warning: timing can affect 1 outcome, .* starting at line (\d+)\n$`).FindStringSubmatch(warning)
	text, err := os.ReadFile(path)
	if m == nil || err != nil {
		t.Fatalf("the warning is %q; %v\n%s", warning, err, text)
	}
	number, _ := strconv.Atoi(m[1])
	if lines := strings.Split(string(text), "\n"); !strings.HasPrefix(lines[number-1], "# Timing") || lines[number] != `? gary> track_entry "ONE" 2` {
		t.Errorf("%s%s", warning, text)
	}
}
