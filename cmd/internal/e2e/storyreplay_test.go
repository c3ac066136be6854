package e2e

import (
	"context"
	"strings"
	"testing"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/repl"
)

// replayStory plays a session on simulated nodes, then plays and returns its story.
func replayStory(t *testing.T, ledger, text string) (story string) {
	inVirtualTime(t, func(t *testing.T) {
		var c crowd
		play := func(text string) {
			script, err := session.Parse("story.park", strings.NewReader(text))
			if err != nil {
				t.Fatalf("parsing the script: %v\n%s", err, text)
			}
			opt := session.DefaultOptions()
			opt.Show = session.ShowNothing
			opt.Observer = &epilogue{nodes: &c.nodes, run: func(ctx context.Context) (err error) {
				c.story, err = c.ask(ctx, c.awake()[0], "story", repl.Table)
				return err
			}}
			if err := simulate(t, script, opt, ledger); err != nil {
				t.Fatalf("playing the script: got %v, want success\n%s", err, text)
			}
		}
		play(text)
		story = c.story
		play(story)
	})
	return story
}

// A story repeats a fault that was typed with "*" as one command, and its heals too, while nodes come and go.
func TestStoryOfWildcardLinks(t *testing.T) {
	t.Parallel()
	const text = `start a b c d
a> await members 4
a> link * delay 40ms
a> track_entry ONE 1
start e
a> await members 5
b> link *>c dup 5% --keep
kill d
a> await members 4
a> heal b>*
a> link c<>* cut
stop e
a> heal *
`
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(ledger, func(t *testing.T) {
			story := replayStory(t, ledger, text)

			var got []string
			for line := range strings.Lines(story) {
				if _, command, _ := strings.Cut(line, "> "); strings.HasPrefix(command, "link") || strings.HasPrefix(command, "heal") {
					got = append(got, strings.TrimSpace(command))
				}
			}
			const want = "link * delay 40ms; link *>c dup 5% --keep; heal b>*; link c<>* cut; heal *<>*"
			if got := strings.Join(got, "; "); got != want {
				t.Errorf("the story's faults and heals: got %q, want %q\n%s", got, want, story)
			}
		})
	}
}
