package lot

import (
	"errors"
	"fmt"
)

// A Code is the kind of a refusal. It implements error, so that errors.Is(err, lot.Full) reports whether err
// is or wraps a refusal with the code Full.
type Code string

// The codes. Commands print them in JSON, so their texts never change.
const (
	Full        Code = "full"        // no free space
	Present     Code = "present"     // the plate is in the lot already
	Absent      Code = "absent"      // the plate is not in the lot
	Range       Code = "range"       // the gate does not exist, or a number is out of bounds
	Unreachable Code = "unreachable" // the node that runs the gate does not answer; nothing was changed
	Unknown     Code = "unknown"     // the answer was lost, so nobody knows the outcome
	Timeout     Code = "timeout"     // a condition did not become true in time
	Usage       Code = "usage"       // the request was invalid
	Refused     Code = "refused"     // the request was valid, but the node declined it
	Broken      Code = "broken"      // the verdict on a session found that the ledger broke its promise
)

// Error implements error.
func (c Code) Error() string { return "lot: " + string(c) }

// A Refusal is the error for a request that the lot did not carry out. The request has changed nothing,
// unless the code is Unknown.
type Refusal struct {
	Code Code   // the kind of the refusal, for programs
	Text string // for people, in one line: what was wrong, and what would be right
}

// Refuse returns a *Refusal with a formatted text.
func Refuse(c Code, format string, args ...any) error {
	return &Refusal{Code: c, Text: fmt.Sprintf(format, args...)}
}

func (r *Refusal) Error() string { return r.Text }

// Unwrap returns the refusal's code, so that errors.Is can compare it.
func (r *Refusal) Unwrap() error { return r.Code }

// CodeOf returns the code of the Refusal in err. If err contains none, the result is the code Refused.
func CodeOf(err error) Code {
	var c Code
	if errors.As(err, &c) {
		return c
	}
	return Refused
}
