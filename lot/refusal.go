package lot

import (
	"errors"
	"fmt"
)

// A Code classifies a [Refusal]. It implements error so that callers can write errors.Is(err, lot.Full).
type Code string

// Codes appear in the JSON output of commands, so their values must never change.
const (
	Full        Code = "full"        // no free space
	Present     Code = "present"     // the plate is already in the lot
	Absent      Code = "absent"      // the plate is not in the lot
	Range       Code = "range"       // the gate does not exist, or a number is out of bounds
	Unreachable Code = "unreachable" // a node that the request needs, such as the gate's owner, is unavailable; nothing changed
	Unknown     Code = "unknown"     // the request may or may not have taken effect
	Timeout     Code = "timeout"     // a condition did not become true in time
	Usage       Code = "usage"       // the request was invalid
	Refused     Code = "refused"     // the request was valid, but the node declined it
	Broken      Code = "broken"      // a verdict found that the ledger violated its guarantee
)

// Error implements error.
func (c Code) Error() string { return "lot: " + string(c) }

// A Refusal is the error for a request that the lot turned down. Nothing has changed, unless the code is [Unknown].
type Refusal struct {
	Code Code
	Text string // one line that tells the user what went wrong and what to do

	// These repeat parts of Text as data, so that demos and sessions can add advice of their own. They reach an attached
	// terminal, but aren't sent between nodes.
	UnknownNode bool   // the request names a node that isn't a member
	NodeToStart string // the name in the "parking --sname" command that Text recommends, if any
}

// Refuse returns a [*Refusal] whose text is formatted as by [fmt.Sprintf].
func Refuse(c Code, format string, args ...any) error {
	return &Refusal{Code: c, Text: fmt.Sprintf(format, args...)}
}

func (r *Refusal) Error() string { return r.Text }

// Unwrap returns r.Code, so that [errors.Is] can match it.
func (r *Refusal) Unwrap() error { return r.Code }

// CodeOf returns the [Code] that err wraps. It returns "" if err is nil, and [Refused] if err has no code.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if c, ok := errors.AsType[Code](err); ok {
		return c
	}
	return Refused
}
