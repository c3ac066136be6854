package story

import (
	"cmp"
	"fmt"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/core/replica"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// A process is one run of a node.
type process struct {
	lot.Host
	ledgerKind string
	data       string // history.CreatedData, history.RecoveredData, or "" without --data
	records    []*record
	end        *record   // nil if still running
	saw        changeSet // the changes it had at the end of the original session

	// The remaining fields model the process in a replay, as of the current line of the script.
	knowledge
	dir            string // its --data directory, if any
	isUp           bool
	pauser         *process // who paused it; nil unless paused
	acks           int      // its "set ack" value
	side           *side    // nil while down or paused
	hasStaleView   bool     // it may not have noticed the latest topology change
	hasStaleLeader bool     // it may still be following a leader lost in that change
	isAdmitted     bool     // it joined the Raft group at startup; a script can't await a later admission
	isStray        bool     // it started cut off from the Raft group, so it may have bootstrapped its own
}

func (p *process) add(r history.Record) *record {
	added := &record{Record: r, by: p}
	p.records = append(p.records, added)
	return added
}

// addAll appends h's records to p and indexes the changes among them. An Ended record goes to p.end instead.
func (p *process) addAll(h history.History, changes map[lot.ChangeID]*record, shapes shape.Index) {
	commands := [...]string{
		history.Entered: "track_entry",
		history.Exited:  "track_exit",
		history.Set:     "set",
		history.Other:   "",
	}
	var heals shape.HealReader
	for _, r := range h.Records.All() {
		if r.Kind == history.Ended {
			p.end = cmp.Or(p.end, &record{Record: *r, by: p})
			continue
		}
		added := p.add(*r)
		p.data = cmp.Or(r.Data(), p.data)
		if heal, ok := heals.Next(r); ok {
			added.Record = history.Record{Kind: history.FaultBegan, Real: r.Real}
			added.shape = &heal
		} else if id, command, ok := shapes.Typed(r); ok {
			added.Record = history.Record{Kind: history.FaultBegan, Real: r.Real, First: id, Text: command}
			added.shape = new(shapes.Find(id, command))
		} else if r.Kind == history.FaultBegan || r.Kind == history.FaultEnded {
			added.Real = r.Real.Add(time.Nanosecond) // sort after the command, which has the same timestamp in virtual time
			added.shape = new(shapes.Find(r.First, r.Text))
		}
		if r.Kind.IsChange() {
			added.Text = commands[r.Kind]
			added.isLoaded = h.Host != p.Host
			changes[lot.ChangeID{Host: h.Host, Seq: r.First}] = added
		}
	}
}

// chooseDir picks p's --data directory, given the node's earlier processes. If p recovered from disk, it inherits the
// directory and state of the last one that used --data.
func (p *process) chooseDir(earlier []*process) {
	var last *process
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
	case last != nil: // p started empty, so it needs a fresh directory
		p.dir = fmt.Sprint("data", len(earlier)+1)
	case p.data != "":
		p.dir = "data"
	}
}

// isAwake reports whether p can run commands.
func (p *process) isAwake() bool { return p.isUp && p.pauser == nil }

func (p *process) usesRaft() bool { return p.ledgerKind != replica.DefaultLedger }

// outlives reports whether p never exited, or exited after o.
func (p *process) outlives(o *process) bool {
	if p.end == nil {
		return true
	}
	return o.end != nil && o.end.Real.Before(p.end.Real)
}

// leavesAfter reports whether p left so soon after r that r may be a side effect. Leaving hands over a node's gates and
// heals its links.
func (p *process) leavesAfter(r *record) bool {
	leavesGracefully := p.end != nil && p.end.Text == phrase.Left
	return p.isUp && leavesGracefully && p.end.Real.Sub(r.Real) < leaveTime
}

// at formats a script line that runs a command at p's prompt.
func (p *process) at(format string, args ...any) string {
	return p.Node + "> " + fmt.Sprintf(format, args...)
}
