package story

import (
	"fmt"
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
	"parking/node/member"
)

// A record is an annotated [history.Record], normalized as follows:
//
//   - Every process starts with Began and, if it exited, finishes with Ended. Ended has no Text after a crash.
//   - A change carries the Text, Code, Need and Received of the command that caused it.
//   - A [history.TypedFault] becomes FaultBegan. First is the fault's ID, or 0 for "heal".
type record struct {
	history.Record
	by    *process     // where the command was typed or the event occurred
	shape *shape.Shape // set for FaultBegan and FaultEnded

	// The remaining fields apply to users' changes.
	index      int       // its bit in a changeSet
	saw        changeSet // the changes that its author had already seen
	isLoaded   bool      // it came from a saved lot
	isAnswered bool      // an answer refers to it; if not, its command is still waiting, lost its node or gave up
	isRacy     bool      // in a replay, it may fail or have a different effect
}

// isTypedChange reports whether r is a change made by a user rather than by the node itself.
func (r *record) isTypedChange() bool {
	if r.Kind == history.Set {
		return !r.Setting.Initial
	}
	return r.Kind == history.Entered || r.Kind == history.Exited
}

// isFailure reports whether r is a command that failed without recording a change.
func (r *record) isFailure() bool { return r.Kind == history.Answered && r.First == 0 && r.Code != "" }

func (r *record) isAtGate() bool { return strings.HasPrefix(r.Text, "gate ") }

func (r *record) isExit() bool { return strings.HasSuffix(r.Text, "exit") }

// pauses reports whether r begins or ends a pause of node.
func (r *record) pauses(node string) bool {
	return r.shape != nil && r.shape.Kind == shape.Pause && r.shape.Node() == node
}

// followsLeaveOf reports whether r's process already knew that p was leaving. Peers learn that before p exits.
func (r *record) followsLeaveOf(p *process) bool {
	return p.leavesAfter(r) && slices.ContainsFunc(r.by.records, func(o *record) bool {
		isLeave := strings.HasPrefix(o.Text, string(member.Left)) || strings.HasPrefix(o.Text, string(member.Leaving))
		return o.Kind == history.Member && o.Host == p.Host && isLeave && byTime(o, r) <= 0
	})
}

// step reconstructs r's command line, including the prompt.
func (r *record) step() string {
	switch {
	case r.Kind == history.Set:
		return r.by.at("set %s %d", r.Setting.Name, r.Setting.Value)
	case r.Text == "set": // histories don't record the arguments of a failed "set"
		return r.by.at("set")
	case r.isAtGate():
		return r.by.at("gate %d %s %s", r.Gate, strings.TrimPrefix(r.Text, "gate "), quotePlate(r.Plate))
	case r.Gate == 0: // an exit need not have a gate
		return r.by.at("%s %s", r.Text, quotePlate(r.Plate))
	}
	return r.by.at("%s %s %d", r.Text, quotePlate(r.Plate), r.Gate)
}

// quotePlate quotes p in a form that is valid both at the prompt and in JSON.
func quotePlate(p lot.Plate) string {
	return fmt.Sprintf(`"%s"`, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(string(p)))
}
