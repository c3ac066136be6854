package story

import (
	"cmp"
	"fmt"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/core/replica"
	"parking/node/lab/history"
)

// A process is one run of a node.
type process struct {
	lot.Host
	ledgerKind string
	data       string // history.CreatedData or history.RecoveredData; empty if the process had the lot only in memory
	records    []*record
	end        *record   // of the kind history.Ended; nil if the process still runs
	saw        changeSet // the changes that had reached it at the end of the session

	// The other fields describe the process in a play, at the current point of the script.
	knowledge
	dir            string // the value of its flag --data, or ""
	isUp           bool
	pauser         *process // the process that has paused it; nil if it is not paused
	acks           int      // the number of other nodes that must confirm its changes
	side           *side    // nil unless it is awake
	hasStaleView   bool     // the script has not waited until it has noticed the latest fault, start or end
	hasStaleLeader bool     // nor until it has given up a leader that it has lost by that
	isAdmitted     bool     // the Raft group has taken it in at its start; nobody can await a later admission
	isStray        bool     // it has started out of reach of the group, and may have opened another lot
}

func (p *process) add(r history.Record) *record {
	added := &record{Record: r, by: p}
	p.records = append(p.records, added)
	return added
}

// addAll adds the records of a history to the process, except its end. It also adds the records of changes to the map
// changes.
func (p *process) addAll(h history.History, changes map[lot.ChangeID]*record) {
	commands := [...]string{
		history.Entered: "track_entry",
		history.Exited:  "track_exit",
		history.Set:     "set",
		history.Other:   "",
	}
	for _, r := range h.Records.All() {
		if r.Kind == history.Ended {
			p.end = cmp.Or(p.end, &record{Record: *r, by: p})
			continue
		}
		added := p.add(*r)
		p.data = cmp.Or(r.Data(), p.data)
		if id, command, ok := history.TypedFaultIn(r); ok {
			added.Record = history.Record{Kind: history.FaultBegan, Real: r.Real, First: id, Text: command}
		} else if r.Kind == history.FaultBegan || r.Kind == history.FaultEnded {
			added.Real = r.Real.Add(time.Nanosecond) // in virtual time, a command and its effect have the same time
		}
		if r.Kind.IsChange() {
			added.Text = commands[r.Kind]
			added.isLoaded = h.Host != p.Host
			changes[lot.ChangeID{Host: h.Host, Seq: r.First}] = added
		}
	}
}

// chooseDir chooses the directory of --data for the process. earlier has the earlier processes of the same node. If the
// process has read the lot from its disk, it gets the directory and the changes of the last process that had a disk.
func (p *process) chooseDir(earlier []*process) {
	var last *process // the last process that had a directory
	for _, o := range earlier {
		if o.dir != "" {
			last = o
		}
	}
	switch {
	case last != nil && p.data == history.RecoveredData:
		p.dir = last.dir
		p.knowledge = last.knowledge
		p.isAdmitted = last.isAdmitted && last == earlier[len(earlier)-1]
		p.isStray = last.isStray
	case last != nil: // the process began with an empty lot, so it must not get the last directory
		p.dir = fmt.Sprint("data", len(earlier)+1)
	case p.data != "":
		p.dir = "data"
	}
}

// isAwake reports whether the prompt of the process takes commands.
func (p *process) isAwake() bool { return p.isUp && p.pauser == nil }

// usesRaft reports whether the process answers only after a majority of the nodes has agreed.
func (p *process) usesRaft() bool { return p.ledgerKind != replica.DefaultLedger }

// outlives reports whether p never exited, or exited after o.
func (p *process) outlives(o *process) bool {
	if p.end == nil {
		return true
	}
	return o.end != nil && o.end.Real.Before(p.end.Real)
}

// leavesAfter reports whether the process may have been leaving at the time of a record. It then hands its gates over, and
// the faults of its links end.
func (p *process) leavesAfter(r *record) bool {
	leavesGracefully := p.end != nil && p.end.Text == phrase.Left
	return p.isUp && leavesGracefully && p.end.Real.Sub(r.Real) < leaveTime
}

// at returns the step that types a command at the prompt of the process.
func (p *process) at(format string, args ...any) string {
	return p.Node + "> " + fmt.Sprintf(format, args...)
}
