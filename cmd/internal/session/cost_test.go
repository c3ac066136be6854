package session

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parking/node"
	"parking/node/testkit"
)

func TestOddSessionsAreRefusedCheaply(t *testing.T) {
	const read = "start larry\nlarry> read\n"
	long := strings.Repeat("1", 10_000)
	var nodes strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&nodes, " n%d", i)
	}
	for file, text := range map[string]string{
		"blank lines.park": strings.Repeat("\n", 1_000_000),
		"ranges.park":      read + strings.Repeat(" 1-999 a\n", 5000),
		"nodes.park":       "start" + nodes.String() + "\n" + strings.Repeat("n1> read\n", 3000) + "moe> read\n",
		"number.park":      read + " .a = " + long,
		"restart.park":     "restart " + long,
		"subjects.md":      strings.Repeat("<!-- subject: gates -->\n", 5000),
		"emphasis.md":      "# " + strings.Repeat("*a_", 30_000),
		"fence.md":         "a " + strings.Repeat("`", 10_000) + "parking\nstart larry\n",
		"comment.md":       "<!--" + strings.Repeat(" ", 10_000) + "parkin\nstart larry\n-->",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)

		_, err := Parse(file, strings.NewReader(text+"\n```parking\nnonsense\n```\n"))

		runtime.ReadMemStats(&after)
		if err == nil || len(err.Error()) > 400 {
			t.Errorf("%s: got the error %.500v, want a short one", file, err)
		}
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 100 && !testkit.Race { // the race detector defeats sync.Pool
			t.Errorf("%s: parsing %d bytes allocated %d MB, want at most 100", file, len(text), used)
		}
	}
}

// This would take minutes if parsing a comment or moving it to a slide depended on the number of comments.
func TestLongParagraph(t *testing.T) {
	const comments = maxLines - 3
	text := strings.Repeat("# a\n", comments) + "# raft: b\n# c\nstart larry\n"

	s, err := Parse("long.park", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}

	for ledger, want := range map[string]int{node.Ledger: comments, node.RaftLedger: 2} {
		prose := slices.DeleteFunc(s.InSlides(ledger).Scenes(), func(c Scene) bool { return c.Prose == "" })
		if len(prose) != want {
			t.Errorf("under %s: got %d lines of prose, want %d", ledger, len(prose), want)
		}
	}
}
