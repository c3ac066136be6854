package prompt

import (
	"fmt"
	"strings"
	"sync"
)

// maxEvents is the maximum number of lines in Events.
const maxEvents = 500

// Events is a queue of events that are not on the screen yet. If it is full, it drops the oldest event. The zero value
// is ready to use. It is safe for concurrent use, and never waits for the terminal.
type Events struct {
	mu      sync.Mutex
	lines   []string
	dropped int
	display Display // nil before Notify
}

// A Display shows events. In a prompt with line editing, the terminal is the Display.
type Display interface {
	// ShowEvents calls Events.Drain, or makes another goroutine call it soon.
	ShowEvents()
}

// Add adds an event, which is a line without its line break.
func (e *Events) Add(line string) {
	e.mu.Lock()
	if len(e.lines) == maxEvents {
		e.lines = append(e.lines[:0], e.lines[1:]...)
		e.dropped++
	}
	e.lines = append(e.lines, line)
	display := e.display
	e.mu.Unlock()
	if display != nil {
		display.ShowEvents()
	}
}

// Notify makes Add tell d about each event.
func (e *Events) Notify(d Display) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display = d
}

// Drain removes all events and returns them as lines, oldest first. If events were dropped, the first line says how
// many.
func (e *Events) Drain() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	var b strings.Builder
	switch {
	case e.dropped == 1:
		b.WriteString("… 1 event not shown\n")
	case e.dropped > 1:
		fmt.Fprintf(&b, "… %d events not shown\n", e.dropped)
	}
	for _, line := range e.lines {
		b.WriteString(line + "\n")
	}
	e.lines = nil
	e.dropped = 0
	return b.String()
}
