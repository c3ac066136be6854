// Package news turns the events of a node into messages for people. It also names the events that the core of a node
// does not emit: those about faults, typed lines and the Raft group.
package news

import (
	"time"

	"parking/lot"
	"parking/node/event"
)

// The ways in which a fault can change.
const (
	Injected = event.Injected // a fault is in force here now
	Healed   = event.Healed   // a fault, or a part of it, has ended here
)

// FaultChanged describes an injected fault that has come into force or ended on this node.
type FaultChanged = event.Fault

// FaultTyped says that a user of this node injects a fault of links, or heals links. FaultChanged cannot say that: only the
// ends of a link report it.
type FaultTyped struct {
	ID      uint64 // of the new fault; 0 for a heal
	Command string
}

// LeaderChanged says that the Raft group has another leader.
type LeaderChanged struct {
	Leader string // the name of the new leader
	Term   uint64
}

// Typed describes a line that a user has typed at a prompt of this node, after the command has ended.
type Typed = event.Typed

// Read says that this node answers linearizable reads. After these reads had begun, the node asked the leader how far
// the replicated log is committed. Now the node has all changes up to that point.
type Read struct {
	Start time.Time // when the node asked the leader
	Stamp uint64    // the highest stamp that this node's replica has seen
}

// GroupChanged reports a change of this node's state in the Raft group.
type GroupChanged struct {
	Group
	// Uncommitted returns the entries that this node has stored, but does not know to be committed.
	Uncommitted func() []LogEntry
	// Replaced returns the entries that this node dropped when a new leader last sent it other entries in their place.
	Replaced func() []LogEntry
	// Tail returns the last few entries of the log, each with at most two of its requests.
	Tail func() []TailEntry
}

// A Group is the state of one node in the Raft group, which keeps the replicated log. It identifies nodes by name.
type Group struct {
	Term     uint64   `json:"term"`
	Leader   string   `json:"leader"` // "" if the node follows none
	Vote     string   `json:"vote"`   // the candidate that the node has voted for in this term; "" if there is none
	Votes    []string `json:"votes"`  // the other nodes whose votes the node has received in this term
	Voters   []string `json:"voters"`
	Learners []string `json:"learners"`          // these nodes copy the log, but do not vote
	Waiting  bool     `json:"waiting,omitempty"` // the node has handed requests to the leader, and has no answer yet
	Problem  string   `json:"problem,omitempty"` // the node's refusal, once too many voters have lost their logs
}

// A LogEntry is an entry of the replicated log. It contains requests that one node has sent together.
type LogEntry struct {
	Index    uint64        `json:"index"`
	Term     uint64        `json:"term"`
	From     string        `json:"from"` // the node that sent the requests
	Requests []lot.Request `json:"-"`
}

// A TailEntry is one of the last entries of the replicated log. The first entry of each leader has no requests.
type TailEntry struct {
	LogEntry
	IsCommitted bool `json:"committed"`        // as far as the node knows
	IsRoster    bool `json:"roster,omitempty"` // the entry changes the voters or learners
}
