// Package consensus implements the Raft ledger. Unlike the CRDT ledger, it acknowledges a write only once a quorum of
// voters has stored it, and every node applies the same writes in the same order.
//
// The algorithm is in package [raft]. This package connects it to a node by supplying a transport, a disk and a state
// machine, and turns its errors into advice for the user. The state machine is the same replica that the CRDT ledger
// uses, so code that reads the lot works with either.
//
// Start with [Ledger.Record] in ledger.go, then read machine.go and transport.go. "Consensus" in docs/patterns.md gives
// an overview.
package consensus

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/phrase"
	"parking/node/consensus/raft"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/disk"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/wait"
)

// Name identifies this kind of ledger in flags, histories and messages.
const Name = "raft"

// Config holds a Ledger's dependencies. See node.Node.newLedger for how a node wires them up.
type Config struct {
	Self    lot.Host
	Replica *replica.Store // must not be modified except by the Ledger
	Journal *disk.Journal  // if nil, the log is kept only in memory
	Initial []lot.Setting  // the lot's settings, if this node turns out to be the first leader
	IsGuest bool           // see [raft.Config.IsGuest]
	View    *cluster.View
	Links   *cluster.Links
	Bus     *event.Bus
	Now     func() time.Time
	// QuorumChanged is called when the result of [Ledger.HasQuorum] may have changed. It must not block.
	QuorumChanged func()
	// IsDialling reports whether startup may still discover unresponsive nodes, and AdviseOnSilence tells the user what
	// to do about them. Set both or neither.
	IsDialling      func() bool
	AdviseOnSilence func() string
	Rand            *rand.Rand
	Log             *slog.Logger
}

// A Ledger implements core.Ledger with a replicated log.
type Ledger struct {
	Config
	crdtOnly
	loop          *raft.Loop
	transport     *transport
	leaderChanged wait.Signal
}

// New returns a Ledger. It starts no goroutines; see [Ledger.Run].
func New(c Config) *Ledger {
	if c.IsDialling == nil {
		c.IsDialling = func() bool { return false }
		c.AdviseOnSilence = func() string { return "check the network" }
	}
	l := &Ledger{Config: c, transport: newTransport(c)}
	member := raft.Config{
		Machine:       stateMachine{c.Replica},
		IsGuest:       c.IsGuest,
		Rand:          c.Rand,
		Log:           c.Log,
		Background:    func(f func()) { go f() },
		ReadsAnswered: l.reportReads,
		HasUnheard:    func() bool { return c.IsDialling() || len(l.transport.unheard()) > 0 },
	}
	if c.Journal != nil {
		member.Disk = journalDisk{c.Journal, l.transport, func() int { return c.Replica.Spaces().Taken }}
	}
	l.loop = raft.NewLoop(member, l.transport.send)
	l.loop.StatusChanged = l.publishStatus
	l.loop.TimerChanged = func(t raft.Timer) { event.On[raft.Timer](l.Bus).Emit(t) }
	return l
}

// Kind returns [Name].
func (*Ledger) Kind() string { return Name }

// Check rejects invalid requests. That includes those that ask for acknowledgements, since every write already waits
// for a quorum.
func (*Ledger) Check(r lot.Request) error {
	if r.Acks > 0 {
		return lot.Refuse(lot.Usage, `a majority of the nodes confirms each write with --ledger raft; "set ack 0"`)
	}
	return replica.CheckRequest(r)
}

// Run takes part in the Raft group until ctx is done. If the member has to stop earlier, Run reports why by failing the
// journal.
func (l *Ledger) Run(ctx context.Context, _ replicate.Gossip) {
	// A leaving node waits for its gates' requests one at a time, so stop extending their timeouts for slow links and
	// disks.
	detach := l.Bus.Leaving.Attach(func(event.Leaving) { l.loop.Add(raft.Input{MustHurry: true}) })
	defer detach()
	l.transport.start(ctx, l.loop.Add, l.loop.Status)
	l.transport.running.Go(func() { l.initLot(ctx) })
	l.transport.running.Go(func() { l.reportLeader(ctx) })
	if err := l.loop.Run(ctx); err != nil { // only a member with a disk can fail
		l.Journal.Fail(l.explainStop(err))
	}
	l.transport.running.Wait()
}

