// Package ledger implements lot.Ledger with a CRDT that all nodes replicate.
//
// A Ledger records the changes of this node and merges those of other nodes. It has no goroutine and
// uses no network: package replicate brings changes from node to node.
//
// One document holds the vehicles, the lot's settings, the gate claims and the gates' counters, so
// that one digest covers all of them.
package ledger

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/wait"
	"parking/node/event"
)

// Name identifies this kind of ledger in flags, histories and messages.
const Name = "crdt"

// ackTimeout limits how long a request waits for other nodes to confirm that they have its changes.
const ackTimeout = 2 * time.Second

// MaxAcks is the maximum number of other nodes whose confirmation a request can wait for.
const MaxAcks = 31

// CheckAcks refuses a request that waits for fewer than 0 or more than MaxAcks other nodes.
func CheckAcks(n int) error {
	if n < 0 || n > MaxAcks {
		return lot.Refuse(lot.Range, "ack %d: a write waits for 0 to %d other nodes", n, MaxAcks)
	}
	return nil
}

// A Ledger is this node's replica of the lot. Its methods are safe for concurrent use.
type Ledger struct {
	self    lot.Host
	logSize int              // the number of recent changes that doc keeps
	now     func() time.Time // the node's wall clock
	bus     *event.Bus

	mu         sync.RWMutex // guards the fields up to superseded
	doc        *crdt.Document
	overbooked int            // the number of vehicles without a space, after the latest changes
	changes    []lot.Change   // the changes that announceStep will report together
	superseded []lot.ChangeID // the memory that the Supersedes slices in changes share

	site       atomic.Pointer[lot.Site] // the settings and the gate claims in doc
	ownChanges atomic.Uint64            // the number of changes that this replica has made
	stamp      atomic.Uint64            // the highest stamp of all changes so far
	changed    wait.Signal

	push    func(ms []crdt.Mutation, acks int)
	confirm func(ctx context.Context, ms []crdt.Mutation, nodes int) (confirmed int)
}

// New returns an empty ledger. It keeps up to logSize recent changes, so that nodes which are slightly
// behind can pull just the changes that they lack.
func New(self lot.Host, logSize int, now func() time.Time, bus *event.Bus) *Ledger {
	l := &Ledger{
		self: self, logSize: logSize, now: now, bus: bus,
		doc:  crdt.New(crdt.ReplicaOf(self), logSize),
		push: func([]crdt.Mutation, int) {},
	}
	l.site.Store(&lot.Site{})
	return l
}

// Replicate sets the functions that send changes to other nodes. The ledger calls push for each change of its own, and
// push must not block. If other nodes must confirm the change (acks is above 0), the ledger then calls confirm. confirm
// sends the change, too, and blocks until the given number of nodes has confirmed it or ctx ends. It returns how many
// nodes have confirmed. Callers must call Replicate before Record.
func (l *Ledger) Replicate(push func(ms []crdt.Mutation, acks int), confirm func(ctx context.Context, ms []crdt.Mutation, nodes int) int) {
	l.push, l.confirm = push, confirm
}

// Record implements lot.Ledger. It waits for other nodes only if the request asks for acks. A full lot
// refuses vehicles at its gates, but not entries that a user reports, because those have already happened.
func (l *Ledger) Record(ctx context.Context, r lot.Request) (receipt lot.Receipt, err error) {
	if err := CheckRequest(r); err != nil {
		return receipt, err
	}
	ms, receipt, err := l.record(r)
	if err == nil {
		err = l.AwaitAcks(ctx, ms, r.Acks)
	}
	return receipt, err
}

// CheckRequest refuses a request with an invalid plate or number of acks.
func CheckRequest(r lot.Request) error {
	for _, m := range r.Movements {
		if err := lot.CheckPlate(m.Plate); err != nil {
			return err
		}
	}
	return CheckAcks(r.Acks)
}

func (l *Ledger) record(r lot.Request) (ms []crdt.Mutation, receipt lot.Receipt, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ms, receipt, err = l.makeChanges(r, l.now(), event.Applied{Way: l.wayOf(r)}, false)
	l.share(ms, r.Acks)
	return ms, receipt, err
}

