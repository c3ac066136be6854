package event

import (
	"cmp"

	"parking/lot"
)

// This file serves programs for the release 1d11378. Nothing in parking uses its names: see docs/upgrades.md.

// Other names for types.
//
// Deprecated: use the name on the right.
type (
	Member        = MemberChanged
	Lane          = Way
	AppliedChange = lot.Change
	ChangeKind    = lot.ChangeKind
	Dot           = lot.ChangeID
)

// Other names for the kinds of changes.
//
// Deprecated: use the name on the right.
const (
	Entry   = lot.Entered
	Exit    = lot.Exited
	Setting = lot.SettingChanged
	Claim   = lot.Claimed
	Count   = lot.Counted
)

// fillDeprecated derives the deprecated fields of an event from its Way, so that no emitter has to know them.
func fillDeprecated(event any) {
	switch e := event.(type) {
	case *Sent:
		e.Lane = cmp.Or(e.Way, e.Lane)
	case *Merged:
		e.Lane = cmp.Or(e.Way, e.Lane)
	case *Applied:
		if e.Way.IsLocal() {
			e.Served = e.Way == Served
		} else {
			e.Lane = cmp.Or(e.Way, e.Lane)
		}
	}
}
