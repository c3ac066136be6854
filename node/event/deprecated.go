package event

import (
	"cmp"

	"parking/lot"
)

// This file keeps programs written for release 1d11378 compiling. parking itself uses none of these names; see
// docs/older-releases.md.

// Former names of types.
//
// Deprecated: use the name on the right.
type (
	Member        = MemberChanged
	Lane          = Way
	AppliedChange = lot.Change
	ChangeKind    = lot.ChangeKind
	Dot           = lot.ChangeID
)

// Former names of the kinds of change.
//
// Deprecated: use the name on the right.
const (
	Entry   = lot.Entered
	Exit    = lot.Exited
	Setting = lot.SettingChanged
	Claim   = lot.Claimed
	Count   = lot.Counted
)

// fillDeprecated derives an event's deprecated fields from its Way, so that emitters can ignore them.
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
