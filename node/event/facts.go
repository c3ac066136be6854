package event

import (
	"iter"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
)

// A Transition says how a member or a gate has changed. Metrics use its text as a label.
type Transition string

const (
	Joined  Transition = "joined"  // a member is alive now
	Left    Transition = "left"    // a member has left
	Lost    Transition = "failed"  // a member counts as failed now
	Started Transition = "started" // a gate runs here now
	Stopped Transition = "stopped" // a gate no longer runs here
	Crashed Transition = "crashed" // a gate has crashed here, and its supervisor starts it again
)

// MemberChanged describes another node after this node's view of it has changed.
type MemberChanged struct {
	Host       lot.Host
	Transition Transition // empty if the other node has not joined, left or failed, or while this node is still joining
	Status     string     // the member's status, as the members command prints it
	Reason     string     // why the member counts as failed; empty if the only reason is that it does not answer
	Alive      int        // the number of live nodes in this node's view
}

// Gate says that a gate has started, stopped or crashed on this node.
type Gate struct {
	Gate       lot.GateID
	Transition Transition
	Reason     string // the reason for a crash
}

// Command describes a command that a user of this node has given, after the command has ended.
type Command struct {
	Name              string // "track_entry", "track_exit", "gate enter", "gate exit" or "set"
	Plate             lot.Plate
	Gate              lot.GateID
	Start             time.Time
	StartStamp, Stamp uint64        // the hybrid logical clock when the command began and when it ended
	AtGate            bool          // a gate executed the command, on this node or on another one
	GateTook          time.Duration // the time until the gate's answer arrived
	Code              lot.Code      // why the command failed; empty if it succeeded

	Host        lot.Host // the process that made the changes for the command
	First, Last uint64   // the sequence numbers of the first and the last of these changes
	Acks        int      // the number of other nodes that had to confirm the changes
}

// Refusal describes an entry or exit that this node has refused.
type Refusal struct {
	Command string
	For     string // the node whose user sent the command
	Plate   lot.Plate
	Gate    lot.GateID
	Code    lot.Code
	Spaces  lot.Spaces // the spaces in this node's replica at that moment
}

// Split lists gates that several nodes ran during a partition.
type Split struct{ Gates []lot.GateID }

// A Notice is a line of text for people.
type Notice struct{ Text string }

// ClusterJoined says that this node has joined other nodes, at its start or later. The node now has their settings and
// their gate claims.
type ClusterJoined struct{}

// Leaving says that this node has begun to leave the cluster.
type Leaving struct{}

// End says why the process of this node is about to end.
type End struct{ Why string }

// A Way says how changes came into this node's replica. Metrics, answers of commands and messages between nodes contain
// its text.
type Way string

const (
	Own    Way = "own"    // this node made the changes for its own user
	Served Way = "served" // this node made the changes for a user of another node
	Gossip Way = "gossip" // another node sent the changes to all nodes, in events of Serf
	Fanout Way = "fanout" // another node sent the changes directly to every other node
	Pull   Way = "pull"   // this node requested missing changes
	State  Way = "state"  // this node requested the whole state of another node
	Log    Way = "log"    // another node added the changes to the replicated log
	Answer Way = "answer" // a gate on another node made the changes for this node's user, and sent them in its answer
)

// IsLocal reports whether this node made the changes.
func (w Way) IsLocal() bool { return w == Own || w == Served }

// Sent counts deltas that this node has sent. A delta is a group of changes that travel together. A delta that Serf
// gossips counts once. Any other delta counts once for each receiver.
type Sent struct {
	Way     Way
	Deltas  int
	Changes int // 0 if the delta is a whole state
	Bytes   int // the encoded size before encryption

	// Deprecated: use Way.
	Lane Way
}

// Merged describes a delta from another node that this replica has merged, in one step or in several. The fields New,
// Known and Forged count a whole state as one change.
type Merged struct {
	Way                Way
	From               string          // the node that sent the delta; for gossip, the node that made the changes
	Changes            []crdt.Mutation // nil if the delta is a whole state; listeners must not change or keep the slice
	Bytes              int
	New, Known, Forged int // the numbers of changes that were new, known already, and forged

	// Deprecated: use Way.
	Lane Way
}

// Applied describes what a replica has applied in one step: the changes that this node made for one command, the new
// changes in one message, or the whole state of another replica. Listeners run while the replica is locked.
type Applied struct {
	Way       Way
	From      string          // the node that sent the changes; for gossip, the node that made them
	Asked     time.Time       // when this node began to pull the changes; zero if it did not ask for them
	Changes   []lot.Change    // valid only until the listener returns
	Mutations []crdt.Mutation // the mutations that made Changes, and perhaps some that the replica had before
	Digest    crdt.Digest     // the replica's digest after the step
	Vehicles  crdt.Digest     // a hash of the vehicles alone
	Spaces    lot.Spaces      // the spaces after the step
	Over      int             // the number of vehicles without a space; 0 if this step has not raised the number

	Whole          bool                            // this step merged a whole state or emptied the replica; Changes is empty
	Emptied        bool                            // this replica has dropped all its changes, for example because its Raft group has ended
	Added, Removed int                             // the numbers of vehicles that a whole state has added and removed
	Seen           iter.Seq2[lot.Host, spans.Span] // all changes that the replica has after it merged a whole state

	// Deprecated: use Way, which Lane equals unless this node made the changes. Then Lane is empty.
	Lane Way
	// Deprecated: compare Way with the constant Served.
	Served bool
}

// Announced says that this node had too many changes to push. It gossiped only its version,
// so that the other nodes pull the changes.
type Announced struct{}

// An Outcome is the result of a pull. Metrics use its text as a label.
type Outcome string

const (
	Same     Outcome = "same"     // both replicas were equal
	News     Outcome = "news"     // single changes arrived
	Whole    Outcome = "state"    // a whole state arrived
	Deferred Outcome = "deferred" // this node needs a whole state, and requests it in another pull
	Failed   Outcome = "failed"   // the other node did not answer, or the connection broke
)

// Pulled describes a pull that this node has finished.
type Pulled struct {
	Outcome Outcome
	Took    time.Duration
}

// A Reason says why this node rejected a message. Metrics use its text as a label.
type Reason string

const (
	Malformed Reason = "malformed" // the message cannot be decoded
	Forged    Reason = "forged"    // the message has changes in the name of this node that this node never made
	Newer     Reason = "newer"     // the message has changes of a kind that only a newer version of parking knows
	Stranger  Reason = "stranger"  // the sender does not have the cookie, or belongs to another cluster
)

// Rejected says that this node rejected a message, or a part of it.
type Rejected struct{ Why Reason }
