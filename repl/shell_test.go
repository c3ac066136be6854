package repl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
)

// echo is a fake Session that records each line and echoes it back, except that "gates" fails, "members" blocks until
// ctx is done, "kill-node" returns ErrDie and "status" prints three lines.
type echo struct {
	lines []string
	opt   Options // options of the latest Exec call
}

func (e *echo) Exec(ctx context.Context, typed CommandLine, opt Options, out, remarks io.Writer) error {
	line := typed.Text
	e.lines, e.opt = append(e.lines, line), opt
	switch line := strings.TrimSpace(line); {
	case strings.HasPrefix(line, "gates"):
		return lot.Refuse(lot.Timeout, "no gates")
	case strings.HasPrefix(line, "members"):
		<-ctx.Done()
		return lot.Refuse(lot.Refused, "interrupted")
	case strings.HasPrefix(line, "kill-node"):
		return ErrDie
	case line == "status":
		fmt.Fprintln(out, "one\ntwo\nthree")
		return nil
	}
	fmt.Fprintf(out, "%s\n", line)
	return nil
}

func (e *echo) Watch(ctx context.Context, _ Options) func(func(string)) error {
	return func(func(string)) error {
		<-ctx.Done()
		return ctx.Err()
	}
}

func (e *echo) Complete(_ context.Context, before string) []Suggestion {
	return []Suggestion{{Text: "echo:" + before}}
}

type testShell struct {
	Shell
	echo         echo
	out, remarks strings.Builder
}

func newTestShell(opt Options) *testShell {
	s := &testShell{}
	s.Shell = Shell{Session: &s.echo, Options: opt, Out: &s.out, Remarks: &s.remarks}
	return s
}

func (s *testShell) mustExec(t *testing.T, text string) {
	t.Helper()
	if err := s.Exec(t.Context(), text); err != nil {
		t.Fatalf("running %q: got %v, want success", text, err)
	}
}

func TestShellSendsCommandsToItsSession(t *testing.T) {
	s := newTestShell(Options{Format: Table})
	for _, line := range []string{`read`, `track_entry "A  B" 1 # so`, ` spaces `, ``, `# nothing`} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Errorf("Exec(%q): unexpected error: %v", line, err)
		}
	}
	checkEqual(t, "what was handed on", strings.Join(s.echo.lines, "|"), "read|track_entry \"A  B\" 1 # so| spaces ")
	for line, want := range map[string]string{
		`raed`: `unknown command raed; did you mean "read"?`, `read "`: `unclosed quote "; close it, as in "ABC 123"`,
		`gates`: "no gates", `quit now`: `too many arguments: "quit" takes none`, `source`: "missing argument: source FILE; for example: source commands.txt",
		`events maybe`: `"events" is on or off, not maybe`, `time`: "missing argument: time on | off; for example: time on",
	} {
		if err := s.Exec(t.Context(), line); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
	if err := s.Exec(t.Context(), "quit"); !errors.Is(err, ErrQuit) {
		t.Errorf("quit: %v", err)
	}
}

func TestRunStopsAtTheFirstFailure(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     "",
		"read\n\n  # a comment\nspaces":        "read|spaces",
		"\ufeffread\nspaces":                   "read|spaces",
		"read\r\nspaces\r\n":                   "read|spaces",
		"read\ngates\nspaces\n":                "read|gates stdin:2: no gates",
		"\n\n# x\n  gates 2\n":                 "gates 2 stdin:4: no gates",
		"read\nquit\nspaces\n":                 "read repl: quit",
		"kill-node\nread\n":                    "kill-node repl: the node is to die now",
		"read\ntrack_entry \"A 1":              "read stdin:2: unclosed quote \"; close it, as in \"ABC 123\"",
		"read\n" + strings.Repeat("x", 1<<17):  "read stdin:2: the line has more than 65536 bytes",
		"read " + strings.Repeat("x", 1<<16-4): "stdin:1: the line has 65537 bytes; 65536 is the most",
	} {
		s := newTestShell(Options{Format: Table})
		var line *LineError
		err := s.Run(t.Context(), "stdin", strings.NewReader(text))
		got := strings.TrimSpace(strings.Join(s.echo.lines, "|"))
		if err != nil {
			got = strings.TrimSpace(got + " " + err.Error())
		}
		if got != want {
			t.Errorf("%.40q: %q, want %q", text, got, want)
		}
		if isLine := errors.As(err, &line); isLine != strings.Contains(want, "stdin:") {
			t.Errorf("%.40q: the error is a LineError: %v", text, isLine)
		}
	}
	broken := errors.New("broken")
	err := newTestShell(Options{}).Run(t.Context(), "f", io.MultiReader(strings.NewReader("read\n"), brokenReader{broken}))
	if !errors.Is(err, broken) || err.Error() != "f:2: broken" {
		t.Errorf("a reader that breaks: %v", err)
	}
	if lot.CodeOf(&LineError{"f", 1, lot.Refuse(lot.Full, "x")}) != lot.Full {
		t.Error("a LineError hides the code")
	}
}

type brokenReader struct{ err error }

