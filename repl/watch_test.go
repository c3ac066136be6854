package repl

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
)

type failingSession struct {
	Session
	err error
}

func (s failingSession) Exec(context.Context, CommandLine, Options, io.Writer, io.Writer) error {
	return s.err
}

func TestWatchOnScreenSurvivesOnlyRefusals(t *testing.T) {
	refusal := lot.Refuse(lot.Unreachable, "no quorum")
	for name, c := range map[string]struct {
		command string
		err     error
		repeats bool
	}{
		"refusal":                   {"read", refusal, true},
		"usage error":               {"read", lot.Refuse(lot.Usage, "bad argument"), false},
		"no such gate":              {"read", lot.Refuse(lot.Range, "gate 9"), false},
		"dead node":                 {"read", errors.Join(refusal, ErrGone), false},
		"dead node behind a prefix": {"gary> read", nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestShell(Options{Format: Table})
			s.Session = failingSession{err: c.err}
			s.IsPrompt = true
			s.Size = func() (int, int) { return 80, 24 }
			s.Connect = func(context.Context, string) (Session, func(), error) { return nil, nil, refusal }
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			err := s.Exec(ctx, "watch "+c.command)
			repeated := strings.Count(s.out.String(), "error: no quorum") == 3
			if repeated != c.repeats || (err == nil) != c.repeats {
				t.Errorf("%s: got %v after %q", name, err, s.out.String())
			}
		})
	}
}

// A script can reach other nodes just like a prompt, but nobody is there to interrupt a "watch" that keeps failing.
func TestWatchInScriptStopsAtRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, _ := newVisitor()
		refusal := lot.Refuse(lot.Unreachable, "no quorum")
		s.Session = failingSession{err: refusal}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()

		if err := s.Exec(ctx, "watch read"); !errors.Is(err, refusal) {
			t.Errorf("watching a refused command in a script: got %v, want %v", err, refusal)
		}
	})
}
