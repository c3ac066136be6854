package slides

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/cmd/internal/session"
	"parking/node/lab/watch"
)

// A lesson must be playable from the live page alone, without a terminal.
func TestViewerPlaysLesson(t *testing.T) {
	p := New(&session.Script{IsLesson: true}, new(watch.Hub))
	// read returns the current slide once it's waiting for the viewer.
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
	choice := &session.Question{Text: "What happens?", Result: "Nothing.", Choices: []session.Choice{
		{Text: "`read` fails", Reason: "It needs *no* vehicle."}, {Text: "Nothing", Reason: "Right."},
	}}
	open := &session.Question{Text: "And now?", Result: "Still nothing."}
	ended := make(chan error)
	go func() {
		for _, c := range []session.Scene{
			{Title: "A lesson"}, {Command: "\x1b[38;5;1mstart larry\x1b[0m", IsOpening: true},
			{Explanation: "A [node](../x.md) is a *process*<script>.\n"}, {EndsSlide: true}, {Prediction: choice},
			{Prose: "1 < 2,"}, {Prose: "and so on."}, {Node: "larry", Command: "read"}, {Answer: "nothing\n"},
			{Node: "larry", Command: "await members 1"}, {Answer: "ok\n"},
			{Result: choice}, {EndsSlide: true, NextHeading: "Next"}, {Explanation: "## Next\n"},
			{Prediction: open, Then: "larry> spaces\nkill gary\n"}, {Node: "larry", Command: "spaces", Follows: true},
			{Answer: "3 free\n"}, {Result: open}, {EndsSlide: true},
		} {
			if err := p.Show(t.Context(), c); err != nil {
				ended <- fmt.Errorf("%+v: %w", c, err)
				return
			}
		}
		ended <- nil
	}()
	for _, want := range []struct{ shown, typed string }{
		{"1, part 0: <p>A node is a <em>process</em><!-- raw HTML omitted -->.</p>", ""},
		{`2, part 0: <p>What happens?</p> <button value="1"><span><code>read</code> fails</span></button><button value="2"><span>Nothing</span></button>`, "1"},
		{"3, part 0: <p>What happens?</p> read fails 1 &lt; 2, and so on. read", ""},
		{"4, part 1: read fails Not quite. It needs <em>no</em> vehicle. <p>Nothing.</p> Next read: nothing", ""},
		{`5, part 1: Next <p>And now?</p> <input aria-label="Your prediction" placeholder="your prediction, in your own words"` +
			` autocomplete="off"> spaces kill gary read: nothing`, "3 spaces"},
		{"6, part 2: Next 3 spaces <p>Still nothing.</p> spaces: 3 free", ""},
	} {
		s := read()
		parts := []string{fmt.Sprintf("%d, part %d:", s.Shown, s.Part), s.Heading, s.Question, s.Choices, s.Prediction, s.Judgement, s.Result}
		parts = append(parts, s.Text, s.Command, s.Then, s.Section)
		if s.Last != nil {
			parts = append(parts, s.Last.Command+":", s.Last.Answer)
		}
		if got := strings.Join(strings.Fields(strings.Join(parts, " ")), " "); got != want.shown || s.Session != "A lesson" {
			t.Errorf("the page of %q shows\n%s, want\n%s", s.Session, got, want.shown)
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

func TestEndOfLesson(t *testing.T) {
	for err, want := range map[error]string{nil: "<p>Try it.</p>\n", session.ErrCastChanged: ""} {
		p := New(&session.Script{IsLesson: true}, new(watch.Hub))
		p.Task = "Try it."
		if p.Finish(session.Report{Err: err}, true, ""); p.slide.Text != want {
			t.Errorf("after the error %v, the page says %q, want %q", err, p.slide.Text, want)
		}
	}
}

// The closing message must invite more commands only if a node is still running.
func TestEndOfSession(t *testing.T) {
	for hasNodes, want := range map[bool]string{true: SessionOver, false: "The session is over and all nodes have stopped."} {
		p := New(&session.Script{}, new(watch.Hub))
		p.Finish(session.Report{}, hasNodes, "")
		if p.slide.Outcome != want {
			t.Errorf("the page says %q, want %q", p.slide.Outcome, want)
		}
	}
}
