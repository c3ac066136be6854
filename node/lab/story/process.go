package story

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/history"
)

// A process is one run of a node. It has the history of this run, and the state that the node has at the current point
// of the script, when all changes of its peers have arrived.
type process struct {
	lot.Host
	ledgerKind string
	data       string // history.CreatedData or history.RecoveredData; empty if the process had the lot only in memory
	dir        string // the value of its flag --data in the script, or ""
	records    []*record
	end        *record // its last record, which has the kind history.Ended unless the process still runs

	isUp   bool
	now    time.Time
	ledger *replica.Store
	acks   int // the number of other nodes that must confirm its changes

	peers      []*process // the other running processes that it can reach, directly or through others
	hasOldView bool       // peers has changed, and the script has not yet waited until the process knows this
	isBehind   bool       // the peers have new changes, and the script has not yet waited until they arrive here
}

func newProcess(h history.History) *process {
	p := &process{Host: h.Host, ledgerKind: h.Ledger}
	p.ledger = replica.New(h.Host, crdt.DefaultLog, func() time.Time { return p.now }, new(event.Bus))
	return p
}

func (p *process) add(r history.Record) *record {
	added := &record{Record: r, by: p}
	p.records = append(p.records, added)
	return added
}

// addAll adds all records of a history to the process. It also adds the records of changes to the map changes.
func (p *process) addAll(h history.History, changes map[lot.ChangeID]*record) {
	commands := [...]string{history.Entered: "track_entry", history.Exited: "track_exit", history.Set: "set", history.Other: ""}
	for _, r := range h.Records.All() {
		added := p.add(*r)
		p.data = cmp.Or(r.Data(), p.data)
		if r.Kind.IsChange() {
			added.Host, added.Text = h.Host, commands[r.Kind]
			changes[lot.ChangeID{Host: h.Host, Seq: r.First}] = added
		}
	}
}

// chooseDir chooses the directory of --data for the process. earlier has the earlier processes of the same node. If the
// process has read the lot from its disk, it gets the directory and the changes of the last process that had a disk.
func (p *process) chooseDir(earlier []*process) {
	var last *process // the last process that had a directory
	for _, o := range earlier {
		if o.data != "" {
			last = o
		}
	}
	switch {
	case last != nil && p.data == history.RecoveredData:
		p.dir = last.dir
		p.receiveFrom(last)
	case last != nil: // the process began with an empty lot, so it must not get the last directory
		p.dir = fmt.Sprint("data", len(earlier)+1)
	case p.data != "":
		p.dir = "data"
	}
}

// receiveFrom copies all changes of o to p. It reports whether any change was new to p.
func (p *process) receiveFrom(o *process) bool {
	version := p.ledger.Version()
	var changes []crdt.Mutation
	o.ledger.View(func(d *crdt.Document) { changes, _ = d.Since(version) })
	_ = p.ledger.Merge(changes, replica.Delivery{})
	return len(changes) > 0
}

// needsMajority reports whether the process answers only after a majority of the nodes has agreed. Such an answer takes
// all earlier changes into account, so the script need not wait for them.
func (p *process) needsMajority() bool { return p.ledgerKind != replica.DefaultLedger }

// lacksMajority reports whether the process refuses all commands because it needs a majority and reaches no other node.
// If it reaches another node, lacksMajority returns false, because two nodes can be a majority of three voters.
func (p *process) lacksMajority() bool { return p.needsMajority() && len(p.peers) == 0 }

// repeat carries out a command on the ledger of this process. It returns the code with which the command fails, or "".
func (p *process) repeat(r *record) lot.Code {
	p.now = r.Real
	movement := lot.Movement{Plate: r.Plate, Gate: r.Gate, Out: strings.HasSuffix(r.Text, "exit")}
	request := lot.Request{Movements: []lot.Movement{movement}}
	if strings.HasPrefix(r.Text, "gate ") {
		request.Gate = r.Gate
	}
	if r.Kind == history.Set {
		request = lot.Request{Settings: []lot.Setting{r.Setting}}
	}
	var err error
	if p.needsMajority() {
		_, err = p.ledger.Apply(p.Host, r.Real, request)
	} else {
		_, err = p.ledger.Record(context.Background(), request)
	}
	if err != nil {
		return lot.CodeOf(err)
	}
	return ""
}
