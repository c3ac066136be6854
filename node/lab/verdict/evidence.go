package verdict

import (
	"hash/maphash"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// Evidence is the input to [Judge]. The states must be fetched before the histories, so that the histories cover every
// change in them.
type Evidence struct {
	Ledger    string
	Now       time.Time
	Requested time.Time   // when the states were requested; each is at least this recent
	States    []NodeState // one per reachable node
	Histories []history.History
	Local     map[lot.Host]bool // processes on this machine, which share a clock
	Running   map[lot.Host]bool // processes believed to be running, reachable or not
	Waited    bool              // the wait for convergence timed out
	Writing   bool              // some node's state changed during that wait
	// HasMajority is true if the ledger is Raft and has a quorum, which must hold every acknowledged change.
	HasMajority bool
}

// A NodeState is a snapshot of one node: the final read, in Jepsen's terms.
type NodeState struct {
	Host          lot.Host
	Digest        string
	Seen          map[lot.Host]spans.Set // version vector, possibly with gaps
	Entries       history.Records        // the replica's contents; fill it with AddEntries
	entriesSum    uint64                 // order-independent hash of Entries
	Spaces, Gates int
	Running       []lot.GateID
	Faults        []string // active faults that can delay convergence
}

var hashSeed = maphash.MakeSeed()

// AddEntries adds [history.Present] records to st.Entries.
func (st *NodeState) AddEntries(all ...history.Record) {
	type entry struct {
		change lot.ChangeID
		plate  lot.Plate
	}
	for _, r := range all {
		st.entriesSum += maphash.Comparable(hashSeed, entry{lot.ChangeID{Host: r.Host, Seq: r.First}, r.Plate})
	}
	st.Entries.Add(all)
}
