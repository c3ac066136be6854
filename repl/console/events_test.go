package console

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/wait"
	"parking/repl"
)

// lateEvent is a session whose only event arrives 20 ms after the subscription.
type lateEvent struct{ repl.Session }

func (lateEvent) Watch(ctx context.Context, _ repl.Options) func(func(string)) error {
	return func(show func(string)) error {
		if wait.For(ctx, 20*time.Millisecond) {
			show("gate 1 crashed")
		}
		<-ctx.Done()
		return ctx.Err()
	}
}

// A script must not miss an event that arrives just after its last command finishes.
func TestScriptWaitsForLastEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shown []string
		terminal := &Terminal{Remarks: &remarkWriter{show: func(line string) { shown = append(shown, line) }}}
		terminal.Commands = []string{"events on"}
		if err := New(terminal, Node{Name: "larry", Session: lateEvent{}}).runScript(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(shown, []string{"gate 1 crashed"}) {
			t.Errorf("the script showed %q", shown)
		}
	})
}