// wayOf returns Own if this node changes the lot for its own user, and Served if it does so for a user of another node.
func (l *Ledger) wayOf(r lot.Request) event.Way {
	if r.For != "" && r.For != l.self.Node {
		return event.Served
	}
	return event.Own
}

// makeChanges makes all changes of a request in the document, or none if the request is not allowed. It announces the
// changes or the refusal on the event bus. e says where the request comes from. For isStrict, see checkMovements. The
// caller must hold l.mu.
func (l *Ledger) makeChanges(r lot.Request, now time.Time, e event.Applied, isStrict bool) (ms []crdt.Mutation, receipt lot.Receipt, err error) {
	if refused, err := l.checkMovements(r, now, isStrict); err != nil {
		if e.Way != event.Log { // with event.Log, another node made the request, and announces its refusal
			l.announceRefusal(r, refused, err)
		}
		return nil, lot.Receipt{Refused: refused, Spaces: l.occupancy()}, err
	}
	ms = make([]crdt.Mutation, 0, len(r.Movements)+1)
	for _, m := range r.Movements {
		if m.Out {
			ms = append(ms, l.doc.Exit(now, m.Plate, m.Gate))
		} else {
			ms = append(ms, l.doc.Enter(now, m.Plate, m.Gate))
		}
		if r.Gate != 0 {
			ms = append(ms, countPassage(l.doc, now, r.Gate, m.Out))
		}
	}
	for _, s := range r.Settings {
		if key := settingKey(s.Name); !s.Initial || setting(l.doc, key) == 0 {
			ms = append(ms, setSetting(l.doc, now, key, s.Value, s.Initial))
		}
	}
	// Leave out a claim if the gate already has one with the same or a higher epoch. The gates.Controller then plans
	// again, and takes the existing claim into account.
	for _, c := range r.Claims {
		if lot.HighestEpoch(claims(l.doc, c.Gate)) < c.Epoch {
			ms = append(ms, setClaim(l.doc, now, c.Gate, c.Claim))
		}
	}
	l.announceAll(ms, e)
	receipt = Receipt(ms)
	receipt.Spaces = l.occupancy()
	if e.Way == event.Served || e.Way == event.Own && r.Gate != 0 {
		receipt.Delta = crdt.Encode(ms)
	}
	return ms, receipt, nil
}

// announceRefusal announces that this node has refused a request. It announces nothing for a request with several
// movements, because an earlier movement of the same request may have caused the refusal. The caller must hold l.mu.
func (l *Ledger) announceRefusal(r lot.Request, refused int, err error) {
	if len(r.Movements) != 1 {
		return
	}
	m := r.Movements[refused]
	l.bus.Refusal.Emit(event.Refusal{
		Command: CommandName(r, m), For: cmp.Or(r.For, l.self.Node),
		Plate: m.Plate, Gate: m.Gate, Code: lot.CodeOf(err), Spaces: l.occupancy(),
	})
}

// share sends new changes of this replica to the other nodes. The caller must hold l.mu, so that share sends them in
// the order in which they were made. acks is the number of nodes that must confirm the changes.
func (l *Ledger) share(ms []crdt.Mutation, acks int) {
	if len(ms) > 0 {
		if last := ms[len(ms)-1].Dot; last.Replica == l.doc.Self() {
			l.ownChanges.Store(last.Seq)
		}
		l.push(ms, acks)
	}
}

// CommandName returns the command that a user types for the settings in r or, if there are
// none, for the movement m.
func CommandName(r lot.Request, m lot.Movement) string {
	switch {
	case len(r.Settings) > 0:
		return "set"
	case r.Gate == 0 && m.Out:
		return "track_exit"
	case r.Gate == 0:
		return "track_entry"
	case m.Out:
		return "gate exit"
	}
	return "gate enter"
}

