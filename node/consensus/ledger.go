// Package consensus keeps the lot with a stronger guarantee than a CRDT: a node answers a request only after a majority
// of the voters has stored it, and all nodes carry out the same requests in the same order.
//
// Package lot/raft brings the requests into one order. The replica is the same as with the CRDT, so all code that reads
// the replica works in the same way. "Consensus" in docs/patterns.md gives an overview.
package consensus

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/raft"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/disk"
	"parking/node/event"
	"parking/node/event/news"
)

// Name identifies this kind of ledger in flags, histories and messages.
const Name = "raft"

// Config has what a Ledger needs from the other parts of the node.
type Config struct {
	Self    lot.Host
	Replica *replica.Store // this node's copy of the lot; only the Ledger may change it
	Journal *disk.Journal  // keeps the log on the disk; nil: the log is only in memory
	Initial []lot.Setting  // the first settings of the lot, from this node's configuration
	View    *cluster.View
	Links   *cluster.Links
	Bus     *event.Bus
	Now     func() time.Time
	// The Ledger calls QuorumChanged when the result of HasQuorum may have changed. It must not block. node.Node.newLedger
	// fills it with Bus.SiteChanged.Send, which makes the gates.Controller plan again.
	QuorumChanged func()
	// node.Node.newLedger fills these with join.IsDialling and join.AdviseOnSilence. Both may be nil.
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

// New returns a ledger, which does nothing until Run is called.
func New(c Config) *Ledger {
	if c.IsDialling == nil {
		c.IsDialling = func() bool { return false }
		c.AdviseOnSilence = func() string { return "check the network" }
	}
	l := &Ledger{Config: c, transport: newTransport(c)}
	member := raft.Config{
		Machine:       stateMachine{c.Replica},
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

// Kind returns Name.
func (*Ledger) Kind() string { return Name }

// Check refuses an invalid request. It also refuses a request that asks for a number of confirmations, because a
// majority confirms each change anyway.
func (*Ledger) Check(r lot.Request) error {
	if r.Acks > 0 {
		return lot.Refuse(lot.Usage, "a majority of the nodes confirms each write with --ledger raft; set ack 0")
	}
	return replica.CheckRequest(r)
}

// Run keeps this node in the Raft group until ctx ends.
func (l *Ledger) Run(ctx context.Context, _ replicate.Gossip) {
	// A leaving node waits for the requests of its gates, one after the other.
	detach := l.Bus.Leaving.Attach(func(event.Leaving) { l.loop.Add(raft.Input{MustHurry: true}) })
	defer detach()
	l.transport.start(ctx, l.loop.Add, l.loop.Status)
	l.transport.running.Go(func() { l.initLot(ctx) })
	l.transport.running.Go(func() { l.reportLeader(ctx) })
	if err := l.loop.Run(ctx); err != nil { // only a member with a disk can stop
		l.Journal.Fail(l.explainStop(err))
	}
	l.transport.running.Wait()
}

// initLot waits until the group accepts requests. Then the first leader sets the number of spaces and gates, and claims
// all gates. So all gates start on the first node, as with the ledger "crdt". If the group dissolves, this replica
// becomes empty again, so initLot runs until ctx ends.
func (l *Ledger) initLot(ctx context.Context) {
	for ctx.Err() == nil {
		changed := l.leaderChanged.Next()
		if l.Replica.Gates() != 0 {
			wait.Until(ctx, changed)
			continue
		}
		if s := l.loop.Status(); s.IsFounded && s.Leader == s.Self.ID {
			r := lot.Request{Settings: l.Initial}
			for g := 1; g <= l.Site().Gates; g++ {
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

// RequestTimeout returns how long a request may wait for the group now. Slow links and slow disks stretch this time.
func (l *Ledger) RequestTimeout() time.Duration {
	return raft.RequestTimeout(l.transport.rttWithFsync())
}

// IsSlow reports whether a link or a disk is so slow that requests get more time than usual.
func (l *Ledger) IsSlow() bool { return l.RequestTimeout() > raft.RequestTimeout(0) }

// awaitInit waits until the lot has its first settings.
func (l *Ledger) awaitInit() error {
	if l.loop.Status().Leader == 0 {
		// Another node may have come back a moment ago. The Raft algorithm must learn this before it gets the request. Then
		// the request waits for a new leader, and does not fail.
		l.transport.updateNodes(l.View.Others())
	}
	if l.Replica.Gates() != 0 {
		return nil
	}
	if err := l.loop.Read(); err != nil { // blocks until the group takes requests
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.RequestTimeout()/2) // initLot needs one request
	defer cancel()
	for l.Replica.Gates() == 0 {
		if !wait.For(ctx, 5*time.Millisecond) {
			return raft.ErrNoLeader
		}
	}
	return nil
}

// Record implements lot.Ledger. It blocks until the leader has committed the request and this replica has carried it out.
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
			return receipt, lot.Refuse(lot.Unreachable, "gate %d does not run on %s any more; try again in a moment", r.Gate, l.Self.Node)
		}
	}
	answer, err := l.loop.Write(encodeRequest(l.Self, l.Now(), r))
	if err != nil {
		return receipt, l.explain(err)
	}
	a := answer.(requestResult)
	return a.receipt, a.err
}

// localEpoch returns the epoch of this node's claim to a gate, or 0 if the gate belongs to another node.
func (l *Ledger) localEpoch(g lot.GateID) uint64 {
	for _, c := range l.Replica.Site().Claims[g] {
		if c.Host == l.Self {
			return c.Epoch
		}
	}
	return 0
}

// Site implements lot.Ledger. Until the lot has settings, the number of gates comes from this node's configuration.
func (l *Ledger) Site() lot.Site {
	s := l.Replica.Site()
	if s.Gates == 0 {
		for _, i := range l.Initial {
			if i.Name == "gates" {
				s.Gates = i.Value
			}
		}
	}
	return s
}

// Passed implements lot.Ledger.
func (l *Ledger) Passed() map[lot.GateID]lot.Passed { return l.Replica.Passed() }

// CatchUp blocks until this replica has every change that the group had confirmed when CatchUp was called. A read of
// the replica after that is linearizable.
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

// reportReads emits an event when this node answers reads from its present state. asked is when the node asked the
// leader how far the log is committed.
func (l *Ledger) reportReads(asked time.Time) {
	read := news.Read{Start: asked}
	l.Replica.View(func(d *crdt.Document) { read.Stamp = uint64(d.Clock()) })
	event.On[news.Read](l.Bus).Emit(read)
}

// HasQuorum reports whether the lot has its first settings and this node belongs to the majority. Otherwise other nodes
// may have claimed the gates of this node, so it must not run them any more.
func (l *Ledger) HasQuorum() bool { return l.Replica.Gates() != 0 && l.loop.Status().IsCurrent }