// initLot proposes the initial settings if this node is the leader of an empty lot. It also claims every gate, so that
// they all start on one node, as with the CRDT ledger. It keeps running until ctx is done, because the replica is
// emptied again if the group dissolves.
func (l *Ledger) initLot(ctx context.Context) {
	for ctx.Err() == nil {
		changed := l.leaderChanged.Next()
		if l.Replica.Gates() != 0 {
			wait.Until(ctx, changed)
			continue
		}
		if s := l.loop.Status(); s.IsBootstrapped && s.Leader == s.Self.ID {
			r := lot.Request{Settings: l.Initial}
			for g := 1; g <= l.Layout().Gates; g++ {
				r.Claims = append(r.Claims, lot.GateClaim{
					Gate:  lot.GateID(g),
					Claim: lot.Claim{Host: l.Self, Epoch: 1, Reason: gates.ReasonFirst},
				})
			}
			if _, err := l.Record(ctx, r); err != nil {
				l.Log.Info("the lot has no settings yet", "err", err)
			}
		}
		wait.For(ctx, 10*time.Millisecond)
	}
}

// RequestTimeout returns the current timeout for reads and writes, which grows with the latency of the slowest link and
// disk.
func (l *Ledger) RequestTimeout() time.Duration {
	return raft.RequestTimeout(l.transport.rttWithFsync())
}

// IsSlow reports whether a slow link or disk has raised [Ledger.RequestTimeout] above its minimum.
func (l *Ledger) IsSlow() bool { return l.RequestTimeout() > raft.RequestTimeout(0) }

// awaitInit waits until the replica has the lot's initial settings, which initLot proposes.
func (l *Ledger) awaitInit() error {
	if l.loop.Status().Leader == 0 {
		// A peer may have just come back. Tell Raft before submitting the request, so that the request waits for an
		// election instead of failing.
		l.transport.updateNodes(l.View.Others())
	}
	if l.Replica.Gates() != 0 {
		return nil
	}
	if err := l.loop.Read(); err != nil { // blocks until the group is serving
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.RequestTimeout()/2) // initLot needs only one write
	defer cancel()
	for l.Replica.Gates() == 0 {
		if !wait.For(ctx, 5*time.Millisecond) {
			return raft.ErrNoLeader
		}
	}
	return nil
}

// Record proposes r and blocks until it has been committed and applied to the local replica. It ignores the context and
// relies on [Ledger.RequestTimeout] instead. If the error's code is [lot.Unknown], r may still commit.
func (l *Ledger) Record(_ context.Context, r lot.Request) (receipt lot.Receipt, err error) {
	if err := replica.CheckRequest(r); err != nil {
		return receipt, err
	}
	isInitial := len(r.Settings) > 0 && r.Settings[0].Initial
	if !isInitial {
		if err := l.awaitInit(); err != nil {
			return receipt, l.explain(err)
		}
	}
	if r.Gate != 0 {
		r.Epoch = l.localEpoch(r.Gate)
		if r.Epoch == 0 {
			return receipt, lot.Refuse(lot.Unreachable, "gate %d does not run on %s any more; "+phrase.TryAgain, r.Gate, l.Self.Node)
		}
	}
	answer, err := l.loop.Write(encodeRequest(l.Self, l.Now(), r))
	if err != nil {
		return receipt, l.explain(err)
	}
	a := answer.(requestResult)
	return a.receipt, a.err
}

// localEpoch returns the epoch of this node's claim to g, or 0 if it has none. The epoch serves as a fencing token.
func (l *Ledger) localEpoch(g lot.GateID) uint64 {
	for _, c := range l.Replica.Layout().Claims[g] {
		if c.Host == l.Self {
			return c.Epoch
		}
	}
	return 0
}

// Layout returns the lot's claims and settings. Until the lot is initialised, the number of gates comes from
// [Config.Initial].
func (l *Ledger) Layout() lot.Layout {
	layout := l.Replica.Layout()
	if layout.Gates == 0 {
		for _, i := range l.Initial {
			if i.Name == "gates" {
				layout.Gates = i.Value
			}
		}
	}
	return layout
}

// Passed returns the local replica's counters for each gate.
func (l *Ledger) Passed() map[lot.GateID]lot.Passed { return l.Replica.Passed() }

// CatchUp blocks until the replica has applied everything that was committed before the call, which makes a subsequent
// read linearizable. Like [Ledger.Record], it ignores the context.
func (l *Ledger) CatchUp(context.Context) error {
	err := l.awaitInit()
	if err == nil {
		err = l.loop.Read()
	}
	if err != nil {
		return l.explain(err)
	}
	return nil
}

// reportReads emits an event for the linearizable reads that are about to be served. asked is when their ReadIndex
// request was made.
func (l *Ledger) reportReads(asked time.Time) {
	read := news.Read{Start: asked}
	l.Replica.View(func(d *crdt.Document) { read.Stamp = uint64(d.Clock()) })
	event.On[news.Read](l.Bus).Emit(read)
}

// HasQuorum reports whether the lot is initialised and this node has caught up with a leader. If not, it must stop its
// gates, since other nodes may have claimed them.
func (l *Ledger) HasQuorum() bool { return l.Replica.Gates() != 0 && l.loop.Status().IsCurrent }
