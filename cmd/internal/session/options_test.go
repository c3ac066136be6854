package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// With Config.Verdict set, the player must finish by running "verdict" if any node is still up. If that reports a
// broken promise, the run must fail and show the details.
func TestVerdictAtTheEnd(t *testing.T) {
	for _, c := range []struct {
		script, want string
		isBroken     bool
	}{
		{"start larry gary\n# The end.\n", "The end.\nlarry> verdict\nkept\n", false},
		{"start larry gary --be broken\nstop larry\n", "stop larry\ngary> verdict\nerror: crdt broke a promise\ngary> verdict --details\nkept --details\n", true},
		{"start larry\nstop larry\n", "stop larry\n", false},
	} {
		var out bytes.Buffer
		cfg := testConfig(t, &out)
		cfg.Verdict = true
		r := playScript(t.Context(), t, cfg, c.script)
		lines := strings.Count(strings.TrimSpace(c.script), "\n") + 1
		if r.Err != nil != c.isBroken || c.isBroken && !strings.HasPrefix(r.Err.Error(), fmt.Sprintf("test.park:%d: ", lines)) {
			t.Errorf("%q: the run ends with %v", c.script, r.Err)
		}
		if !strings.HasSuffix(out.String(), c.want) {
			t.Errorf("%q: the transcript is\n%s", c.script, out.String())
		}
	}
}

// Screen.Next must be called before each step that waits for the audience. If it returns an error, the run must stop
// without playing that step.
func TestRunStepByStep(t *testing.T) {
	const page = "# Title\n\n```parking\nstart larry\nlarry> gates\n```\n\n## Second\n\n```parking\n# prose\nlarry> gates\n```\n"
	for last := 1; last <= 4; last++ {
		var out bytes.Buffer
		cfg := testConfig(t, &out)
		steps := 0
		cfg.Show = (&Screen{Out: &out, Next: func(context.Context) error {
			if steps++; steps == last {
				return errBroken
			}
			return nil
		}}).Show
		s, err := Parse("page.md", strings.NewReader(page))
		if err != nil {
			t.Fatal(err)
		}
		r := Run(t.Context(), cfg, s)
		if errors.Is(r.Err, errBroken) != (last < 4) || r.Steps != last-1 || strings.Count(out.String(), "running") != 4*max(0, last-2) {
			t.Errorf("the run may do %d steps: it did %d, and ended with %v\n%s", last-1, r.Steps, r.Err, out.String())
		}
		if !strings.HasPrefix(out.String(), "Title\n\nstart larry\n") || strings.Contains(out.String(), "\nSecond\nprose\n") != (last > 2) {
			t.Errorf("the headings or the prose are missing:\n%s", out.String())
		}
	}
}

// The parser must track which nodes are paused, because a paused node has to be resumed to run a command.
func TestPausedNodesAreRemembered(t *testing.T) {
	p := newParser("x.park", "")
	parse := func(line string) {
		t.Helper()
		if err := p.parseLines(1, []byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	parse("start larry gary harry moe joe")
	for _, c := range []struct{ line, want string }{
		{"joe> pause larry", "larry"}, {"joe> PAUSE gary # so", "gary larry"}, {"joe> pause moe 5s", "gary larry"}, {"joe> pause harry", "gary harry larry"},
		{"joe> resume gary", "harry larry"}, {"joe> resume gary", "harry larry"}, {"joe> heal larry>harry", "harry larry"}, {"joe> heal harry larry", ""},
		{"joe> pause larry", "larry"}, {"joe> read larry", "larry"}, {"joe> nonsense larry", "larry"}, {"joe> heal", ""}, {"! joe> pause larry", ""},
		{"joe> pause larry", "larry"}, {"larry> read", ""}, {"joe> pause larry", "larry"}, {"restart larry", ""},
	} {
		parse(c.line)
		maps.DeleteFunc(p.paused, func(_ string, isPaused bool) bool { return !isPaused })
		if got := strings.Join(slices.Sorted(maps.Keys(p.paused)), " "); got != c.want {
			t.Errorf("after %s, these nodes are paused: %q, want %q", c.line, got, c.want)
		}
	}
}

func TestLongDocumentsAreShortened(t *testing.T) {
	for n, want := range map[int]string{600: strings.Repeat("Ü", 600), 601: strings.Repeat("Ü", 596) + " ..."} {
		if got := shorten(strings.Repeat("Ü", n)); got != want {
			t.Errorf("%d characters become %d bytes", n, len(got))
		}
	}
}
