package repl

import (
	"fmt"
	"strings"
	"testing"

	"parking/node/event"
	"parking/node/event/news"
)

// Commands and their answers must be published for the live page, with long answers truncated.
func TestTypedHasCommandsAndAnswers(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		var commands event.Topic[news.Typed]
		var got []news.Typed
		defer commands.Attach(func(e news.Typed) { got = append(got, e) })()
		larry.mustExec("set spaces 200")
		larry.Typed = &commands
		larry.mustExec("track_entry MINE 1")
		larry.mustExec("read")
		_, _, _ = larry.exec("track_exit YOURS 1")
		for i := range 150 {
			larry.mustExec(fmt.Sprintf("track_entry X%d 1", i))
		}
		larry.mustExec("read")
		if len(got) != 154 {
			t.Fatalf("%d commands were announced, want 154", len(got))
		}
		if list := got[1]; list.Line != "read" || list.Failed || !strings.Contains(list.Answer, "\n") || !strings.Contains(list.Answer, "MINE") {
			t.Errorf("read was announced as %+v", list)
		}
		if refused := got[2]; !refused.Failed || !strings.Contains(refused.Answer, "YOURS is not in the lot") {
			t.Errorf("a refused command was announced as %+v", refused)
		}
		if long := got[153]; len(long.Answer) > maxCapturedBytes || len(long.Answer) < maxCapturedBytes-100 {
			t.Errorf("%d bytes of a long answer were announced, want about %d", len(long.Answer), maxCapturedBytes)
		}
	})
}

// The answer to "ui" contains the live page's key, so it must not be published.
func TestTypedHasNoKey(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.Typed = new(event.Topic[news.Typed])
		var got []news.Typed
		defer larry.Typed.Attach(func(e news.Typed) { got = append(got, e) })()
		if out := larry.mustExec("ui"); !strings.Contains(out, "key=") {
			t.Errorf("ui answers %q", out)
		}
		if len(got) != 1 || got[0].Line != "ui" || got[0].Answer != "" {
			t.Errorf("ui was announced as %+v", got)
		}
	})
}
