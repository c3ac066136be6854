// Package watch streams what happens on a node to the live page.
//
// A [Tracer] turns the events of one node into lines of JSON, but only while somebody follows the node. A [Hub] follows
// all nodes and merges their streams into one. The node that serves the page runs the hub.
package watch

import (
	"encoding/json"

	"parking/lot"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// The kinds of events. The comments name the fields that each kind sets, apart from Kind, At and Node. A folded event
// sums up many events that came too fast to send each of them.
const (
	KindSnapshot = "snapshot" // From, Part, Nodes, Lots, Faults, Slide
	KindLife     = "life"     // Turn, Life, Spaces, Why
	KindChange   = "change"   // By, Made; Dots, Entries and Exits if the event is folded; Digest, Content, Taken, Spaces
	KindMerge    = "merge"    // Lane, From, Via, Sent, Dots, Made, Digest, Content, Taken, Spaces; Entries and Exits if it is folded
	KindCopy     = "copy"     // Lane, From, Dots; a hub passes it on only after Hub.WantDetails, or while a slide has a subject
	KindLost     = "lost"     // To, Dots, Fault
	KindGate     = "gate"     // Gates, On, Why
	KindMember   = "member"   // Of, Turn, Why
	KindFault    = "fault"    // ID, On, What, By, Cut
	KindRefused  = "refused"  // Plate, Gate, Why, For; Count if the event is folded
	KindCommand  = "command"  // Line, OK, Answer; Sent is when the command began
	KindVerdict  = "verdict"  // Outcome, Checks
	KindGroup    = "group"    // Group
	KindSlide    = "slide"    // Slide
)

var knownKinds = []string{
	KindSnapshot, KindLife, KindChange, KindMerge, KindLost, KindGate, KindMember, KindFault, KindRefused, KindCommand, KindVerdict,
	KindGroup, KindCopy,
}

// LaneSeveral is the value of Lane in an event that sums up many merges. In an event about one merge, Lane says how the
// changes arrived, with a value of the type event.Way.
const LaneSeveral = "several"

// The values of Turn in events of the kind KindLife.
const (
	TurnStarted = "started"
	TurnLeaving = "leaving" // the node has begun to leave
	TurnLeft    = "left"
	TurnDied    = "died"
	TurnPaused  = "paused"
	TurnResumed = "resumed"
	TurnSilent  = "silent" // the hub hears nothing from the node, and does not know why
	TurnHeard   = "heard"  // the hub hears the node again
)

// An Event is something that has happened on a node, as one line of JSON. The constants above say which fields
// each kind sets, and docs/page.md describes the stream.
//
// A dot such as larry/5677abcd:5 identifies the fifth change made by the process larry/5677abcd. Two nodes have equal
// Content if their vehicles and number of spaces match. A snapshot can also arrive mid-stream, in place of omitted events.
type Event struct {
	Kind string `json:"kind"`
	At   Millis `json:"at"`             // never decreases within a stream
	Node string `json:"node,omitempty"` // the reporting node; empty in a slide, and in a snapshot of all nodes

	From string `json:"from,omitempty"` // who made the snapshot, or sent the changes; in a merge by gossip, who made them
	Via  string `json:"via,omitempty"`  // in a merge by gossip: who sent the changes, as the command spread says
	Turn string `json:"turn,omitempty"` // a Turn constant; for a member: joined, left or failed
	Life string `json:"life,omitempty"` // the process; see lifeID

	By      string      `json:"by,omitempty"`      // of a change: "own" or "served"; of a fault: the node where it was typed
	Lane    string      `json:"lane,omitempty"`    // how the changes came: an event.Way, or LaneSeveral
	Sent    Millis      `json:"sent,omitempty"`    // when the changes were sent or asked for, or when the command began
	Made    []LotChange `json:"made,omitempty"`    // the changes, each with its dot
	Dots    []string    `json:"dots,omitempty"`    // see DotID; a folded event has ranges, such as larry/5677abcd:100-299
	Entries int         `json:"entries,omitempty"` // the vehicles that came in, in a folded event
	Exits   int         `json:"exits,omitempty"`   // the vehicles that left, in a folded event
	Digest  string      `json:"digest,omitempty"`  // of the whole lot after the event, including the gates
	Content string      `json:"content,omitempty"` // see contentID
	Taken   *int        `json:"taken,omitempty"`   // after the event
	Spaces  int         `json:"spaces,omitempty"`  // after the event

	To    string       `json:"to,omitempty"`    // the node that did not get the changes
	Fault FaultID      `json:"fault,omitempty"` // the ID of the fault that stopped them
	Gates []lot.GateID `json:"gates,omitempty"` // the gates that started or stopped
	On    *bool        `json:"on,omitempty"`    // the gates have started, or the fault has begun
	Why   string       `json:"why,omitempty"`   // of a refusal, a lot.Code: unreachable changed nothing, unknown got no answer in time
	Of    string       `json:"of,omitempty"`    // the member that joined, left or failed
	ID    FaultID      `json:"id,omitempty"`    // of the fault
	What  string       `json:"what,omitempty"`  // the command of the fault
	Cut   []string     `json:"cut,omitempty"`   // the links that the fault cuts, such as larry>gary

	Plate  lot.Plate  `json:"plate,omitempty"`
	Gate   lot.GateID `json:"gate,omitempty"`
	For    string     `json:"for,omitempty"`   // the node whose user typed the refused command
	Count  int        `json:"count,omitempty"` // the number of refusals; the other fields describe the last one
	Line   string     `json:"line,omitempty"`
	OK     *bool      `json:"ok,omitempty"` // the command has succeeded
	Answer string     `json:"answer,omitempty"`

	Outcome verdict.Level `json:"outcome,omitempty"`
	Checks  []Check       `json:"checks,omitempty"`

	Group *GroupState `json:"group,omitempty"` // the whole new state

	// The tracer calls complete before it sends the event. It fills the fields for which the node must not wait.
	complete func(*Event)

	Slide *Slide `json:"slide,omitempty"` // also in a snapshot, if the serving process plays a session

	Part   bool                   `json:"part,omitempty"` // the snapshot describes only some nodes; the others stay as they were
	Nodes  []NodeState            `json:"nodes,omitempty"`
	Lots   map[string][]LotChange `json:"lots,omitempty"`   // the vehicles of each lot, by its digest
	Faults []FaultState           `json:"faults,omitempty"` // the faults in force
}

// A LotChange is a change of the lot, its settings or its gate claims, as JSON. A snapshot lists each parked vehicle as
// the change that let the vehicle in. A change that a node has only requested has no Dot yet.
type LotChange struct {
	Dot        string     `json:"dot,omitempty"`
	What       string     `json:"what,omitempty"` // entry, exit, set, claim or count; empty for a vehicle in a snapshot
	Plate      lot.Plate  `json:"plate,omitempty"`
	Gate       lot.GateID `json:"gate,omitempty"`
	Key        string     `json:"key,omitempty"`
	Value      int        `json:"value,omitempty"`
	Node       string     `json:"node,omitempty"`      // the node that recorded the entry; only in a snapshot
	At         Millis     `json:"at,omitempty"`        // when the vehicle moved, by the clock of the node that recorded it
	Overtaken  bool       `json:"overtaken,omitempty"` // a later change that supersedes this one arrived first
	Supersedes []string   `json:"supersedes,omitzero"` // dots of the replaced changes; nil in a snapshot or a request
}

// A Check is one line of the answer to the verdict command.
type Check struct {
	Name  string        `json:"name"`
	Word  string        `json:"word"`
	Level verdict.Level `json:"level"`
	Text  string        `json:"text"`
}

// The states of a node in a snapshot. A node is unheard if it may still run, but the hub gets no events from it.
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
	Content string       `json:"content,omitempty"` // see contentID
	Spaces  int          `json:"spaces"`
	Taken   int          `json:"taken"`
	Gates   []lot.GateID `json:"gates"`
	Sees    []string     `json:"sees"`

	Gone map[string]member.Status `json:"gone,omitempty"` // the other members, which are not alive in its view
	Seen []string                 `json:"seen,omitempty"` // the dots that it has seen, as ranges; at most maxRanges

	Why string `json:"why,omitempty"` // why the hub gets no events, if the state is StateUnheard
	// Started is the time when the process began. It is 0 if the process has not answered yet.
	Started Millis `json:"started,omitempty"`
	Since   Millis `json:"since,omitempty"` // the list of vehicles omits the vehicles that came in before this time
	Page    string `json:"page,omitempty"`  // the address of this node's own page

	Group *GroupState `json:"group,omitempty"` // nil if the node has no replicated log

	heardSince Millis // the hub has all events since this time, which is before the first snapshot for the readers
	isLeaving  bool   // a node has reported to the hub that this node leaves the cluster, or has left it
}

// A FaultState is a fault that is in force.
type FaultState struct {
	ID     FaultID  `json:"id"`
	What   string   `json:"what"`
	Cut    []string `json:"cut"`
	Pauses string   `json:"pauses,omitempty"` // the node whose process the fault has stopped
}

// encode returns the event as a line of JSON.
func (e *Event) encode() []byte {
	b, err := json.Marshal(e)
	if err != nil {
		panic(err) // impossible: all fields can be encoded
	}
	return append(b, '\n')
}
