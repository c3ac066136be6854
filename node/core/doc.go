// Package core implements a member of a parking cluster. To run nodes in your own program, use package node, whose
// comment lists the methods to call. It wraps [Node] and adds Raft, persistence, faults and verdicts.
//
// To read the code, start with core.go, where [Parts] lists a node's components and [New] wires them together.
// [Node.Run] then starts their goroutines.
//
// The two paths below show how the components cooperate. Each line runs in a different goroutine, and arrows are calls.
//
// An entry recorded on larry reaches gary:
//
//	larry  Node.Track -> Store.Record: updates the replica, emits an event and queues the mutation
//	       Replicator.sendGossip -> Agent.Broadcast: moves it from the outbox to Serf's queue
//	       gossiper.run: transmits it without waiting for Serf's next round
//	gary   Agent.receive: takes it from Serf without blocking
//	       Replicator.receiveGossip -> Store.Merge: updates the replica and emits an event
//	       Replicator.pullFrom -> Store.Merge: fetches anything that gossip lost
//
// When larry dies, one of its gates fails over to gary:
//
//	gary   Links.watch -> View.MarkFailed: the stream to larry breaks and its port refuses connections
//	       View.Run -> View.refresh: emits the failure, whether Links or Serf detected it
//	       Controller.Run -> Controller.Reconcile: plans (gates.Decide), claims (Store.Record), starts (Supervisor.Start)
//
// A claim replicates like an entry. It is not a lock: with the CRDT ledger, both sides of a partition can run the same
// gate.
//
// Other packages observe a node through its event bus and customise it through [Extensions]. For a call-by-call tour,
// see docs/development/architecture.md.
package core
