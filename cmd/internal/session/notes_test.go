package session

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"parking/lot"
	"parking/repl"
)

// parsingNodes is a fake cluster that refuses "track_exit" and accepts any other valid command.
type parsingNodes struct {
	Nodes
	repl.Session
}

func (parsingNodes) Start(context.Context, []string, []string) error { return nil }
func (n parsingNodes) Shell(name string) *repl.Shell                 { return &repl.Shell{Session: n, Name: name} }
func (parsingNodes) Running() []string                               { return nil }
func (parsingNodes) Check() error                                    { return nil }

func (parsingNodes) Exec(_ context.Context, line repl.CommandLine, _ repl.Options, out, _ io.Writer) error {
	if line.Name() == "track_exit" {
		return lot.Refuse(lot.Absent, "it is not in the lot")
	}
	_, err := fmt.Fprintln(out, "ok   spaces 9, for all nodes")
	return err
}

func TestNotes(t *testing.T) {
	const mayBeTypo = "x.park:2: note: this line may be passing only because of a typo "
	const typo = mayBeTypo + `(unknown command gaet; did you mean "gate"?)`
	for script, want := range map[string]string{
		"start a\n! a> gaet 1 enter A\n":                       typo,
		"start a\n! a> gaet 1 enter A\n   error\n":             typo,
		"start a\n! a> gaet 1 enter A\n   .ok = false\n":       typo,
		"start a --ledger raft\na> gaet\n   raft: error ...\n": typo,
		"start a\n! a> track_exit \"A\n":                       mayBeTypo + "(unclosed quote",
		"start a\n! a> time sometimes\n":                       mayBeTypo + `("time" is on or off`,
		"start a\n! a> gaet 1 enter A\n   unknown command\n":   "",
		"start a\n! a> gaet 1 enter A\n   .code = \"usage\"\n": "",
		"start a\n! a> track_exit A\n":                         "",

		"start a --ledger raft\na> read\n   wrong\n   raft: ok\n": "x.park:3: note: this line is never checked",
		"start a --ledger crdt\na> read\n   raft: wrong\n":        "x.park:3: note: this line is never checked",
		"start a\na> read\n   ok\n   raft: wrong\n":               "",
	} {
		s, err := Parse("x.park", strings.NewReader(script))
		if err != nil {
			t.Fatal(err)
		}
		var notes []string
		opt := DefaultOptions()
		opt.Show, opt.Note = ShowNothing, func(line string) { notes = append(notes, line) }
		r := Play(t.Context(), opt, s, parsingNodes{}, s.Ledger)
		if r.Err != nil || len(notes) != min(1, len(want)) || !strings.HasPrefix(strings.Join(notes, ""), want) {
			t.Errorf("%q ends with %v and the notes %q, want %q", script, r.Err, notes, want)
		}
	}
}

// A command prefixed with "?" may succeed or be refused, but its expectations must hold either way.
func TestOptionalRefusal(t *testing.T) {
	for script, passes := range map[string]bool{
		"? a> track_exit A\n? a> read\n":       true,
		"? a> track_exit A\n   not in the lot": true,
		"? a> track_exit A\n   ok\n":           false,
		"a> track_exit A\n":                    false,
	} {
		s, err := Parse("x.park", strings.NewReader("start a\n"+script))
		if err != nil {
			t.Fatal(err)
		}
		opt := DefaultOptions()
		opt.Show = ShowNothing
		if r := Play(t.Context(), opt, s, parsingNodes{}, "crdt"); (r.Err == nil) != passes {
			t.Errorf("%q ends with %v", script, r.Err)
		}
	}
}
