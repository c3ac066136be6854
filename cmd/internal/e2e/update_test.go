package e2e

import (
	"bytes"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"parking/node"
	"parking/node/testkit"
	"parking/repl"
)

const updateData = "cmd/internal/e2e/testdata/update/"

// typedLine matches a command step in the sessions under updateData. It captures the step, its command and any trailing
// comment.
var typedLine = regexp.MustCompile(`(?m)^((?:! )?\w+> (.*?))(?:  +# (.*))?$`)

// silentStep matches the steps that print nothing, so that --update has no text to put below them.
var silentStep = regexp.MustCompile(`> (clear|quit)$`)

// commands.park must exercise every command, so add any new command to it. If TestUpdatedSessionsPlay then fails, edit
// cmd/internal/session/varying.go to say which parts of the command's answer vary between runs.
func TestUpdateTriesEachCommand(t *testing.T) {
	t.Parallel()
	var tried []string
	for _, m := range typedLine.FindAllStringSubmatch(readRepoFile(t, updateData+"commands.park"), -1) {
		tried = append(tried, repl.Parse(m[2]).Name())
	}
	names := commandNames(t)
	for _, name := range names {
		if !slices.Contains(tried, name) {
			t.Errorf("%scommands.park lacks the command %s", updateData, name)
		}
	}
	if len(names) < 30 {
		t.Errorf("help lists only %q", names)
	}
}

func commandNames(t *testing.T) (names []string) {
	t.Helper()
	var help bytes.Buffer
	engine := repl.Engine{Node: readyNode{}}
	if err := engine.Exec(context.Background(), repl.Parse("help"), repl.Options{Format: repl.JSON}, &help, &help); err != nil {
		t.Fatal(err)
	}
	for _, name := range gjson.Get(help.String(), "commands.#.name").Array() {
		names = append(names, name.Str)
	}
	return names
}

// readyNode is a stub with just enough methods for "help".
type readyNode struct{ repl.Node }

func (readyNode) Name() string { return "larry" }

func (readyNode) Ready() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

// A session rewritten by --update must pass when played again. This covers every command under both ledgers, with text
// and JSON field expectations.
func TestUpdatedSessionsPlay(t *testing.T) {
	testkit.NeedsLong(t, "races the timeouts of real processes, such as those of cookie rotate")
	t.Parallel()
	for _, name := range []string{"commands", "faults"} {
		for _, ledger := range []string{node.Ledger, node.RaftLedger} {
			for kind, outdated := range map[string]string{"words": "outdated", "fields": ".@this = 0"} {
				t.Run(name+"/"+ledger+"/"+kind, func(t *testing.T) {
					t.Parallel()
					text := readRepoFile(t, updateData+name+".park")
					file := sessionFile(t, typedLine.ReplaceAllStringFunc(text, func(line string) string {
						if kind == "words" && silentStep.MatchString(line) {
							return line
						}
						return typedLine.ReplaceAllString(line, "$1\n   "+outdated+"\n   raft: "+outdated)
					}))
					startDemo(t, "--update", "--ledger", ledger, file).awaitExit(t, 0)
					updated, err := os.ReadFile(file)
					if err != nil || t.Failed() {
						t.Fatal(err)
					}
					for range 2 {
						wantPass(t, file, "--ledger", ledger)
					}
					if kind == "words" {
						wantFacts(t, text, string(updated), ledger)
					} else if want := `"plate":"`; !strings.Contains(string(updated), want) || strings.Contains(string(updated), `"plate":...`) {
						t.Errorf("the update has not kept the plates:\n%s", updated)
					}
				})
			}
		}
	}
}

// wantFacts checks that --update kept the important part of each answer. In the original session, a comment after each
// command quotes the text that the updated session must still expect.
func wantFacts(t *testing.T, session, updated, ledger string) {
	t.Helper()
	expectations := typedLine.Split(updated, -1)[1:]
	for i, m := range typedLine.FindAllStringSubmatch(session, -1) {
		if !strings.Contains(strings.Join(strings.Fields(expectations[i]), " "), m[3]) {
			t.Errorf("with %s, the update of %s has not kept %q:%s", ledger, m[1], m[3], expectations[i])
		}
	}
}
