package host

import (
	"encoding/json"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"parking/node/testkit"
	"parking/repl/settings"
)

// Logging must not block when nobody reads the output. Excess lines must be dropped, and the loss reported.
func TestLogBufferNeverBlocks(t *testing.T) {
	out, in := io.Pipe()
	l := NewLogBuffer(in, new(settings.Settings))
	for i := range maxBufferedLines + 100 {
		if _, err := io.WriteString(l, "line\n"); err != nil {
			t.Fatal(err)
		}
		// Let the writer goroutine take its first line now. If it did so later, it could free a slot after lines had
		// been dropped.
		if i == 0 {
			testkit.Await(t, "the goroutine to take the first line", func() bool { return len(l.lines) == 0 })
		}
	}
	buf := make([]byte, 64)
	for range 2 { // by the second read, the buffer has room for "last"
		if n, err := out.Read(buf); err != nil || string(buf[:n]) != "line\n" {
			t.Fatal(string(buf[:n]), err)
		}
	}
	go func() {
		_, _ = io.WriteString(l, "last\n")
		l.Close()
		<-l.done
		in.Close()
	}()
	rest, err := io.ReadAll(out)
	if err != nil || !regexp.MustCompile(`\nline\n.* msg="lines of the log are lost" .*lines=\d+\nlast\n$`).Match(rest) {
		t.Errorf("the end is %q, %v", rest[max(0, len(rest)-200):], err)
	}
}

func TestLogBufferReportsLinesLostAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, in := io.Pipe()
		l := NewLogBuffer(in, new(settings.Settings))
		for i := range maxBufferedLines + 3 {
			_, _ = io.WriteString(l, "line\n")
			if i == 0 {
				synctest.Wait() // until the writer goroutine has taken this line and blocked on the pipe
			}
		}
		go func() {
			l.Close()
			<-l.done
			in.Close()
		}()
		text, err := io.ReadAll(out)
		if err != nil || !regexp.MustCompile(`\nline\n.* msg="lines of the log are lost" .*lines=2\n$`).Match(text) {
			t.Errorf("the end is %q, %v", text[max(0, len(text)-200):], err)
		}
	})
}

func TestLostLinesAreReportedAsJSON(t *testing.T) {
	s := settings.Settings{Name: "larry", Cluster: "parking", LogFormat: settings.LogJSON, Level: slog.LevelError}
	var r map[string]any
	text := string((&logBuffer{settings: &s, dropped: 3}).droppedLinesReport())
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatalf("cannot decode the dropped-lines report %q as JSON: %v", text, err)
	}
	if want := "}\n"; !strings.HasSuffix(text, want) {
		t.Errorf("dropped-lines report is %q, want suffix %q", text, want)
	}
	if r["time"] == nil {
		t.Errorf(`dropped-lines report is %q, want it to include "time"`, text)
	}
	for field, want := range map[string]any{"node": "larry", "cluster": "parking", "lines": 3.0} {
		if got := r[field]; got != want {
			t.Errorf("dropped-lines report has %s = %#v, want %#v:\n%s", field, got, want, text)
		}
	}
}
