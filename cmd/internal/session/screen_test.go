package session

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
)

type timedScreen struct {
	bytes.Buffer
	times []time.Time
}

func (s *timedScreen) Write(b []byte) (int, error) {
	s.times = append(s.times, time.Now())
	return s.Buffer.Write(b)
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen timedScreen
		began := time.Now()
		tr := &Screen{Out: &screen, Pace: time.Second}
		_ = tr.Show(t.Context(), Scene{Node: "larry", Command: "read"})
		if got, want := screen.String(), "larry> read\n"; got != want {
			t.Errorf("the screen shows %q, want %q", got, want)
		}
		var after []time.Duration
		for _, at := range screen.times {
			after = append(after, at.Sub(began))
		}
		// One write for the prompt, one for each of four keys, and one for Enter.
		if want := "[1s 1.05s 1.1s 1.15s 1.2s 1.2s]"; fmt.Sprint(after) != want {
			t.Errorf("it did so after %v, want %v", after, want)
		}
	})
}

// The Pause callback must receive the number of characters shown since the last pause, excluding spaces and colour codes.
func TestPauseForReaders(t *testing.T) {
	var letters []int
	s := &Screen{Out: new(bytes.Buffer), Pause: func(_ context.Context, n int) { letters = append(letters, n) }}
	for _, c := range []Scene{{Title: "A lot."}, {}, {Node: "larry", Command: "read"}, {Answer: " A 1   \x1b[31mgary\x1b[0m\n é\n"}, {Prose: "End"}} {
		_ = s.Show(t.Context(), c)
	}
	if want := []int{0, len("Alot."), len("larry>read" + "A1gary" + "e")}; !slices.Equal(letters, want) {
		t.Errorf("the pauses are for %v letters, want %v", letters, want)
	}
}

func TestContextEndsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		tr := &Screen{Out: new(bytes.Buffer), Pace: time.Hour}
		_ = tr.Show(ctx, Scene{Node: "larry", Command: strings.Repeat("x", 1000)})
		if took := time.Since(began); took != time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func TestEventsNeverInterruptLines(t *testing.T) {
	var screen bytes.Buffer
	tr := &Screen{Out: &screen}
	var events sync.WaitGroup
	tr.Next = func(ctx context.Context) error {
		events.Go(func() { _ = tr.Show(ctx, Scene{Event: "while typed"}) })
		time.Sleep(time.Millisecond) // give the event a chance to interrupt the line
		return nil
	}
	for _, c := range []Scene{{Event: "before"}, {Node: "larry", Command: "gates"}, {Event: "while waited for"}, {Answer: "row 1\nrow 2\n"}, {Event: "after"}} {
		_ = tr.Show(t.Context(), c)
		events.Wait()
	}
	want := "before\nlarry> gates\nwhile typed\nwhile waited for\nrow 1\nrow 2\nafter\n"
	if screen.String() != want {
		t.Errorf("the screen shows\n%s\nwant\n%s", screen.String(), want)
	}
}

func TestConcurrentEventsKeepLinesIntact(t *testing.T) {
	var screen bytes.Buffer
	tr := &Screen{Out: &screen}
	var all sync.WaitGroup
	for _, name := range []string{"larry", "gary", "harry"} {
		all.Go(func() {
			for range 200 {
				_ = tr.Show(t.Context(), Scene{Event: name + " tells"})
			}
		})
	}
	for range 200 {
		_ = tr.Show(t.Context(), Scene{Node: "moe", Command: "read"})
		_ = tr.Show(t.Context(), Scene{Answer: "an answer\n"})
	}
	all.Wait()
	for line := range strings.Lines(screen.String()) {
		switch line {
		case "larry tells\n", "gary tells\n", "harry tells\n", "moe> read\n", "an answer\n":
		default:
			t.Fatalf("a line is %q", line)
		}
	}
}

func TestColoursOfScreenAndRecording(t *testing.T) {
	for _, onScreen := range []bool{false, true} {
		file := filepath.Join(t.TempDir(), "x.cast")
		rec, err := Record(RecordConfig{Path: file, Color: !onScreen})
		if err != nil {
			t.Fatal(err)
		}
		var screen bytes.Buffer
		tr := &Screen{Out: &screen, Color: onScreen, Record: rec}
		_ = tr.Show(t.Context(), Scene{Node: "larry", Command: "read"})
		if err := rec.Close(true); err != nil {
			t.Fatal(err)
		}
		recorded, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(screen.String(), "\x1b["); got != onScreen || text.StripEscape(screen.String()) != "larry> read\n" {
			t.Errorf("the screen shows %q", screen.String())
		}
		if got := bytes.Contains(recorded, []byte(`\u001b[`)); got == onScreen {
			t.Errorf("the recording has %s", recorded)
		}
	}
}

func TestClockOfRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "x.cast")
		rec, err := Record(RecordConfig{Path: file, Title: "T", Width: 80, Height: 24, Term: "xterm", Shell: "/bin/sh", Pace: 2 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		tr := &Screen{Out: new(bytes.Buffer), Pace: time.Minute, Record: rec}
		tr.Next = func(context.Context) error { time.Sleep(time.Hour); return nil } // time spent waiting for a key isn't recorded
		_ = tr.Show(t.Context(), Scene{Prose: "Ü"})                                 // recorded at 2 s, per RecordConfig.Pace
		_ = tr.Show(t.Context(), Scene{Command: "ab"})
		time.Sleep(time.Second) // time spent running a command is recorded
		_ = tr.Show(t.Context(), Scene{Answer: "über\n"})
		if err := rec.Close(true); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		want := `{"version":2,"width":80,"height":24,"timestamp":946684800,"title":"T","env":{"SHELL":"/bin/sh","TERM":"xterm"}}
[2,"o","Ü\r\n"]
[4.08,"o","a"]
[4.16,"o","b"]
[4.16,"o","\r\n"]
[5.16,"o","über\r\n"]
[8.16,"o",""]
`
		if string(got) != want {
			t.Errorf("the recording is\n%s\nwant\n%s", got, want)
		}
	})
}

// Pausing for the audience before "await" would distort the time that it reports, so the screen must skip that pause
// unless the previous step failed.
func TestAwaitFollowsAtOnce(t *testing.T) {
	var waits []string
	s := &Screen{Out: io.Discard}
	for _, c := range []Scene{
		{Command: "pause larry"}, {Command: "await members 2"}, {Command: "members"}, {Failure: "wrong"}, {Command: "await members 3"}, {Command: "await converged"},
	} {
		s.Pause = func(context.Context, int) { waits = append(waits, "pause before "+c.Command) }
		s.Next = func(context.Context) error { waits = append(waits, "key"); return nil }
		if err := s.Show(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	const want = "pause before pause larry, key, pause before members, key, pause before await members 3, key"
	if got := strings.Join(waits, ", "); got != want {
		t.Errorf("the screen has waited for: %s\nwant: %s", got, want)
	}
}

func TestRecordingPausesLikeTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pace = 400 * time.Millisecond
		rec := &Recording{cfg: RecordConfig{Pace: pace, FitsPauses: true}}
		recorder := &Screen{Out: io.Discard, Record: rec}
		terminal := &Screen{Out: io.Discard, Pace: pace}
		terminal.Pause = func(_ context.Context, letters int) { time.Sleep(time.Duration(letters) * ReadingTime) }
		scenes := []Scene{
			{Prose: "A title."},
			{Node: "larry", Command: "verdict"},
			{Answer: strings.Repeat("kept ", 100)},
			{Node: "larry", Command: "await converged"},
			{Prose: "The end."},
		}
		began := time.Now()
		for _, screen := range []*Screen{recorder, terminal} {
			for _, scene := range scenes {
				if err := screen.Show(t.Context(), scene); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got, want := rec.now(), time.Since(began); got != want {
			t.Errorf("the recording lasts %v, want %v", got, want)
		}
	})
}

func TestClear(t *testing.T) {
	for canClear, want := range map[bool]string{true: ClearCode, false: "only works in a terminal\n"} {
		var out strings.Builder
		rec := &Recording{cfg: RecordConfig{Path: "x.cast"}}
		screen := &Screen{Out: &out, CanClear: canClear, Record: rec}
		if err := screen.Show(t.Context(), Scene{Node: "larry", Command: "clear"}); err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, %v; want it to end in %q", out.String(), err, want)
		}
		if cast := rec.renderCast(); !bytes.Contains(cast, []byte("[2J")) {
			t.Errorf("the recording isn't cleared:\n%s", cast)
		}
	}
}
