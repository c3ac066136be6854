package audit

import (
	"encoding/hex"
	"slices"
	"strings"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/lot/wire"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
)

const (
	maxEntriesPerMessage = 4096
	historyChunkSize     = 1 << 18 // bytes per message
	maxEntries           = 1 << 24 // larger reports are rejected as malformed
)

// Report streams this node's history or state, depending on req. It stops at the first error from send.
func (a *Auditor) Report(req *wire.TestifyRequest, send func(*wire.Testimony) error) error {
	if !req.GetHistory() {
		return a.reportState(req.GetLive(), send)
	}
	for i, segment := range a.History.Segments() {
		for chunk := range slices.Chunk([]byte(segment), historyChunkSize) {
			if err := send(&wire.Testimony{History: chunk, Segment: uint32(i)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportState sends a summary of this node's state and, if entries is set, every entry in the lot. To save space, an
// entry refers to its author by row number in the version vector.
func (a *Auditor) reportState(entries bool, send func(*wire.Testimony) error) (err error) {
	var snapshot crdt.Snapshot // taken atomically with the digest
	state := &wire.Testimony_State{Incarnation: a.Self.Incarnation}
	a.Ledger.View(func(d *crdt.Document) {
		digest := d.Digest()
		state.Digest = digest[:]
		state.Version = crdt.EncodeVersion(d.Version())
		snapshot = d.Snapshot()
		layout := a.Ledger.Layout() // under the lock, or the settings could be newer than the version
		state.Spaces = uint32(layout.Spaces)
		state.Gates = uint32(layout.Gates)
	})
	for _, g := range a.Running() {
		state.Running = append(state.Running, uint32(g))
	}
	for _, f := range a.Faults() {
		if f.Hinders() {
			state.Faults = append(state.Faults, f.What)
		}
	}
	for _, h := range a.View.Live() {
		state.Alive = append(state.Alive, &wire.Replica{Node: h.Node, Incarnation: h.Incarnation})
	}
	chunk := &wire.Testimony{State: state}
	if !entries {
		return send(chunk)
	}
	rows := make(map[crdt.Replica]uint32)
	for i, row := range state.GetVersion().GetRows() {
		rows[crdt.NewReplica(row.GetReplica().GetNode(), row.GetReplica().GetIncarnation())] = uint32(i)
	}
	snapshot.Dots(func(d crdt.Dot, _ lot.Plate) bool {
		if _, ok := rows[d.Replica]; !ok { // only a bug causes this; add an empty row so that the verdict sees it
			rows[d.Replica] = uint32(len(state.Version.Rows))
			state.Version.Rows = append(state.Version.Rows, &wire.Version_Row{Replica: &wire.Replica{
				Node:        d.Replica.Node(),
				Incarnation: d.Replica.Incarnation(),
			}})
		}
		return true
	})
	snapshot.Dots(func(d crdt.Dot, p lot.Plate) bool {
		chunk.Live = append(chunk.Live, &wire.Testimony_Live{Row: rows[d.Replica], Seq: d.Seq, Plate: string(p)})
		if len(chunk.Live) == maxEntriesPerMessage {
			err = send(chunk)
			chunk = &wire.Testimony{}
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	if chunk.State != nil || len(chunk.Live) > 0 {
		return send(chunk)
	}
	return nil
}

// A nodeReport accumulates the streamed response to one Testify RPC.
type nodeReport struct {
	verdict.NodeState
	liveHosts []lot.Host         // processes that the node considers alive
	replicas  []lot.Host         // indexed by version vector row
	history   [2]strings.Builder // one per segment
}

var errMalformedReport = lot.Refuse(lot.Usage, "malformed testimony; give all nodes the same version of parking")

// add validates and merges the next message. The sender may run a different release, so its format isn't trusted.
func (r *nodeReport) add(name string, t *wire.Testimony) error {
	if t.GetState() != nil {
		if err := r.addState(name, t.GetState()); err != nil {
			return err
		}
	}
	var entries []history.Record
	for _, e := range t.GetLive() {
		p, err := lot.ParsePlate(e.GetPlate())
		row, seq := int(e.GetRow()), e.GetSeq()
		isValidDot := row < len(r.replicas) && seq > 0 && seq <= crdt.MaxSeq
		if err != nil || !isValidDot || r.Entries.Len() >= maxEntries {
			return errMalformedReport
		}
		entries = append(entries, history.Record{Kind: history.Present, Host: r.replicas[row], First: seq, Plate: p})
	}
	r.AddEntries(entries...)
	if h := t.GetHistory(); len(h) > 0 {
		i := int(t.GetSegment())
		isOutOfOrder := i == 1 && r.history[0].Len() == 0
		if i >= len(r.history) || isOutOfOrder || r.history[i].Len()+len(h) > history.SegmentSize {
			return errMalformedReport
		}
		r.history[i].Write(h)
	}
	return nil
}

func (r *nodeReport) addState(name string, s *wire.Testimony_State) error {
	if r.Digest != "" || len(s.GetDigest()) != len(crdt.Digest{}) {
		return errMalformedReport
	}
	r.Host = lot.Host{Node: name, Incarnation: s.GetIncarnation()}
	r.Digest = hex.EncodeToString(s.GetDigest())
	r.Spaces = int(s.GetSpaces())
	r.Gates = int(min(s.GetGates(), lot.MaxGates))
	r.Faults = s.GetFaults()
	for _, g := range s.GetRunning() {
		r.Running = append(r.Running, lot.GateID(min(g, lot.MaxGates+1)))
	}
	for _, l := range s.GetAlive() {
		if !lot.ValidName(l.GetNode()) {
			return errMalformedReport
		}
		r.liveHosts = append(r.liveHosts, lot.Host{Node: l.GetNode(), Incarnation: l.GetIncarnation()})
	}
	r.Seen = make(map[lot.Host]spans.Set)
	for _, row := range s.GetVersion().GetRows() {
		host := lot.Host{Node: row.GetReplica().GetNode(), Incarnation: row.GetReplica().GetIncarnation()}
		if !lot.ValidName(host.Node) || row.GetMax() > crdt.MaxSeq {
			return errMalformedReport
		}
		var set spans.Set
		if row.GetMax() > 0 {
			set.Add(spans.Span{First: 1, Last: row.GetMax()})
		}
		for _, seq := range row.GetCloud() {
			if seq == 0 || seq > crdt.MaxSeq {
				return errMalformedReport
			}
			set.Add(spans.Span{First: seq, Last: seq})
		}
		r.Seen[host] = set
		r.replicas = append(r.replicas, host)
	}
	return nil
}

func (r *nodeReport) segments() (all []string) {
	for i := range r.history {
		if r.history[i].Len() > 0 {
			all = append(all, r.history[i].String())
		}
	}
	return all
}
