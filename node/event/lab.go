package event

import "time"

// The core neither emits nor reads the events in this file. They are here because programs find them in a Bus.

// The ways in which a fault can change.
const (
	Injected Transition = "imposed" // a fault is in force here now
	Healed   Transition = "lifted"  // a fault, or a part of it, has ended here
)

// Fault describes an injected fault that has come into force or ended on this node.
type Fault struct {
	Transition Transition
	ID         uint64
	What       string   // the command that injected the fault
	Part       string   // a description of the part that has ended; empty if the whole fault has ended
	Reason     string   // why the fault ended without the heal command, for people to read
	Hint       string   // how the user could have avoided that
	By         string   // the node whose user typed the command; empty if no user did
	Hinders    bool     // the fault keeps replicas from converging
	Cut        []string // the links that this fault still cuts after the event, as in "larry>gary"
	Pauses     string   // the node whose process the fault has stopped; empty if it has stopped none
	Replaced   bool     // another fault of the same kind replaces this one at once, so the feed omits this event
}

// Typed describes a line that a user has typed at a prompt of this node, after the command has ended.
type Typed struct {
	Line   string
	Began  time.Time
	Answer string // the beginning of the answer, or the error
	Failed bool
}
