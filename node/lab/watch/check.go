package watch

import (
	"errors"
	"fmt"
	"slices"

	"parking/lot"
)

var (
	errMalformed = errors.New("malformed event")
	errRestarted = errors.New("another process of the node answers")
)

// check validates an event received on h's stream. The sender may be running a different version of parking, or a new
// process may have taken over h's address.
func (e *Event) check(h lot.Host) error {
	switch {
	case !e.isValid(h):
		return fmt.Errorf("%w: a field of %.40q is missing or wrong", errMalformed, e.Kind)
	case e.Kind == KindSnapshot && e.Nodes[0].Life != lifeID(h):
		return errRestarted
	}
	return nil
}

// isValid reports whether e has the fields that the page relies on and is about h's node. Pauses and resumes may be
// about any node, since a stopped process can't report them itself.
func (e *Event) isValid(h lot.Host) bool {
	isPause := e.Kind == KindLife && (e.Turn == TurnPaused || e.Turn == TurnResumed)
	if e.Node != h.Node && !isPause {
		return false
	}
	switch e.Kind {
	case KindSnapshot:
		if !e.Part || len(e.Nodes) != 1 {
			return false
		}
		n := e.Nodes[0]
		hasLot := n.Digest != "" && e.Lots[n.Digest] != nil
		return n.Name == h.Node && hasLot && n.Gates != nil && n.Sees != nil
	case KindLife:
		return isPause || e.Turn == TurnLeaving
	case KindChange, KindMerge:
		return e.Digest != "" && e.Taken != nil
	case KindGate:
		isOutOfRange := func(g lot.GateID) bool { return g < 1 || g > lot.MaxGates }
		return e.On != nil && !slices.ContainsFunc(e.Gates, isOutOfRange)
	case KindFault:
		return e.On != nil
	case KindGroup:
		return e.Group != nil
	case KindCommand:
		return e.OK != nil
	}
	return true
}
