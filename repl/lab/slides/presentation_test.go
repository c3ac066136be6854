package slides

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/node/lab/watch"
	"parking/repl/lab/session"
)

// A viewer of the page plays a lesson without a terminal.
func TestViewerPlaysLesson(t *testing.T) {
	script, err := session.Parse("x.park", strings.NewReader("start larry\nlarry> read\n"))
	if err != nil {
		t.Fatal(err)
	}
	p := New(script, new(watch.Hub))
	// read returns the slide as soon as it waits for a viewer.
	read := func() (s watch.Slide) {
		t.Helper()
		for late := time.Now().Add(30 * time.Second); !s.Waits; time.Sleep(time.Millisecond) {
			if time.Now().After(late) {
				t.Fatalf("the page waits for nobody: %+v", s)
			}
			p.mu.Lock()
			s = p.slide
			p.mu.Unlock()
		}
		return s
	}
	ended := make(chan error)
	go func() {
		for _, c := range []session.Scene{
			{Title: "A lesson"}, {Explanation: "A [node](../x.md) is a *process*<script>.\n"}, {Prediction: "What happens?"},
			{Prose: "1 < 2,"}, {Prose: "and so on."}, {Command: "\x1b[38;5;1mstart larry\x1b[0m"},
			{Node: "larry", Command: "await members 1"}, {Answer: "ok\n"},
			{Node: "larry", Command: "read"}, {Answer: "nothing\n"}, {Failure: "x.park:2: wrong"},
			{Result: "Nothing."}, {Explanation: "## Next\n"},
		} {
			if err := p.Show(t.Context(), c); err != nil {
				ended <- fmt.Errorf("%+v: %w", c, err)
				return
			}
		}
		ended <- nil
	}()
	for _, want := range []struct{ shown, typed string }{
		{"A lesson: <p>A node is a <em>process</em><!-- raw HTML omitted -->.</p>\n\n | <p>What happens?</p>\n | ", "it reads"},
		{"A lesson: 1 &lt; 2,\nand so on.\n | <p>What happens?</p>\n | start larry", ""},
		{"A lesson: 1 &lt; 2,\nand so on.\n | <p>What happens?</p>\n | read", ""},
		{"A lesson:  | <p>What happens?</p>\n | it reads <p>Nothing.</p>\n read: nothing\n x.park:2: wrong", ""},
	} {
		s := read()
		got := s.Session + ": " + s.Text + " | " + s.Question + " | " + s.Command
		if s.Result != "" {
			got += fmt.Sprint(s.Prediction, " ", s.Result, " ", s.Last.Command, ": ", s.Last.Answer, " ", s.Last.Failure)
		}
		if got != want.shown {
			t.Errorf("the page shows\n%q, want\n%q", got, want.shown)
		}
		p.Next(s.Number-1, "a press on an old slide")
		p.Next(s.Number, want.typed)
		p.Next(s.Number, "a second press")
	}
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Error("the lesson has not ended")
	}
}

// At the end, the page offers other commands only if a node can answer them.
func TestEndOfSession(t *testing.T) {
	for hasNodes, want := range map[bool]string{true: SessionOver, false: "The session is over, and no node runs any more."} {
		p := New(&session.Script{}, new(watch.Hub))
		p.Finish(session.Report{}, hasNodes)
		if p.slide.Outcome != want {
			t.Errorf("the page says %q, want %q", p.slide.Outcome, want)
		}
	}
}