func (r brokenReader) Read([]byte) (int, error) { return 0, r.err }

func TestRunEndsWithItsContext(t *testing.T) {
	s := newTestShell(Options{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(ctx, "stdin", strings.NewReader("read\n")); !errors.Is(err, context.Canceled) || len(s.echo.lines) > 0 {
		t.Errorf("%v after %q", err, s.echo.lines)
	}
}

func TestAwaitCommand(t *testing.T) {
	utf16 := func(text string) string {
		return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	}
	for name, c := range map[string]struct {
		input string
		found bool
	}{
		"nothing":           {"", false},
		"only comments":     {"# read\n\n \t\r\n  # spaces", false},
		"after comments":    {"# one\n\nread\nspaces\n", true},
		"no line end":       {"read", true},
		"unknown command":   {"raed\n", true},
		"long script":       {strings.Repeat("# one\n", 5000) + strings.Repeat("read\n", 5000), true},
		"UTF-16":            {utf16("# one\r\nread\r\nspaces\r\n"), true},
		"comment in UTF-16": {utf16("# one\r\n\r\n"), false},
	} {
		replay, found := AwaitCommand(strings.NewReader(c.input))

		if found != c.found {
			t.Errorf("%s: AwaitCommand found a command: %t, want %t", name, found, c.found)
		}
		if got, err := io.ReadAll(replay); err != nil || string(got) != c.input {
			t.Errorf("%s: the replay has %d bytes (%.40q), %v; want the %d of the input", name, len(got), got, err, len(c.input))
		}
	}
}

// A program may wait for the first answer before it writes more, so AwaitCommand must not wait for a second line.
func TestAwaitCommandReturnsAtFirstCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		defer w.Close()
		var returned atomic.Bool
		go func() {
			AwaitCommand(r)
			returned.Store(true)
		}()

		for _, line := range []string{"# one\n", "\n", "read\n"} {
			fmt.Fprint(w, line)
			synctest.Wait()
			if got, want := returned.Load(), line == "read\n"; got != want {
				t.Fatalf("after the line %q, AwaitCommand has returned: %t, want %t", line, got, want)
			}
		}
	})
}

func TestSource(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	leaf := file("leaf", "read\nspaces\n")
	fails := file("fails", "read\n\ngates\nspaces\n")
	s := newTestShell(Options{Format: Table})
	s.Expand = expandHome(dir)
	for _, line := range []string{"source " + leaf, "source ~/leaf"} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Error(err)
		}
	}
	checkEqual(t, "what ran", strings.Join(s.echo.lines, "|"), "read|spaces|read|spaces")
	outer := file("outer", "source "+fails+"\n")
	for line, want := range map[string]string{
		"source " + fails:                fails + ":3: no gates",
		"source " + outer:                outer + ":1: " + fails + ":3: no gates",
		"source nowhere":                 `cannot read the commands in "nowhere": no such file or directory`,
		`source "~/leaf"`:                `cannot read the commands in "~/leaf": no such file or directory`,
		"source " + file("quit", "quit"): "repl: quit",
	} {
		if err := s.Exec(t.Context(), line); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func expandHome(dir string) func(string) (string, error) {
	return func(path string) (string, error) {
		if rest, ok := strings.CutPrefix(path, "~/"); ok {
			return filepath.Join(dir, rest), nil
		}
		return path, nil
	}
}

func TestSourceLimitsTheDepth(t *testing.T) {
	path := filepath.Join(t.TempDir(), "loop")
	if err := os.WriteFile(path, []byte("read\nsource "+path+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newTestShell(Options{Format: Table})
	err := s.Exec(t.Context(), "source "+path)
	if err == nil || !strings.HasSuffix(err.Error(), path+": files source files more than 8 deep") || len(s.echo.lines) != maxSourceDepth {
		t.Errorf("after %d lines: %v", len(s.echo.lines), err)
	}
	if err := s.Exec(t.Context(), "source "+path); !errors.Is(err, lot.Usage) {
		t.Errorf("the second time: %v", err)
	}
}

func TestTimeShowsTheDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestShell(Options{Format: Table})
		for _, line := range []string{"time on", "read", "gates", "", "time off", "spaces"} {
			_ = s.Exec(t.Context(), line)
		}
		checkEqual(t, "answers", s.out.String(), "ok   time on\nread\nok   time off\nspaces\n")
		checkEqual(t, "remarks", s.remarks.String(), "took 0s\ntook 0s\ntook 0s\n")
	})
}

