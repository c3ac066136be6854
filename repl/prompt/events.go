package prompt

import (
	"fmt"
	"strings"
	"sync"
)

const maxEvents = 500

// Events is a bounded queue of lines waiting to be displayed. When full, it drops the oldest line rather than block.
// It is safe for concurrent use, and the zero value is an empty queue.
type Events struct {
	mu      sync.Mutex
	lines   []string
	dropped int
	display Display // nil until Notify is called
}

// A Display consumes [Events]. [Run] registers its own.
type Display interface {
	// ShowEvents is called by [Events.Add]. It must call [Events.Drain] or wake a goroutine that will.
	ShowEvents()
}

// Add enqueues a line, which has no trailing newline, and notifies the display.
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

// Notify registers d to be notified of new events, replacing any previous display.
func (e *Events) Notify(d Display) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display = d
}

// Drain empties the queue and returns its lines, oldest first and newline-terminated. If any were dropped, a count of
// them comes first.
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
