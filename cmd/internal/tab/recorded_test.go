package tab

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
)

// recorded is a captured answer. It doubles as a fake cluster that gives this answer to every command.
type recorded struct {
	repl.Session
	file, command, text, document string
}

func (a recorded) Exec(_ context.Context, _ repl.CommandLine, opt repl.Options, out, _ io.Writer) error {
	if opt.Document != nil {
		fmt.Fprint(opt.Document, a.document)
	}
	_, err := fmt.Fprint(out, a.text)
	return err
}

func (a recorded) Start(context.Context, []string, []string) error   { return nil }
func (a recorded) End(context.Context, string, session.Ending) error { return nil }
func (a recorded) Shell(name string) *repl.Shell                     { return &repl.Shell{Session: a, Name: name} }
func (a recorded) Running() []string                                 { return nil }
func (a recorded) Check() error                                      { return nil }

func (a recorded) meets(t *testing.T, expectation string) bool {
	script, err := session.Parse("x.park", strings.NewReader("start a\na> status\n   "+expectation))
	if err != nil {
		return false
	}
	opt := session.DefaultOptions()
	opt.Show = session.ShowNothing
	return session.Play(t.Context(), opt, script, a, node.Ledger).Err == nil
}

// A recorder sits between a player and its nodes, and captures their answers.
type recorder struct {
	*nodes
	repl.Session
	answers *[]recorded
}

func (r recorder) Shell(name string) *repl.Shell {
	r.Session = r.find(name)
	return &repl.Shell{Session: r, Name: name, SaveDir: os.DevNull}
}

func (r recorder) Exec(ctx context.Context, line repl.CommandLine, opt repl.Options, _, _ io.Writer) error {
	var text, document bytes.Buffer
	opt.Color, opt.Document = false, &document
	err := r.Session.Exec(ctx, line, opt, &text, &text)
	if err != nil {
		repl.WriteFailure(err, opt, &text, &text)
		repl.WriteFailure(err, repl.Options{Format: repl.JSON}, &document, io.Discard)
	}
	if line.Name() != "resume" && json.Valid(document.Bytes()) { // "resume" runs in another goroutine, so appending would race
		*r.answers = append(*r.answers, recorded{command: line.Name(), text: text.String(), document: document.String()})
	}
	return err
}

func glob(patterns ...string) (files []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern) // fails only if the pattern is malformed
		files = append(files, found...)
	}
	return files
}

var expectedWords = regexp.MustCompile(`(?m)^!? ?[a-z0-9-]+> (.*)\n((?:  +.*\n)+)`)

// readExpectations returns the text expectations in files, keyed by command name.
func readExpectations(t *testing.T, files []string) map[string][]string {
	expected := make(map[string][]string)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range expectedWords.FindAllStringSubmatch(string(text), -1) {
			name := repl.Parse(m[1]).Name()
			for line := range strings.Lines(m[2]) {
				line, _, _ = strings.Cut(line, " #")
				line = strings.Join(strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "raft:")), " ")
				if line != "" && line[0] != '.' && !slices.Contains(expected[name], line) {
					expected[name] = append(expected[name], line)
				}
			}
		}
	}
	return expected
}

// record plays a session in virtual time and returns its answers. Sessions outside testdata may fail partway, since the
// simulated nodes don't support every feature.
func record(t *testing.T, file string) (answers []recorded) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	script, err := session.Parse(file, bytes.NewReader(text))
	if errors.Is(err, session.ErrNoSession) {
		return nil
	} else if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		ledger := cmp.Or(script.Ledger, node.Ledger)
		nodes, err := newNodes(ledger, watch.NewLocalHub(func(*watch.Event) {}))
		if err != nil {
			t.Fatal(err)
		}
		defer time.Sleep(15 * time.Second) // let memberlist's pending probes time out, or synctest panics
		defer nodes.close()
		opt := session.DefaultOptions()
		opt.AnyAnswer, opt.Show = true, func(ctx context.Context, _ session.Scene) error { wait.For(ctx, typingTime); return nil }
		r := session.Play(t.Context(), opt, script, recorder{nodes: nodes, answers: &answers}, ledger)
		if r.Err != nil && strings.HasPrefix(file, "testdata") {
			t.Error(r.Err)
		}
	})
	for i := range answers {
		answers[i].file = file
	}
	return answers
}
