package exercise

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parking/cmd/internal/session"
	"parking/lot"
)

// A step is a session step that has been played, with its outcome.
type step struct {
	session.Step
	refusal lot.Code // the command's error code, or empty on success
	before  network  // state when the step began
	began   time.Time

	typed, answer string // as shown to the student
}

// quote returns s and its answer, for [Unsolved.Failure].
func (s step) quote() error {
	return fmt.Errorf("line %d: %s\n%s", s.Line, s.typed, strings.TrimSpace(s.answer))
}

// is reports whether s is one of the named commands and succeeded.
func (s step) is(names ...string) bool { return s.refusal == "" && slices.Contains(names, s.Name) }

// arg returns argument i, or "" if there is none.
func (s step) arg(i int) string {
	if i >= len(s.Args) {
		return ""
	}
	return s.Args[i]
}

// entering returns the plate if s is an attempted entry, or "" otherwise.
func (s step) entering() string { return s.plate("track_entry", "enter") }

// leaving returns the plate if s is an attempted exit, or "" otherwise.
func (s step) leaving() string { return s.plate("track_exit", "exit") }

func (s step) plate(command, gateAction string) string {
	switch {
	case s.Name == command:
		return strings.TrimSpace(s.arg(0))
	case s.Name == "gate" && s.arg(1) == gateAction:
		return strings.TrimSpace(s.arg(2))
	}
	return ""
}

// usesGate reports whether s tries to send a vehicle through a gate.
func (s step) usesGate() bool {
	if s.Name != "gate" {
		return false
	}
	return s.entering() != "" || s.leaving() != ""
}

func (s step) awaitsGates() bool { return s.Name == "await" && s.arg(0) == "gates" }

func (s step) stopsNode() bool { return s.is("kill", "stop", "restart", "kill-node", "quit") }

// triesFault reports whether s is a network fault or a pause, even a refused one.
func (s step) triesFault() bool {
	return slices.Contains([]string{"partition", "isolate", "link", "pause"}, s.Name)
}

// triesHeal reports whether s is a "heal", even a refused one.
func (s step) triesHeal() bool { return s.Name == "heal" }
