package node

import (
	"context"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/lot/wire"
	"parking/node/consensus"
	"parking/node/cookie/rotation"
	"parking/node/core"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/lab/fault"
	"parking/node/lab/inspect"
	"parking/node/member"
)

// Internals is a [Node] as parking's own packages see it. It adds the exported methods and fields of [core.Node],
// [fault.Controller], [rotation.Controller] and [inspect.Inspector].
//
// It is not stable, and it is not safe for programs: writing to a part such as Replica bypasses the ledger, and can make
// the replicas diverge.
type Internals struct {
	*Node
	parts
}

// parts is one level deeper than Node, so Node's methods win where names clash.
type parts struct {
	*core.Node
	*faultController
	*rotationController
	*inspect.Inspector
}

type (
	faultController    = fault.Controller
	rotationController = rotation.Controller
)

// Internals is for parking's own packages. Unlike Node's other methods, it is not stable.
func (n *Node) Internals() Internals {
	return Internals{n, parts{n.core, n.faults, n.rotations, n.inspector}}
}

// Core returns the cluster member that the node wraps.
func (n Internals) Core() *core.Node { return n.core }

// Story returns a script that replays the cluster's history, for use with "parking demo".
func (n Internals) Story(ctx context.Context) (string, error) { return n.auditor.Story(ctx) }

// History returns a copy of this node's history segments, or nil if it records none. The node must be ready.
func (n Internals) History() []string { return n.auditor.History.Segments() }

// LedgerKind returns "crdt" or "raft".
func (n Internals) LedgerKind() string { return n.cfg.Ledger }

// Digest returns a hash of the local replica. Replicas that have converged have equal digests.
func (n Internals) Digest() crdt.Digest { return n.core.Replica.Digest() }

// FetchRunningGates asks the named node, which may be this one, which gates it runs. It returns them in ascending order.
// Like a gate request, the call is subject to injected faults and gives up after [gates.CallTimeout].
func (n Internals) FetchRunningGates(ctx context.Context, name string) (running []lot.GateID, hasAnswered bool) {
	if name == n.Name() {
		return n.core.Controller.Running(), true
	}
	link, ok := n.core.Links.Link(name)
	if !ok {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, gates.CallTimeout)
	defer cancel()
	stream, err := link.Testify(ctx, &wire.TestifyRequest{})
	if err != nil {
		return nil, false
	}
	err = peer.Consume(stream, func(t *wire.Testimony) error {
		for _, g := range t.GetState().GetRunning() {
			running = append(running, lot.GateID(g))
		}
		return nil
	})
	return running, err == nil
}

// A Status is a snapshot of a node's state, for diagnostics. Like [Internals], it is not stable.
type Status struct {
	Ledger              string // "crdt" or "raft"
	Data                string // data directory, or "" if the lot is only in memory
	Awaits              string // the reason from [Node.Readiness], or "" if the node is ready
	IsCutOff            bool   // CRDT only: this node is missing the lot, which an unreachable node may have
	Group               consensus.Status
	Node, Cluster, Addr string
	Incarnation         uint64
	Version             map[string]uint64    // version vector: for each replica, the sequence number up to which nothing is missing
	Cloud               map[string]spans.Set // the sequence numbers that have arrived beyond those in Version, after a gap
	Digest              crdt.Digest
	Lag                 uint64 // mutations still missing although later ones from the same author have arrived
	Queue               int    // mutations and Serf events waiting to be sent
	Refused             uint64 // incoming messages and connections that were rejected
	Uptime              time.Duration
	Sent                member.Traffic

	Started  time.Time // when Run was called
	Welcomed time.Time // when a peer first accepted this node; zero if it became ready alone
	Ready    time.Time // when startup finished, including the first attempt to sync with peers
}

// Status returns the node's status. Until startup has finished, only Ledger, Node, Cluster and Incarnation are set.
func (n Internals) Status() Status {
	s := Status{Ledger: n.cfg.Ledger, Node: n.core.Self.Node, Cluster: n.cfg.Cluster, Incarnation: n.core.Self.Incarnation}
	if !n.core.Life.IsReady() {
		return s
	}
	s.Started = n.core.Life.Since(lifecycle.Joining)
	s.Welcomed = n.core.Joiner.Welcomed()
	s.Ready = n.core.Life.Since(lifecycle.Ready)
	s.Addr = n.Addr()
	s.Uptime = time.Since(s.Started)
	s.Sent = n.core.Mux.Traffic()
	s.Queue = n.core.Replicator.WaitingMutations() + n.core.Agent.QueueDepth()
	s.Refused = n.core.Replicator.RefusedMessages()
	_, s.Awaits = n.Readiness()
	s.IsCutOff = n.core.Joiner.IsCutOff()
	if n.cfg.Data != nil {
		s.Data = n.cfg.Data.String()
	}
	if n.raftLedger != nil {
		s.Group = n.raftLedger.Describe()
	}
	digest, version := n.core.Replica.DigestAndVersion()
	s.Digest = digest
	s.Lag = version.Lag()
	s.Version = make(map[string]uint64)
	s.Cloud = make(map[string]spans.Set)
	for r, seqs := range version.Seen() {
		s.Version[r.String()] = seqs.Max()
		if cloud := seqs.Cloud(); len(cloud) > 0 {
			s.Cloud[r.String()] = cloud
		}
	}
	return s
}
