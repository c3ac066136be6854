package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/consensus/raft"
	"parking/node/core/replica"
	"parking/node/event"
)

// stateMachine applies committed commands to the local replica. Each command is an encoded lot.Request.
type stateMachine struct{ replica *replica.Store }

// A requestResult is what Apply returns to the proposer.
type requestResult struct {
	receipt lot.Receipt
	err     error
}

// Apply implements raft.Machine.
func (m stateMachine) Apply(_ raft.ID, command []byte) any {
	by, at, r, err := decodeRequest(command)
	if err != nil {
		return requestResult{err: err}
	}
	receipt, err := m.replica.Apply(by, at, r)
	return requestResult{receipt, err}
}

// IsFromUser implements raft.Machine. It is false for requests that a node makes on its own: the lot's initial
// settings, and gate claims other than a move that a user ordered.
func (m stateMachine) IsFromUser(command []byte) bool {
	_, _, r, err := decodeRequest(command)
	if err != nil || len(r.Movements) > 0 {
		return true
	}
	changesSetting := slices.ContainsFunc(r.Settings, func(s lot.Setting) bool { return !s.Initial })
	movesGate := slices.ContainsFunc(r.Claims, func(c lot.GateClaim) bool { return strings.HasPrefix(c.Reason, gates.ReasonMoved) })
	return changesSetting || movesGate
}

// Snapshot implements raft.Machine.
func (m stateMachine) Snapshot() (encode func() []byte) {
	var state *crdt.State
	var clock crdt.Stamp
	m.replica.View(func(d *crdt.Document) {
		state = d.State()
		clock = d.Clock()
	})
	return func() []byte {
		return marshal(&wire.LogState{Clock: uint64(clock), Chunks: slices.Collect(state.Chunks)})
	}
}

// Restore implements raft.Machine.
func (m stateMachine) Restore(snapshot []byte) error {
	if snapshot == nil {
		m.replica.Rebuild(func(*crdt.Document) {})
		return nil
	}
	var s wire.LogState
	if err := proto.Unmarshal(snapshot, &s); err != nil {
		return err
	}
	var stager crdt.Stager
	for _, c := range s.GetChunks() {
		if err := stager.Add(c); err != nil {
			return err
		}
	}
	if err := stager.Partial(); err != nil {
		return err
	}
	// The snapshot is a superset of the replica, so merging it amounts to replacing the state. MergeState can't fail,
	// because it doesn't validate states from the log.
	_ = m.replica.MergeState(stager.State(), replica.Delivery{Via: event.Log})
	m.replica.Update(func(d *crdt.Document) []crdt.Mutation {
		d.SetClock(crdt.Stamp(s.GetClock()))
		return nil
	})
	return nil
}

func encodeRequest(by lot.Host, at time.Time, r lot.Request) []byte {
	w := &wire.LogRequest{
		Node:        by.Node,
		Incarnation: by.Incarnation,
		AtMs:        at.UnixMilli(),
		Gate:        uint32(r.Gate),
		Epoch:       r.Epoch,
		For:         r.For,
	}
	for _, m := range r.Movements {
		w.Movements = append(w.Movements, &wire.LogRequest_Movement{Plate: string(m.Plate), Gate: uint32(m.Gate), Out: m.Out})
	}
	for _, c := range r.Claims {
		w.Claims = append(w.Claims, &wire.LogRequest_GateClaim{Gate: uint32(c.Gate), Claim: &wire.Claim{
			Node:        c.Host.Node,
			Incarnation: c.Host.Incarnation,
			Epoch:       c.Epoch,
			Reason:      c.Reason,
		}})
	}
	for _, s := range r.Settings {
		w.Settings = append(w.Settings, &wire.LogRequest_NamedSetting{Name: s.Name, Value: int64(s.Value), Initial: s.Initial})
	}
	return marshal(w)
}

// decodeRequest is the inverse of encodeRequest. It also validates the values, which come from another node and would
// be stored by every replica.
func decodeRequest(b []byte) (by lot.Host, at time.Time, r lot.Request, err error) {
	var w wire.LogRequest
	if err := proto.Unmarshal(b, &w); err != nil {
		return by, at, r, err
	}
	by = lot.Host{Node: w.GetNode(), Incarnation: w.GetIncarnation()}
	r = lot.Request{Gate: lot.GateID(w.GetGate()), Epoch: w.GetEpoch(), For: w.GetFor()}
	err = lot.CheckName("name", by.Node)
	for _, m := range w.GetMovements() {
		err = errors.Join(err, lot.CheckPlate(lot.Plate(m.GetPlate())))
		r.Movements = append(r.Movements, lot.Movement{Plate: lot.Plate(m.GetPlate()), Gate: lot.GateID(m.GetGate()), Out: m.GetOut()})
	}
	for _, c := range w.GetClaims() {
		claim := c.GetClaim()
		r.Claims = append(r.Claims, lot.GateClaim{Gate: lot.GateID(c.GetGate()), Claim: lot.Claim{
			Host:   lot.Host{Node: claim.GetNode(), Incarnation: claim.GetIncarnation()},
			Epoch:  claim.GetEpoch(),
			Reason: claim.GetReason(),
		}})
	}
	for _, s := range w.GetSettings() {
		check := lot.CheckSpaces
		switch s.GetName() {
		case "gates":
			check = lot.CheckGates
		case "spaces":
		default:
			err = errors.Join(err, fmt.Errorf("the unknown setting %.40q", s.GetName()))
		}
		err = errors.Join(err, check(int(s.GetValue())))
		r.Settings = append(r.Settings, lot.Setting{Name: s.GetName(), Value: int(s.GetValue()), Initial: s.GetInitial()})
	}
	return by, time.UnixMilli(w.GetAtMs()), r, err
}

func marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err) // every message in this package can be encoded
	}
	return b
}
