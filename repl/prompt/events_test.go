package prompt

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestEventsAboveHalfTypedLine(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("half typed")
	s.waitRow("larry> half typed", 17)
	s.send(left + left)
	s.waitRow("larry> half typed", 15)
	var want []string
	for i := range 10 {
		s.order("event \x1b[32m12:00\x1b[0m  + number %d", i)
		want = append(want, fmt.Sprintf("12:00  + number %d", i))
	}
	s.waitRows(append(want, "larry> half typed")...)
	s.waitRow("larry> half typed", 15)
	s.send("YP")
	s.waitRow("larry> half typYPed", 17)
}

func TestEventsAboveWrappedLine(t *testing.T) {
	for _, n := range []int{50, 53, 54, 120} { // the prompt plus 53 characters exactly fills a row
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			s := startHelper(t, 16, 60, "")
			line := strings.Repeat("0123456789", 20)[:n]
			rows := wrap("larry> "+line, 60)
			s.send(line)
			s.waitRows(rows...)
			for range 3 {
				s.order("event something")
			}
			s.waitRows(append([]string{"something", "something", "something"}, rows...)...)
			s.send("\x01>") // insert at the start of the line
			rows = wrap("larry> >"+line, 60)
			s.waitRows(append([]string{"something", "something", "something"}, rows...)...)
			s.waitRow(rows[0], 8)
			s.order("event more")
			s.waitRows(append([]string{"something", "something", "something", "more"}, rows...)...)
			s.waitRow(rows[0], 8)
		})
	}
}

func wrap(line string, cols int) (rows []string) {
	for len(line) > cols {
		rows, line = append(rows, line[:cols]), line[cols:]
	}
	return append(rows, line)
}

func TestTypingAmongManyEvents(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	const events = 200
	s.order("burst %d 100", events)
	line := strings.Repeat("gates and ", 20)
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for _, r := range line {
		<-pace.C
		s.send(string(r))
	}
	s.send("!")
	var want []string
	for i := range events {
		want = append(want, fmt.Sprintf("event %d", i))
	}
	s.waitRows(append(want, wrap("larry> "+line+"!", 60)...)...)
	s.send("\r")
	s.waitReport("exec " + line + "!")
}

func TestResizeAmongEvents(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	const events = 100
	s.order("burst %d 100", events)
	line := ""
	for i, cols := range []int{40, 30, 70, 100, 60} {
		s.resize(16, cols)
		part := strings.Repeat(fmt.Sprint(i), 20)
		line += part
		for _, r := range part {
			s.send(string(r))
		}
		s.wait("what was typed", func() bool { return strings.Contains(strings.Join(s.vt.allRows(), ""), line) })
	}
	s.waitReport(fmt.Sprintf("sent %d", events))
	s.waitBottom(append([]string{fmt.Sprint("event ", events-1)}, wrap("larry> "+line, 60)...)...)
	var shown []string
	s.mu.Lock()
	for _, row := range s.vt.allRows() {
		if strings.HasPrefix(row, "event") {
			shown = append(shown, row)
		}
	}
	s.mu.Unlock()
	// Each of the five resizes may lose up to two events, since output for the old width may still be in flight.
	if len(shown) < events-10 {
		t.Errorf("%d of %d events are on the screen: %q", len(shown), events, shown)
	}
	s.send("\r")
	s.waitExecuted(line)
}

func TestEventsDuringCommand(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("wait\r")
	s.waitBottom("waiting")
	s.order("burst %d 5000", maxEvents+37)
	s.waitReport(fmt.Sprintf("sent %d", maxEvents+37))
	s.send("\x03")
	want := []string{"larry> wait", "waiting", "cancelled", "… 37 events not shown"}
	for i := range maxEvents {
		want = append(want, fmt.Sprintf("event %d", i+37))
	}
	s.waitRows(append(want, "larry>")...)
	s.send("quit\r")
	s.waitReturn(errQuit)
}

// If the terminal stops reading output, adding events must not block, and Run must still return when cancelled.
func TestStuckTerminal(t *testing.T) {
	t.Run("reads on", func(t *testing.T) {
		s := startHelper(t, 16, 300, "")
		resume := s.stopReading()
		s.order("burst 1500 3000 200")
		s.waitReport("sent 1500")
		resume()
		s.waitBottom("event 1499"+strings.Repeat(".", 200), "larry>")
		s.waitPrompt()
		s.wait("events dropped", func() bool {
			return strings.Contains(strings.Join(s.vt.allRows(), "\n"), "events not shown")
		})
	})
	t.Run("cancelled", func(t *testing.T) {
		s := startHelper(t, 16, 300, "")
		resume := s.stopReading()
		s.order("burst 1500 3000 200")
		s.waitReport("sent 1500")
		s.order("cancel")
		s.waitReport("return context canceled, restored true, leak <nil>")
		resume()
	})
}
