package event

import "time"

// The events in this file belong to the lab, and the core never uses them. They are declared here because Bus has
// exported fields of these types.

// Transitions of an injected fault.
const (
	Injected Transition = "imposed" // the fault took effect on this node
	Healed   Transition = "lifted"  // all or part of the fault ended on this node
)

// Fault is emitted when an injected fault takes effect or ends on this node.
type Fault struct {
	Transition Transition
	ID         uint64
	What       string   // the command that injected the fault
	Part       string   // the part that ended; empty if the whole fault did
	Reason     string   // why the fault ended without "heal", for display
	Hint       string   // how to keep the fault from ending that way
	By         string   // the node where the command was typed, if any
	Hinders    bool     // the fault can stop a node, or delay or drop messages
	Cut        []string // links that the fault still cuts, such as "larry>gary"
	Pauses     string   // the node that the fault has paused, if any
	Replaced   bool     // a fault of the same kind takes over at once, so users aren't told
}

// Typed is emitted when a line typed at one of this node's prompts has finished running.
type Typed struct {
	Line   string
	Began  time.Time
	Answer string // the start of the output, or the error
	Failed bool
}
