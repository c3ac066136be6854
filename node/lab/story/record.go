package story

import (
	"fmt"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
)

// A record is a history.Record with more fields, which only a story needs. The first record of each process has the
// kind history.Began. If the process has ended, its last record has the kind history.Ended. The Text of this last
// record is empty if the process was killed and could not write the record itself.
//
// The record of a change also has the Text, Code, Need and Received of the answer to the command that has caused it. A
// command from history.TypedFault has the kind history.FaultBegan, even if it heals.
type record struct {
	history.Record
	by *process // the process whose user typed the command, or on which the event happened

	// These fields describe a change that a user has made.
	index    int       // its place in a changeSet
	saw      changeSet // the changes that had reached the process that made it
	isLoaded bool      // it is an entry of a saved lot
	isRacy   bool      // a play may not make it, or make it with another effect
}

// isTypedChange reports whether the record is a change that a user has made.
func (r *record) isTypedChange() bool {
	if r.Kind == history.Set {
		return !r.Setting.Initial
	}
	return r.Kind == history.Entered || r.Kind == history.Exited
}

// isFailure reports whether the record is the answer to a command that has made no change.
func (r *record) isFailure() bool { return r.Kind == history.Answered && r.First == 0 && r.Code != "" }

func (r *record) isAtGate() bool { return strings.HasPrefix(r.Text, "gate ") }

func (r *record) isExit() bool { return strings.HasSuffix(r.Text, "exit") }

// pauses reports whether the record is about a pause of the named node.
func (r *record) pauses(node string) bool {
	isFault := r.Kind == history.FaultBegan || r.Kind == history.FaultEnded
	return isFault && strings.HasPrefix(r.Text+" ", "pause "+node+" ")
}

// step returns the line that the user typed, with the prompt.
func (r *record) step() string {
	switch {
	case r.Kind == history.Set:
		return r.by.at("set %s %d", r.Setting.Name, r.Setting.Value)
	case r.Text == "set": // the histories lack the name and the value of a refused setting
		return r.by.at("set")
	case r.isAtGate():
		return r.by.at("gate %d %s %s", r.Gate, strings.TrimPrefix(r.Text, "gate "), quotePlate(r.Plate))
	case r.Gate == 0: // the gate of an exit can be unknown
		return r.by.at("%s %s", r.Text, quotePlate(r.Plate))
	}
	return r.by.at("%s %s %d", r.Text, quotePlate(r.Plate), r.Gate)
}

// quotePlate returns a plate in quotes, both for a command and for JSON.
func quotePlate(p lot.Plate) string {
	return fmt.Sprintf(`"%s"`, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(string(p)))
}
