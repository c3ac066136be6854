package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// A witness is a fake testing.TB that records whether a helper such as NeedsProgram skipped or failed the test.
type witness struct {
	testing.TB
	end string
}

func (w *witness) Skipf(string, ...any)  { w.end = "skip" }
func (w *witness) Fatalf(string, ...any) { w.end = "failure" }

func TestProbes(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for noSkip, end := range map[string]string{"": "skip", "1": "failure"} {
		t.Setenv("PARKING_TEST_NO_SKIP", noSkip)
		for name, c := range map[string]struct {
			probe func(testing.TB)
			want  string
		}{
			"a program":                 {func(t testing.TB) { NeedsProgram(t, os.Args[0], "-test.list=none") }, ""},
			"a program that fails":      {func(t testing.TB) { NeedsProgram(t, os.Args[0], "-unknown") }, end},
			"a missing program":         {func(t testing.TB) { NeedsProgram(t, missing) }, end},
			"an address":                {func(t testing.TB) { NeedsAddresses(t, "127.0.0.1") }, ""},
			"a refused change of owner": {func(t testing.TB) { GiveAway(t, missing, 1, 1) }, end},
		} {
			w := &witness{TB: t}
			if c.probe(w); w.end != c.want {
				t.Errorf("with PARKING_TEST_NO_SKIP=%s, %s ends in %q, want %q", noSkip, name, w.end, c.want)
			}
		}
	}
}
