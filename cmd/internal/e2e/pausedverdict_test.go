package e2e

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"parking/node/testkit"
)

// When a session ends, --verdict and "parking compare" query one of its nodes. They must not hang if the session left
// nodes paused.
func TestVerdictWithPausedNodes(t *testing.T) {
	testkit.NeedsLong(t, "a verdict waits for paused nodes")
	t.Parallel()
	const start = "start ann ben cay\nben> await members 3\ncay> await members 3\n"
	for name, c := range map[string]struct{ steps, judge string }{
		"for a time":  {"ben> pause ann 1h\n", "ben"},
		"all but one": {"cay> pause ann\ncay> pause ben\n", "cay"},
		"all":         {"kill cay\nben> pause ann\nkill ben\n", "ann"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := startDemo(t, sessionFile(t, start+c.steps), "--verdict").awaitExit(t, 0); !strings.Contains(got, c.judge+"> verdict\n") {
				t.Errorf("the transcript is\n%s", got)
			}
		})
	}
	t.Run("compare", func(t *testing.T) {
		t.Parallel()
		ctx, cancel := context.WithTimeout(t.Context(), 2*testkit.Patience)
		defer cancel()
		compare := exec.CommandContext(ctx, parking, "compare", sessionFile(t, start+"ben> track_entry A 1\nben> pause ann\n"))
		compare.Env = testkit.Env(t, "TMPDIR="+testkit.ShortDir(t))
		if out, err := compare.CombinedOutput(); err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), "in or out 1 1") {
			t.Errorf("compare prints, %v\n%s", err, out)
		}
	})
}
