package lot

import "time"

// A ChangeID identifies a change by the process that made it, and by the number of the change among all changes of this
// process. The first change has number 1.
type ChangeID struct {
	Host Host
	Seq  uint64
}

// A ChangeKind says what a change did to the lot.
type ChangeKind uint8

// The kinds of changes, and which of the fields Plate, Gate and Setting each kind sets.
const (
	Entered        ChangeKind = iota + 1 // a vehicle entered: sets Plate and Gate
	Exited                               // a vehicle left: sets Plate and Gate, if the replica knows them
	SettingChanged                       // sets Setting
	Claimed                              // a process has claimed a gate: sets Gate
	Counted                              // a gate has counted one more vehicle: sets none of them
)

// A Change is one change of the lot. Nodes exchange changes in a shorter form: see the type Mutation of package crdt.
type Change struct {
	ChangeID
	Kind       ChangeKind
	Stamp      uint64    // when the process made the change, by its hybrid logical clock
	At         time.Time // when the process made the change, by its wall clock
	Plate      Plate
	Gate       GateID
	Setting    Setting
	Supersedes []ChangeID // the changes that this change replaces
	Overtaken  bool       // a later change that supersedes this one reached this replica first

	// Deprecated: use ChangeID. Only the changes on a node's bus have Dot, Value and Replaces.
	Dot ChangeID
	// Deprecated: use Setting.Value.
	Value int
	// Deprecated: use Supersedes.
	Replaces []ChangeID
}
