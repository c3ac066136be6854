package repl

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parking/lot"
	"parking/node/testkit"
)

// TestEveryEntrance, in cmd/parking, covers node prefixes such as "gary>" for every way of entering a command. It
// starts processes and needs the "long" build tag.

// Given "gary> read", gary parses the text after the prefix again. It must find the same command and arguments, and no
// second prefix.
func TestRoutedTextMeansTheSame(t *testing.T) {
	seed := testkit.Seed(t)
	r := rand.New(rand.NewPCG(seed, 0))
	parts := []string{"gary> ", "larry>", "larry> ", " ", "\u00a0", "\u200b", "\n", "Lot.", "kill-node", "quit", "()", `""`, `"`, "#", ";"}
	for range 20_000 {
		typed := ""
		for range 1 + r.IntN(5) {
			typed += parts[r.IntN(len(parts))]
		}
		first := Parse(typed)
		again := Parse(first.Text)
		if again.Prompt != "" || again.Command != first.Command || !slices.Equal(again.Args, first.Args) {
			t.Fatalf("%+q is %+v, but at the node %+v", typed, first, again)
		}
	}
}

// A node prefix on "watch" or "source" must carry over to the commands that they run. Otherwise "gary> watch quit",
// typed at larry, would stop larry.
func TestWrappedLineEndsNoOtherNode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "commands")
	for _, command := range []string{"quit", "kill-node", `kill-node ""`} {
		if err := os.WriteFile(file, []byte(command), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"gary> " + command, "gary> watch " + command, "watch gary> " + command, "gary> source " + file} {
			s, _, _ := newVisitor()
			if command == "quit" {
				if err := s.Exec(t.Context(), line); err == nil || !strings.Contains(err.Error(), `"quit" works only at gary`) {
					t.Errorf("%s at a prompt: %v", line, err)
				}
			}
			if command != "quit" && !strings.HasPrefix(line, "watch") { // that would repeat forever
				s.mustExec(t, line)
				checkEqual(t, "after "+line+", larry ran", strings.Join(s.echo.lines, "|"), "")
			}
			s.Connect = nil
			if err := s.Exec(t.Context(), line); err == nil || !strings.HasSuffix(err.Error(), `leave out "gary>" to run the command on larry`) {
				t.Errorf("running %q (%s) without a Connector: got %v, want an error that gary is out of reach", line, command, err)
			}
		}
	}
}

// A Session reaches only its own node, so it must refuse a line that is meant for another.
func TestEngineRefusesAnotherNodesPrefix(t *testing.T) {
	withCluster(t, func(_ *testing.T, l *testCluster) {
		larry := l.start("larry")

		larry.mustFail("gary> track_entry A 1", lot.Usage, `gary can't be reached from here; leave out "gary>" to run the command on larry`)
		larry.mustExec("larry> track_entry A 1")
	})
}