// checkMovements checks whether the movements can happen one after the other. If not, it returns the index of the first
// impossible movement, and the reason. isStrict adds two conditions: each entry needs a free space, even if a user only
// reports it, and the gate must not have moved to another node since the request.
func (l *Ledger) checkMovements(r lot.Request, now time.Time, isStrict bool) (refused int, err error) {
	if isStrict && r.Gate != 0 && lot.HighestEpoch(claims(l.doc, r.Gate)) != r.Epoch {
		return 0, lot.Refuse(lot.Unreachable, "gate %d has moved to another node; try again in a moment", r.Gate)
	}
	var moved map[lot.Plate]bool // whether a plate is in the lot after the earlier movements of r
	spaces := l.occupancy()
	for i, m := range r.Movements {
		if m.Gate != 0 || !m.Out {
			if err := lot.CheckGate(m.Gate, l.Gates()); err != nil {
				return i, err
			}
		}
		in, hasMoved := moved[m.Plate]
		if !hasMoved {
			in = l.doc.In(m.Plate)
		}
		switch {
		case in && !m.Out:
			v, ok := l.doc.Vehicle(m.Plate)
			if !ok { // an earlier movement of this request brought the vehicle in
				v = lot.Vehicle{Plate: m.Plate, Entry: lot.Entry{Gate: m.Gate, Node: l.self.Node, Since: now}}
			}
			return i, lot.AlreadyIn(v, now)
		case !in && m.Out:
			return i, lot.NotInLot(m.Plate)
		case (r.Gate != 0 || isStrict) && !m.Out:
			if err := spaces.CheckAdmit(); err != nil {
				return i, err
			}
		}
		if m.Out {
			spaces.Taken--
		} else {
			spaces.Taken++
		}
		if len(r.Movements) > 1 {
			if moved == nil {
				moved = make(map[lot.Plate]bool, len(r.Movements))
			}
			moved[m.Plate] = !m.Out
		}
	}
	return 0, nil
}

// Confirm blocks until enough other nodes have confirmed that they have the changes in r.Delta. If too few
// confirm in time, the error has the code Unknown, because this replica keeps the changes and the other
// nodes may still get them.
func (l *Ledger) Confirm(ctx context.Context, r lot.Receipt, nodes int) error {
	if nodes == 0 {
		return nil
	}
	ms, err := crdt.Decode(r.Delta)
	if !crdt.Joinable(err) {
		return err
	}
	return l.AwaitAcks(ctx, ms, nodes)
}

// AwaitAcks blocks until the given number of other nodes has confirmed the changes. If too few confirm in time, the
// error has the code Unknown.
func (l *Ledger) AwaitAcks(ctx context.Context, ms []crdt.Mutation, nodes int) error {
	if nodes == 0 || len(ms) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	if have := l.confirm(ctx, ms, nodes); have < nodes {
		return lot.Refuse(lot.Unknown, "unknown: it is recorded on %s, and %d of the %d other nodes that ack %d asks for said that they have it; read shows the lot",
			l.self.Node, have, nodes, nodes)
	}
	return nil
}

// Receipt returns the receipt for changes that one replica has made in a row.
func Receipt(ms []crdt.Mutation) (r lot.Receipt) {
	if len(ms) > 0 {
		r.Host, r.First, r.Last = ms[0].Dot.Replica.Host(), ms[0].Dot.Seq, ms[len(ms)-1].Dot.Seq
	}
	return r
}

// WaitUntil blocks until hasArrived returns true for the document. It returns false if ctx ends first.
func (l *Ledger) WaitUntil(ctx context.Context, hasArrived func(*crdt.Document) bool) (ok bool) {
	for {
		changed := l.changed.Next()
		if l.View(func(d *crdt.Document) { ok = hasArrived(d) }); ok {
			return true
		}
		if !wait.Until(ctx, changed) {
			return false
		}
	}
}

// Clock returns a reading of the hybrid logical clock: the latest stamp, or the wall time if that is later.
func (l *Ledger) Clock() uint64 {
	return max(l.stamp.Load(), uint64(max(0, l.now().UnixMilli()))<<16)
}
