//go:build unix

package repl

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/sys/unix"

	"parking/lot"
	"parking/node/wait"
	"parking/repl/lotfile"
)

// pipe runs line in a script whose standard input is stdin, and returns its standard output.
func (a *terminal) pipe(ctx context.Context, line string, stdin io.Reader) (string, error) {
	var out strings.Builder
	s := &Shell{Session: a.Engine, Name: a.node.Name(), Stdin: stdin, Out: &out, Remarks: io.Discard}
	err := s.Exec(ctx, line)
	return out.String(), err
}

func TestLotPassesThroughStreams(t *testing.T) {
	saved := strings.ReplaceAll(exampleLot, "2026-", "2000-") // virtual time starts in 2000
	formatLast := strings.TrimSuffix(strings.Replace(saved, `"format":"parking lot",`, "", 1), "}\n") +
		strings.Repeat(" ", checkedSize) + `,"format":"parking lot"}`
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, input := range []string{formatLast, saved} {
			if text, err := larry.pipe(t.Context(), "load -", iotest.OneByteReader(strings.NewReader(input))); err != nil {
				t.Fatalf(`running "load -": got %q, %v; want success`, text, err)
			}
			text, err := larry.pipe(t.Context(), "save -", nil)

			if _, readErr := lotfile.Read("-", strings.NewReader(text)); err != nil || readErr != nil {
				t.Fatalf(`running "save -": got %q, %v, which "load" answers with %v; want only a saved lot`, text, err, readErr)
			}
			checkEqual(t, `the vehicles from "save -"`, vehicleLines(text), vehicleLines(saved))
		}
	})
}

func TestStaleLotIsNotPrinted(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary, harry := l.startThree("raft")
		gary.crash()
		harry.crash()
		time.Sleep(time.Minute)

		text, err := larry.pipe(t.Context(), "save -", nil)

		if text != "" || lot.CodeOf(err) != lot.Unreachable {
			t.Errorf(`running "save -" without a majority: got %q, %v; want no output and the code unreachable`, text, err)
		}
	})
}

// A cutOffLot is a Session whose node is cut off from the lot.
type cutOffLot struct{ smallLot }

func (s cutOffLot) Exec(ctx context.Context, line CommandLine, opt Options, out, remarks io.Writer) error {
	if line.Text == saveQuery {
		return writeJSON(out, object{{"doubt", isCutOff}})
	}
	return s.smallLot.Exec(ctx, line, opt, out, remarks)
}

// Whatever "save -" has printed by the time it fails, the other end of the pipe must not take it for a lot.
func TestFailedSavePrintsNoLot(t *testing.T) {
	var whole strings.Builder
	_ = smallLot{}.Exec(t.Context(), Parse("read"), Options{}, &whole, nil)
	sessions := []Session{cutOffLot{}, brokenLot{text: strings.Replace(whole.String(), "2000-", "2926-", 1)}}
	for end := range whole.Len() + 1 {
		sessions = append(sessions, brokenLot{text: whole.String()[:end], err: ErrGone})
	}
	for _, session := range sessions {
		var out strings.Builder
		s := &Shell{Session: session, Out: &out, Remarks: io.Discard}

		err := s.Exec(t.Context(), "save -")

		if _, readErr := lotfile.Read("-", strings.NewReader(out.String())); err == nil || readErr == nil {
			t.Fatalf(`running "save -" on %+v: got %q, %v; want an error and no lot`, session, &out, err)
		}
	}
}

// The node has to hold whatever it is sent, so damage that doesn't compress must stay at the terminal.
func TestLargeDamageIsNotSent(t *testing.T) {
	valid := `{"format":"parking lot",`
	for name, c := range map[string]struct {
		start string
		limit int64 // bytes of noise that may be read
	}{
		"early": {valid, checkedSize},
		"late":  {valid + strings.Repeat(" ", checkedSize), longLoadLine},
	} {
		noise := &io.LimitedReader{R: rand.NewChaCha8([32]byte{}), N: longLoadLine}

		err := writeLoadLine(new(strings.Builder), "x", io.MultiReader(strings.NewReader(c.start), noise))

		if read := longLoadLine - noise.N; lot.CodeOf(err) != lot.Usage || read > c.limit {
			t.Errorf("preparing a lot with %s damage: got %v after %d bytes, want a refusal within %d", name, err, read, c.limit)
		}
	}
}

// A reader that was left waiting for a writer would take the data meant for the next "load".
func TestOpeningPipeCanBeInterrupted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()

	err := wait.Abandon(ctx, 10*time.Second, func() error {
		f, err := openPipe(ctx, "the lot", "pipe", path)
		return errors.Join(err, f.Close())
	})

	if err != nil {
		t.Errorf("opening a pipe without a writer after an interrupt: got %v, want it to return", err)
	}
}

func TestLoadLeavesCommandsOnStdin(t *testing.T) {
	for _, line := range []string{"load -", "load /dev/stdin"} {
		err := newTestShell(Options{}).Exec(t.Context(), line)

		if want := "the commands come from there"; lot.CodeOf(err) != lot.Usage || !strings.Contains(err.Error(), want) {
			t.Errorf("running %q without a free standard input: got %v, want a usage error with %q", line, err, want)
		}
	}
}

// A signal must end a "load" that is waiting for a pipe, and release the pipe for the next reader.
func TestLoadOfPipeCanBeInterrupted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- newTestShell(Options{}).Exec(ctx, "load "+path)
		if ctx.Err() == nil {
			t.Error(`"load" returned before the pipe had a writer`)
		}
	}()
	writer, err := os.OpenFile(path, os.O_WRONLY, 0) // returns once "load" has opened the other end
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()

	interrupt()

	if err := <-done; err == nil || err.Error() != "interrupted" {
		t.Errorf(`interrupting "load" on a silent pipe: got %v, want "interrupted"`, err)
	}
	fds := []unix.PollFd{{Fd: int32(writer.Fd()), Events: unix.POLLHUP}}
	const timeout = 10_000 // milliseconds
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		_, err = unix.Poll(fds, timeout)
	}
	if fds[0].Revents == 0 {
		t.Errorf(`polling the pipe after interrupting "load": it still has a reader (error: %v), want none`, err)
	}
}
