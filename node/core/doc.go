// Package core implements one member of a parking cluster, and nothing else. [Parts] lists its parts, [New] connects them,
// and [Node.Run] starts their goroutines. Two flows run through them. Each line below is one goroutine.
//
// An entry at larry reaches gary:
//
//	larry  Node.Track -> Store.Record: changes the document, announces it on the bus, and fills the outbox
//	       Replicator.sendGossip: empties the outbox -> Agent.Broadcast -> Serf
//	gary   Agent.receive: takes the event from Serf, and never blocks
//	       Replicator.receiveGossip -> Store.Merge: changes the document, and announces it on the bus
//	       Replicator.pullRegularly: starts Replicator.pullFrom -> Store.Merge, for whatever gossip has lost
//
// A gate of larry survives its death at gary:
//
//	gary   Links.watch: the stream to larry breaks, and its address refuses connections -> View.MarkFailed
//	       View.Run -> View.refresh: announces the death on the bus, also if only Serf has noticed larry's silence
//	       Controller.Run -> Controller.Reconcile -> gates.Decide, then Store.Record with a claim, then Keeper.Start
//
// The claim travels like an entry. CONTRIBUTING.md follows both flows call by call. Other packages add to a node from
// outside, by means of [Extensions], its events and its server. So faults, histories and Raft need no code here.
package core
