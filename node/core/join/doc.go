// Package join finds the other nodes of a cluster, joins them, and reconnects to those that drop out.
//
// Joining takes three steps:
//
//  1. In a handshake (the Hello RPC), two nodes check each other's cookie, cluster, ledger, name and address.
//  2. Serf exchanges their member lists.
//  3. The new node pulls the members' state, so that it won't claim a gate that already has an owner.
//
// With the CRDT ledger, a node's first join also pulls between steps 1 and 2, so that no member ever lists a node
// without state. A node that has no name chooses one first; see [Newcomer].
//
// A member is called silent if it has failed but its process may still be running. Decisions that can't be undone, such
// as reusing a name or giving the lot up for lost, must not treat a silent member as gone.
//
// Start reading at [Joiner.Start] in joiner.go. The two sides of the handshake are in handshake.go and server.go.
//
// # Loops
//
// [Joiner.Start] makes the first attempt to join. [Joiner.Run] then runs seven loops. The last column says whether injected
// faults apply: they do to Config.Dialer, Config.Links and Serf, while Config.Network bypasses them.
//
//	loop              dials                         when                           faults
//	----------------  ----------------------------  -----------------------------  ------
//	search.run        non-members from Join or      every 2s                       yes
//	                  Directory
//	                  non-members that sent Hello   once, in the next 2s round     yes
//	                  non-members from Seeds        at once, then every 2s..30s    yes
//
//	reconnectFailed   up to 4 members that failed   every 500ms (10s if this       yes
//	                  or have been leaving for 3s;  node's cookie is outdated),
//	                  a replaced process, or its    and on Reconnect
//	                  successor once Serf gives up
//
//	redialDeparted    members that left             every 2s, for an hour          yes
//	(16 per round)    failed members that Serf has  every 30s, until the           yes
//	                  forgotten                     connection is refused
//
//	mergeClusters     live members, for their       every 100ms while IsJoining    yes
//	                  state (under Raft, a few
//	                  may be enough)
//
//	pullMissing       members that answered during  every 100ms..2s, until each    yes
//	                  Start, but whose state is     is pulled or gone
//	                  still missing
//
//	findLot           members that haven't left,    every 100ms..5s while this     no
//	                  to ask who has the lot        node is missing the lot
//	                  a member that has it          right away, to pull it         yes
//	                  nodes on this host that       every 100ms..5s, until each    yes
//	                  Start couldn't reach          joins, refuses or exits
//
//	checkConnections  a live member that this node  once, about 3s after it        no
//	                  has never connected to        becomes alive
//
// A range is an exponential backoff. A membership change also wakes mergeClusters and findLot. If a node with a different
// cookie answers at a member's address, reconnectFailed, redialDeparted and findLot back off from it for up to 30s.
//
// The search's handshake bypasses faults in two places: to learn which faults are in force ([Faults]), and to check that
// the other node's advertised address is reachable. No call that bypasses them carries changes to the lot, so nothing leaks
// across an injected partition.
package join
