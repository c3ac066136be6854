// Package core implements one member of a parking cluster. [Parts] lists its parts, [New] connects them, and [Node.Run]
// starts their goroutines. Two flows run through them. An arrow is a call, and each line begins in another goroutine.
//
// An entry at larry reaches gary:
//
//	larry  Node.Track -> Store.Record: changes the document, announces it on the bus, and fills the outbox
//	       Replicator.sendGossip: empties the outbox -> Agent.Broadcast -> Serf's queue
//	       gossiper.run: sends the event from that queue at once
//	gary   Agent.receive: takes the event from Serf, and never blocks
//	       Replicator.receiveGossip -> Store.Merge: changes the document, and announces it on the bus
//	       Replicator.pullFrom -> Store.Merge: fetches whatever gossip has lost
//
// A gate of larry survives its death at gary:
//
//	gary   Links.watch: the stream to larry breaks, and its address refuses connections -> View.MarkFailed
//	       View.Run -> View.refresh: announces the death on the bus, also if only Serf has noticed larry's silence
//	       Controller.Run -> Controller.Reconcile -> gates.Decide, then Store.Record with a claim, then Keeper.Start
//
// The claim travels like an entry, and excludes nobody: both sides of a partition run the gate. Other packages listen on
// the bus, for example to print a line, or plug into [Extensions].
//
// docs/development/architecture.md follows both flows call by call.
package core
