// Package news turns a node's bus events into the messages that appear above the prompt. A [Feed] listens on the bus
// and queues an [Event] for each [Follower], so a slow reader never blocks the node. Start with feed.go.
//
// The package also declares the bus events that come from outside the core: faults, typed lines and Raft's state.
package news

import (
	"time"

	"parking/lot"
	"parking/node/event"
)

// Transitions of an injected fault.
const (
	Injected = event.Injected // the fault took effect on this node
	Healed   = event.Healed   // all or part of the fault ended on this node
)

// FaultChanged is emitted when an injected fault takes effect or ends on this node.
type FaultChanged = event.Fault

// FaultTyped is emitted on the node where a user injects or heals a link fault. That node may never see a
// [FaultChanged], which only the link's two ends emit.
type FaultTyped struct {
	ID      uint64 // the new fault's ID; 0 for a heal
	Command string
	Targets []string // the nodes and links that a heal names; empty if it heals everything
}

// LeaderChanged is emitted when this node learns of a new Raft leader.
type LeaderChanged struct {
	Leader string
	Term   uint64
}

// Typed is emitted when a line typed at one of this node's prompts has finished running.
type Typed = event.Typed

// Read is emitted when this node serves a batch of linearizable reads. By then it has applied the log up to the commit
// index that it requested from the leader after the reads began.
type Read struct {
	Start time.Time // when the commit index was requested
	Stamp uint64    // the replica's hybrid logical clock
}

// GroupChanged is emitted when this node's Raft state changes. See consensus.Ledger.describeGroup for how it is built.
type GroupChanged struct {
	Group
	// Uncommitted returns the entries that this node has stored beyond its commit index.
	Uncommitted func() []LogEntry
	// Replaced returns the entries that were dropped the last time a new leader overwrote this node's log.
	Replaced func() []LogEntry
	// Tail returns the last few entries of the log, each with at most two of its requests.
	Tail func() []TailEntry
}

// A Group is one node's view of its Raft group. Nodes are identified by name.
type Group struct {
	Term     uint64   `json:"term"`
	Leader   string   `json:"leader"` // "" if unknown
	Vote     string   `json:"vote"`   // the candidate voted for in this term, or ""
	Votes    []string `json:"votes"`  // peers that have voted for this node in this term
	Voters   []string `json:"voters"`
	Learners []string `json:"learners"`          // non-voting members
	Waiting  bool     `json:"waiting,omitempty"` // requests sent to the leader are still in flight
	Problem  string   `json:"problem,omitempty"` // the error that users get once the quorum is lost for good
	Commit   uint64   `json:"commit,omitempty"`  // the commit index
	HasDisk  bool     `json:"disk,omitempty"`    // the log outlives the process
}

// A LogEntry is a Raft log entry, which holds a batch of requests from one node.
type LogEntry struct {
	Index    uint64        `json:"index"`
	Term     uint64        `json:"term"`
	From     string        `json:"from"` // the node that proposed it
	Requests []lot.Request `json:"-"`
}

// A TailEntry is an entry near the end of the log. A new leader's first entry is a no-op, with no requests.
type TailEntry struct {
	LogEntry
	IsCommitted bool `json:"committed"`        // as far as this node knows
	IsRoster    bool `json:"roster,omitempty"` // the entry is a configuration change
}