func TestAnswersOfTerminalCommands(t *testing.T) {
	var shows []bool
	for _, opt := range []Options{{Format: Table}, {Format: Table, Width: 80}, {Format: JSON, Width: 80}} {
		s := newTestShell(opt)
		if opt.Width > 0 {
			s.Size = func() (int, int) { return 80, 24 }
		}
		s.Events = func(on bool) { shows = append(shows, on) }
		s.History = func() []string { return []string{"read", `gate 1 enter "A"`} }
		for _, line := range []string{"events off", "events on", "time off", "history", "clear"} {
			if err := s.Exec(t.Context(), line); err != nil {
				t.Errorf("Exec(%q) with format %v and width %d: unexpected error: %v", line, opt.Format, opt.Width, err)
			}
		}
		want := "ok   events off\nok   events on\nok   time off\n    1  read\n    2  gate 1 enter \"A\"\n"
		switch {
		case opt.Format == JSON:
			want = "{\"ok\":true}\n{\"ok\":true}\n{\"ok\":true}\n{\"ok\":true,\"lines\":[\"read\",\"gate 1 enter \\\"A\\\"\"]}\n{\"ok\":true}\n"
		case opt.Width > 0:
			want += ansiClearScreen
		}
		checkEqual(t, "answers", s.out.String(), want)
	}
	if fmt.Sprint(shows) != "[false true false true false true]" {
		t.Errorf("events were switched %v", shows)
	}
	s := newTestShell(Options{Format: JSON})
	for _, line := range []string{"events off", "history"} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Errorf("Exec(%q) on a shell without Events or History: unexpected error: %v", line, err)
		}
	}
	checkEqual(t, "answers", s.out.String(), "{\"ok\":true}\n{\"ok\":true,\"lines\":[]}\n")
}

func TestWatchCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestShell(Options{Format: Table})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := s.Exec(ctx, `watch track_exit "A  B"`); err != nil {
			t.Error(err)
		}
		checkEqual(t, "every 2s for 5s", s.out.String(), strings.Repeat("track_exit \"A  B\"\n", 3))

		s = newTestShell(Options{Format: Table})
		begin := time.Now()
		s.Size = func() (int, int) {
			if time.Since(begin) > 125*time.Millisecond {
				return 20, 3
			}
			return 80, 24
		}
		ctx, cancel = context.WithTimeout(t.Context(), 225*time.Millisecond)
		defer cancel()
		if err := s.Exec(ctx, `watch "50ms" status`); err != nil {
			t.Error(err)
		}
		answer := func(title string, lines ...string) string {
			return "\x1b[2K" + strings.Join(append([]string{title}, lines...), "\n\x1b[2K") + "\n\x1b[J"
		}
		full := answer("every 50ms: status   00:00:05   (Ctrl-C ends)", "one", "two", "three")
		small := answer("every 50ms: status  ", "... 3 lines more")
		checkEqual(t, "in place", s.out.String(), full+"\x1b[4A"+full+"\x1b[4A"+full+ansiClearScreen+small+"\x1b[2A"+small)

		s = newTestShell(Options{Format: Table})
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Exec(ctx, `watch 50ms members`); err != nil {
			t.Errorf("cancelled inside the command: %v", err)
		}
		if err := s.Exec(t.Context(), "watch 50ms quit"); !errors.Is(err, ErrQuit) {
			t.Errorf("watch quit: %v", err)
		}
		for line, want := range map[string]string{
			"watch":            "missing argument: watch [EVERY] COMMAND; for example: watch 500ms gates",
			"watch 500ms":      `missing argument: "watch" needs a command, for example "watch 500ms gates"`,
			"watch watch read": `"watch" watches other commands, for example "watch 500ms gates"`,
			"watch 1ms read":   "every 1ms is too often; 50ms is the least",
			"watch 50ms raed":  `unknown command raed; did you mean "read"?`,
			"watch 50ms gates": "no gates",
		} {
			if err := s.Exec(t.Context(), line); err == nil || err.Error() != want {
				t.Errorf("%s: %v, want %s", line, err, want)
			}
		}
	})
}

// "set ack" must affect only the terminal where it is typed, which sends the value with each later command.
func TestSetAck(t *testing.T) {
	s := newTestShell(Options{Format: Table})
	run := func(line string) error { return s.Exec(t.Context(), line) }
	if err := run("spaces"); err != nil || s.echo.opt.Ack != nil {
		t.Errorf("before: %v, %v", s.echo.opt.Ack, err)
	}
	for _, n := range []int{2, 0} {
		if err := errors.Join(run(fmt.Sprint("set ack ", n)), run("spaces")); err != nil || s.echo.opt.Ack == nil || *s.echo.opt.Ack != n {
			t.Errorf("set ack %d: %v, %v", n, s.echo.opt.Ack, err)
		}
	}
	if err := run("set spaces 3"); err != nil || s.echo.lines[len(s.echo.lines)-1] != "set spaces 3" {
		t.Errorf("set spaces: %q, %v", s.echo.lines, err)
	}
	if slices.Contains(s.echo.lines, "set ack 2") {
		t.Error("set ack was handed on")
	}
	for line, code := range map[string]lot.Code{"set ack x": lot.Usage, "set ack -1": lot.Range, "set ack 32": lot.Range, "set ack": lot.Usage} {
		switch err := run(line); {
		case lot.CodeOf(err) != code:
			t.Errorf("running %q: got error %v, want code %q", line, err, code)
		case *s.echo.opt.Ack != 0:
			t.Errorf("after %q was refused, the session's Ack is %d, want it to stay 0", line, *s.echo.opt.Ack)
		}
	}
}
