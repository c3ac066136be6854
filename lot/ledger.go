// Package lot defines the domain model: a parking lot with numbered gates and a limited number of spaces, the vehicles
// in it, and the reasons for refusing an entry or an exit.
//
// Start with ledger.go, whose [Ledger] interface separates this model from the ways of replicating it. The package is
// pure: it does no I/O, starts no goroutines and never reads a clock.
package lot

import (
	"cmp"
	"context"
	"strings"
)

// A Ledger replicates a lot's vehicles, settings and gate claims across nodes. Each implementation has its own
// consistency guarantee. Gates and commands make their changes through this interface, so they work with every
// implementation. core.Ledger extends it with the rest of what a node needs.
//
// The meaning of a few commands does depend on the implementation:
//
//   - converged checks that all live nodes have the same digest, a hash of a replica's changes and the resulting lot.
//     CRDT replicas may have received those changes in different orders, whereas Raft replicas have applied the same
//     sequence.
//   - diff lists the changes that only one of two replicas has. Under Raft, they are a suffix of the longer log.
//   - why lists a plate's entries and exits, and how each reached this replica. Under Raft, all came through the log.
//   - verdict checks the recorded history against the guarantee: convergence without lost changes for a CRDT, and
//     linearizability for Raft.
type Ledger interface {
	// Record applies r atomically, and returns nil once the ledger's consistency guarantee covers the changes. A
	// [Refusal] means that nothing changed, unless its code is [Unknown].
	Record(ctx context.Context, r Request) (Receipt, error)
	// Layout returns the settings and gate claims from the local replica, without waiting for other nodes.
	Layout() Layout
	// Passed returns how many vehicles have ever passed each gate.
	Passed() map[GateID]Passed
}

// A Request is a batch of changes that a [Ledger] records atomically.
type Request struct {
	Movements []Movement
	Claims    []GateClaim // each is ignored unless its epoch is higher than that of every existing claim to the gate
	Settings  []Setting

	Gate GateID // the gate that is admitting the vehicles, or 0 if a user is reporting movements after the fact
	// Epoch is a fencing token: the epoch of the claim under which Gate is running. The Raft ledger refuses the request
	// if the gate has since been claimed with a higher epoch.
	Epoch uint64
	For   string // the node where the request originated, or "" for this node
	Acks  int    // number of peers that must acknowledge the changes; must be 0 under Raft
}

// A Movement is a vehicle's entry or, if Out is set, its exit. A vehicle may leave by any gate, and an exit's Gate is 0
// if it is unknown.
type Movement struct {
	Plate Plate
	Gate  GateID
	Out   bool
}

// A Host identifies one process of a node. A restarted node keeps its name but picks a new random incarnation, so it
// doesn't inherit its predecessor's gate claims.
type Host struct {
	Node        string
	Incarnation uint64
}

// Compare orders hosts by name, then by incarnation.
func (h Host) Compare(o Host) int {
	return cmp.Or(strings.Compare(h.Node, o.Node), cmp.Compare(h.Incarnation, o.Incarnation))
}

// A Claim records that a host runs a gate. The epoch goes up by one each time the gate changes owner.
type Claim struct {
	Host   Host
	Epoch  uint64
	Reason string // why the gate moved, for display: "larry failed"
}

// Compare orders the claims to one gate by epoch, then by host. The highest claim wins.
func (c Claim) Compare(o Claim) int {
	return cmp.Or(cmp.Compare(c.Epoch, o.Epoch), c.Host.Compare(o.Host))
}

// HighestEpoch returns the highest epoch in claims, or 0 if claims is empty.
func HighestEpoch(claims []Claim) (epoch uint64) {
	for _, c := range claims {
		epoch = max(epoch, c.Epoch)
	}
	return epoch
}

// A GateClaim is a [Claim] to a particular gate.
type GateClaim struct {
	Gate GateID
	Claim
}

// A Setting is a new value for one of the lot's settings.
type Setting struct {
	Name    string // "gates" or "spaces"
	Value   int
	Initial bool // Value comes from a node's configuration, and applies only if the setting is still unset
}

// A Receipt describes the changes made by a [Request].
type Receipt struct {
	Host        Host   // author of the changes
	First, Last uint64 // inclusive range of their sequence numbers, or 0 if nothing changed
	Spaces      Spaces // occupancy after the changes
	Refused     int    // index of the refused movement, if there is one
	Delta       []byte // the encoded changes; nil unless the request came through a gate or from another node
}

// A Layout is a snapshot of a lot's settings and gate claims. Callers must not modify it.
type Layout struct {
	Gates  int
	Spaces int
	Claims map[GateID][]Claim // a gate has several claims only if they were concurrent, as in a partition
}

// Passed counts the vehicles that have ever passed a gate.
type Passed struct{ In, Out uint64 }
