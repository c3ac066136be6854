// Package watch produces the event stream behind the live page.
//
// On each node, a [Tracer] converts bus events into [Event] values, which [Server] and [Client] carry between processes
// as JSON lines. The process that serves the page runs a [Hub]. It follows every node, corrects for clock skew, and
// merges the streams into one time-ordered log that browsers read. Events from before the hub connected, "the past",
// are reconstructed from the nodes' histories. None of this runs unless somebody is watching.
//
// Start with event.go for the format, then read tracer.go, hub.go and merger.go.
package watch

import (
	"encoding/json"

	"parking/lot"
	"parking/node/lab/internal/shape"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// Event kinds, with the fields that each sets besides Kind, At and Node. Under heavy load, one aggregated event stands
// in for many.
const (
	KindSnapshot = "snapshot" // From, Part, Nodes, Lots, Faults, Slide
	KindLife     = "life"     // Turn, Life, Spaces, Why
	KindChange   = "change"   // By, Made, Digest, Content, Taken, Spaces; if aggregated, Dots, Entries and Exits replace By and Made
	KindMerge    = "merge"    // Lane, From, Via, Sent, Dots, Made, Digest, Content, Taken, Spaces; Entries and Exits if aggregated
	KindCopy     = "copy"     // Lane, From, Dots; sent only during Hub.WantDetails or while the slide has a subject
	KindLost     = "lost"     // To, Dots, Fault
	KindGate     = "gate"     // Gates, On, Why
	KindMember   = "member"   // Of, Turn, Why
	KindFault    = "fault"    // ID, On, What, By, Cut, Effects
	KindRefused  = "refused"  // Plate, Gate, Why, For; Count if aggregated
	KindCommand  = "command"  // Line, OK, Answer, Sent
	KindVerdict  = "verdict"  // Outcome, Checks
	KindGroup    = "group"    // Group
	KindSlide    = "slide"    // Slide
)

var knownKinds = []string{
	KindSnapshot, KindLife, KindChange, KindMerge, KindLost, KindGate, KindMember, KindFault, KindRefused, KindCommand, KindVerdict,
	KindGroup, KindCopy,
}

// LaneSeveral is the [Event.Lane] of an aggregated merge.
const LaneSeveral = "several"

// Process state transitions, the values of [Event.Turn] for [KindLife].
const (
	TurnStarted = "started"
	TurnLeaving = "leaving" // a graceful shutdown has begun
	TurnLeft    = "left"
	TurnDied    = "died"
	TurnPaused  = "paused"
	TurnResumed = "resumed"
	TurnSilent  = "silent" // the hub has lost contact, but the process may still be running
	TurnHeard   = "heard"  // contact is restored
)

// An Event is one JSON line of the stream described in docs/page.md. Its Kind determines which fields are set.
//
// Changes are identified by dots: larry/5677abcd:5 is the fifth change made by process larry/5677abcd. A stream starts
// with a snapshot, and more may follow, for example to make up for dropped events.
type Event struct {
	Kind string `json:"kind"`
	At   Millis `json:"at"`             // never decreases within a stream
	Node string `json:"node,omitempty"` // the reporting node; empty for slides and cluster-wide snapshots

	From string `json:"from,omitempty"` // who took the snapshot or sent the changes; for a gossip merge, their author
	Via  string `json:"via,omitempty"`  // the last hop of a gossip merge, as shown by "spread"
	Turn string `json:"turn,omitempty"` // the transition: a Turn constant or, for a member, joined, left or failed
	Life string `json:"life,omitempty"` // identifies the process, such as larry/5677abcd

	By      string      `json:"by,omitempty"`      // for a change, "own" or "served"; for a fault, the node where it was typed
	Lane    string      `json:"lane,omitempty"`    // how the changes arrived: an event.Mechanism, or LaneSeveral
	Sent    Millis      `json:"sent,omitempty"`    // when the changes were sent or requested, or the command started
	Made    []LotChange `json:"made,omitempty"`    // the changes applied
	Dots    []string    `json:"dots,omitempty"`    // ranges such as larry/5677abcd:100-299 if aggregated
	Entries int         `json:"entries,omitempty"` // number of entries aggregated
	Exits   int         `json:"exits,omitempty"`   // number of exits aggregated
	Digest  string      `json:"digest,omitempty"`  // the replica's digest after the event; covers gates too
	Content string      `json:"content,omitempty"` // like Digest, but covers only vehicles and capacity
	Taken   *int        `json:"taken,omitempty"`   // occupancy after the event
	Spaces  int         `json:"spaces,omitempty"`  // capacity after the event

	To    string       `json:"to,omitempty"`    // the node that missed the changes
	Fault FaultID      `json:"fault,omitempty"` // the fault that blocked them
	Gates []lot.GateID `json:"gates,omitempty"` // the gates that started or stopped
	On    *bool        `json:"on,omitempty"`    // whether the gates are running, or the fault is active
	Why   string       `json:"why,omitempty"`   // for a refusal, a lot.Code: "unreachable" had no effect, "unknown" timed out
	Of    string       `json:"of,omitempty"`    // the member that joined, left or failed
	ID    FaultID      `json:"id,omitempty"`    // the fault's ID
	What  string       `json:"what,omitempty"`  // the command that injected the fault
	Cut   []string     `json:"cut,omitempty"`   // the links that the fault cuts, such as larry>gary

	Effects *faultEffects `json:"effects,omitempty"` // what else an active fault does

	Plate  lot.Plate  `json:"plate,omitempty"`
	Gate   lot.GateID `json:"gate,omitempty"`
	For    string     `json:"for,omitempty"`   // the node where the refused command was typed
	Count  int        `json:"count,omitempty"` // number of refusals aggregated; the other fields describe the last
	Line   string     `json:"line,omitempty"`
	OK     *bool      `json:"ok,omitempty"` // whether the command succeeded
	Answer string     `json:"answer,omitempty"`

	Outcome verdict.Level `json:"outcome,omitempty"`
	Checks  []Check       `json:"checks,omitempty"`
	Began   Millis        `json:"began,omitempty"` // when the judged lot began

	Group *GroupState `json:"group,omitempty"` // the node's full Raft state, not a delta

	// complete, if non-nil, fills in fields that a bus listener can't afford to compute. The tracer calls it before sending.
	complete func(*Event)
	// shape is set for a fault or heal that was replayed from a history.
	shape *shape.Shape

	Slide *Slide `json:"slide,omitempty"` // also set in snapshots while a session is playing

	Part   bool                   `json:"part,omitempty"` // partial snapshot: nodes not listed are unchanged
	Nodes  []NodeState            `json:"nodes,omitempty"`
	Lots   map[string][]LotChange `json:"lots,omitempty"`   // parked vehicles, keyed by NodeState.Digest
	Faults []FaultState           `json:"faults,omitempty"` // active faults
}

// A LotChange is the JSON form of a [lot.Change]. Snapshots represent each parked vehicle by its entry. Requests in a
// Raft log have no Dot.
type LotChange struct {
	Dot        string     `json:"dot,omitempty"`
	What       string     `json:"what,omitempty"` // entry, exit, set, claim or count; empty for a vehicle in a snapshot
	Plate      lot.Plate  `json:"plate,omitempty"`
	Gate       lot.GateID `json:"gate,omitempty"`
	Key        string     `json:"key,omitempty"`
	Value      int        `json:"value,omitempty"`
	Node       string     `json:"node,omitempty"`      // the entry's author; snapshots only
	At         Millis     `json:"at,omitempty"`        // time of the entry or exit, by its author's clock
	Overtaken  bool       `json:"overtaken,omitempty"` // already superseded when it arrived
	Supersedes []string   `json:"supersedes,omitzero"` // dots of the replaced changes; nil in a snapshot or a request
}

// A Check is one line of the "verdict" command's output.
type Check struct {
	Name  string        `json:"name"`
	Word  string        `json:"word"`
	Level verdict.Level `json:"level"`
	Text  string        `json:"text"`
}

// Values of [NodeState.State]. An unheard node is out of contact with the hub but may still be running.
const (
	StateUp      = "up"
	StatePaused  = "paused"
	StateDead    = "dead"
	StateUnheard = "unheard"
)

// A NodeState describes one node in a snapshot.
type NodeState struct {
	Name    string       `json:"name"`
	Life    string       `json:"life"`
	State   string       `json:"state"`
	Digest  string       `json:"digest"`
	Content string       `json:"content,omitempty"` // see Event.Content
	Spaces  int          `json:"spaces"`
	Taken   int          `json:"taken"`
	Gates   []lot.GateID `json:"gates"`
	Sees    []string     `json:"sees"`

	Gone map[string]member.Status `json:"gone,omitempty"` // members that it doesn't consider alive; Sees lists the rest
	Seen []string                 `json:"seen,omitempty"` // the dots it has seen, truncated to maxRanges ranges

	Why string `json:"why,omitempty"` // the reason for StateUnheard
	// Started is the process's start time, or 0 if it hasn't responded yet.
	Started Millis `json:"started,omitempty"`
	Since   Millis `json:"since,omitempty"` // vehicles that entered before this time aren't listed
	Page    string `json:"page,omitempty"`  // address of the node's own live page

	Group *GroupState `json:"group,omitempty"` // nil without Raft

	heardSince Millis // when its live stream began, if that was before the log opened
	isLeaving  bool   // it or a peer has reported a graceful leave
}

// A FaultState describes an active fault in a snapshot.
type FaultState struct {
	ID     FaultID  `json:"id"`
	What   string   `json:"what"`
	Cut    []string `json:"cut"`
	Pauses string   `json:"pauses,omitempty"` // the paused node, if any

	Effects *faultEffects `json:"effects,omitempty"`
}

// faultEffects describes a fault beyond the links that it cuts.
type faultEffects struct {
	Keep   bool        `json:"keep,omitempty"`   // it survives restarts
	Pauses string      `json:"pauses,omitempty"` // the node that "pause" named, even if that only cut its links
	Links  []faultLink `json:"links,omitempty"`  // empty if the fault just splits nodes into sides
}

type faultLink struct {
	From  string  `json:"from"`
	To    string  `json:"to"`
	Both  bool    `json:"both,omitempty"`  // the opposite direction has the same effect
	Delay float64 `json:"delay,omitempty"` // in milliseconds

	Drop       float64 `json:"drop,omitempty"`       // probability of packet loss, from 0 to 1
	DropPushes bool    `json:"dropPushes,omitempty"` // To discards the changes that From pushes
}

// encode returns e as newline-terminated JSON.
func (e *Event) encode() []byte {
	b, err := json.Marshal(e)
	if err != nil {
		panic(err) // can't happen: every field is marshalable
	}
	return append(b, '\n')
}
