package e2e

import (
	"strings"
	"testing"

	"parking/node/testkit"
)

// When a session ends, --verdict and "parking compare" may query one of its nodes. They must not hang if the session left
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
		const want = "in or out 1 1 confirmed changes that were lost 0 0"
		steps := "ben> track_entry A 1\nben> await converged\nkill cay\nben> pause ann\nkill ben\n"
		if out, exitCode := compareSession(t, start+steps); exitCode != 0 || !strings.Contains(out, want) {
			t.Errorf("parking compare exited with %d and printed\n%s\nwant 0 and %q", exitCode, out, want)
		}
	})
}
