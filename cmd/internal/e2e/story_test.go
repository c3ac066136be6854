//go:build long

package e2e

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"parking/cmd/internal/session"
	"parking/node/testkit"
	"parking/repl"
)

// play runs a session with real processes, and returns the output of "story" at its end.
func play(t *testing.T, name, text string) (story string) {
	t.Helper()
	playSlots <- struct{}{}
	defer func() { <-playSlots }()
	script, err := session.Parse(name, strings.NewReader(text))
	if err != nil {
		t.Fatalf("parsing the session %s: %v\n%s", name, err, text)
	}
	temp := testkit.ShortDir(t)
	var transcript, answer strings.Builder
	cfg := session.DefaultConfig()
	cfg.Exe, cfg.Env, cfg.Temp, cfg.Show = parking, testkit.Env(t), temp, (&session.Screen{Out: &transcript}).Show
	player, err := session.Open(cfg, script)
	if err != nil {
		t.Fatal(err)
	}
	err = player.Play(t.Context()).Err
	if err == nil {
		err = player.Group.Running()[0].Client.Exec(t.Context(), repl.Parse("story"), repl.Options{Format: repl.Table}, &answer, &transcript)
	}
	if err = errors.Join(err, player.Close()); err != nil {
		t.Fatalf("%v\n%s\nThe session is\n%s", err, transcript.String(), text)
	}
	return answer.String()
}

// The script that "story" writes must pass when played, and must keep the original session's "--ledger raft" flag.
func TestStories(t *testing.T) {
	t.Parallel()
	for _, start := range []string{"move", "partition", "partition --ledger raft", "pause", "restart"} {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			name, flags, _ := strings.Cut(start, " ")
			text := regexp.MustCompile(`(?m)^start .*`).ReplaceAllString(sessionText(t, name), "$0 "+flags)
			story := play(t, name+".park", text)
			if !strings.Contains(story, flags) {
				t.Errorf("no start has %s in\n%s", flags, story)
			}
			play(t, "story.park", story)
		})
	}
}

// A story must reproduce faults injected with --keep, even if a node restarts while one is active, or a link is healed
// while both of its nodes are dead.
func TestStoryOfKeptFaults(t *testing.T) {
	t.Parallel()
	story := play(t, "kept.park", `start ann ben cay
ann> await members 3
ann> isolate ann --keep
ann> track_entry ONE 1
kill ben
restart ben
ben> track_entry TWO 1
cay> await vehicle TWO
ben> heal
ben> await converged
cay> link ann<>ben cut --keep
kill ann
kill ben
cay> heal
restart ann
restart ben
ann> await members 3
`)
	if !regexp.MustCompile(`(?s)isolate ann --keep\n.*restart ben\n.*> heal\n.*cut --keep\n.*> heal\n.*restart ann\n`).MatchString(story) {
		t.Errorf("the story is\n%s", story)
	}
	play(t, "story.park", story)
}
