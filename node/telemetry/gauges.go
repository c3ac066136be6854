package telemetry

import (
	"encoding/binary"

	"parking/lot"
	"parking/node"
	"parking/node/member"
)

// Gauges is a snapshot of a node's metrics.
type Gauges struct {
	Ready bool // see [node.Node.Readiness]
	Known bool // false during startup, when only Ready and Faults are set

	// These are the same on all nodes once the replicas have converged.
	Spaces lot.Spaces
	Gates  int
	Digest uint64 // first 48 bits of the replica's digest

	// These vary from node to node.
	Here     int                   // gates running on this node
	Members  map[member.Status]int // number of members by status, including this node
	Lag      uint64                // mutations still missing although later ones from the same author have arrived
	Waiting  int                   // mutations waiting to be pushed
	Queued   int                   // Serf events waiting to be gossiped
	Faults   int                   // injected faults in force on this node
	CanWrite bool                  // false only under Raft without a quorum
	Sent     member.Traffic
}

// statuses lists every possible key of [Gauges.Members].
var statuses = []member.Status{member.Alive, member.Leaving, member.Left, member.Failed}

// ReadGauges samples n's metrics. It may be called at any time, and holds the replica's lock only briefly.
func ReadGauges(n node.Internals) (g Gauges) {
	g.Faults = len(n.InForce())
	g.Ready, _ = n.Readiness()
	g.Known = n.Life.IsReady()
	if !g.Known {
		return g
	}
	g.Sent = n.Mux.Traffic()
	digest, version := n.Replica.DigestAndVersion()
	g.Spaces = n.Replica.Spaces()
	g.Gates = n.Replica.Gates()
	g.Lag = version.Lag()
	g.Digest = binary.BigEndian.Uint64(digest[:]) >> 16
	g.Here = len(n.Controller.Running())
	g.CanWrite = n.Ledger.CheckQuorum() == nil
	g.Waiting = n.Replicator.WaitingMutations()
	g.Queued = n.Agent.QueueDepth()
	g.Members = make(map[member.Status]int)
	for _, m := range n.View.All() {
		g.Members[m.Status]++
	}
	return g
}
