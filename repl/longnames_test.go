package repl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
)

// startAll starts the named nodes and waits until the first one sees them all.
func (l *testCluster) startAll(names []string) []*terminal {
	l.t.Helper()
	all := mapSlice(names, func(name string) *terminal { return l.start(name) })
	all[0].mustExec(fmt.Sprintf("await converged %d nodes 1m", len(names)))
	return all
}

// podNames returns names of the given length that differ only in their last character.
func podNames(count, length int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("%.*s-%d", length-2, "parking-staging-eu-central-one", i))
	}
	return names
}

// execOnScreen runs line as if on a colour terminal of the given width, and returns the answer without colours. It
// fails the test if the answer is wider.
func execOnScreen(at terminal, width int, line string) string {
	at.t.Helper()
	at.opt.Width = width
	at.opt.Color = true
	got := text.StripEscape(at.mustExec(line))
	if n := text.LongestLineLen(got); n > width {
		at.t.Errorf("%s: got %d columns, want at most %d:\n%s", line, n, width, got)
	}
	return got
}

func TestTablesKeepLongNamesWhole(t *testing.T) {
	for _, length := range []int{14, 22, 29, 32} {
		t.Run(fmt.Sprintf("%d characters", length), func(t *testing.T) {
			withCluster(t, func(t *testing.T, l *testCluster) {
				names := podNames(7, length)
				all := l.startAll(names)
				first := all[0]
				first.mustExec("isolate " + names[6])
				all[6].mustExec("track_entry SIXTEEN-LETTERS1 2")
				for _, line := range []string{"track_entry SIXTEEN-LETTERS1 1", "heal", "track_entry B 1", "track_exit B"} {
					first.mustExec(line)
				}
				first.mustExec("await converged 7 nodes 1m")
				waitForMinute() // let ages and message counts settle, so that repeated output is identical

				for _, line := range []string{"read", "why SIXTEEN-LETTERS1", "why B", "spread B"} {
					piped := first.mustExec(line)
					got := execOnScreen(*first, 80, line)
					if !slices.Equal(strings.Fields(got), strings.Fields(piped)) {
						t.Errorf("%s in 80 columns: got\n%s\nwant the words of\n%s", line, got, piped)
					}
					checkEqual(t, line+" on a screen that just fits", execOnScreen(*first, text.LongestLineLen(piped), line), piped)
				}
			})
		})
	}
}

func TestContinuationLines(t *testing.T) {
	const name = "parking-staging-0"
	for _, c := range []struct {
		name  string
		width int
		last  string
		want  string
	}{
		{"a pipe has no limit", 0, "on " + name, "   WHAT\n parking-staging-0   on parking-staging-0\n"},
		{"words wrap in place", 38, "on " + name, "   WHAT\n parking-staging-0   on\n                     parking-staging-0\n"},
		{"a name moves down", 37, "on " + name, "   WHAT\n parking-staging-0\n     on parking-staging-0\n"},
		{"a path breaks in place", 37, "/var/lib/parking/a", "   WHAT\n parking-staging-0   /var/lib/parking\n                     /a\n"},
		{"a narrow column follows its heading", 24, "1", "\n     WHAT\n parking-staging-0\n     1\n"},
		{"an empty cell adds no line", 24, "", "\n     WHAT\n parking-staging-0\n"},
	} {
		got := Options{Width: c.width}.RenderTable([]string{"NAME OF THIS NODE", "WHAT"}, [][]string{{name, c.last}})
		checkEqual(t, "rendering a table in which "+c.name, got, " NAME OF THIS NODE"+c.want)
	}
}
