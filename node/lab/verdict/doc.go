// Package verdict checks whether a cluster kept its ledger's promises. It plays the part of Jepsen's checker: users are
// the generator, package fault is the nemesis, and package audit collects the [Evidence]. Like any such checker, it
// judges one execution, not the algorithm.
//
// Start with [Judge] in judge.go. session.go indexes the evidence, and causality.go holds the model. [Measure] in
// figures.go counts a whole run for "parking compare".
//
// # Evidence
//
// Unlike in Jepsen, the evidence comes from inside the nodes:
//
//   - Each process (one incarnation of a node) keeps a history. It holds the process's completed writes, with
//     invocation time, completion time and outcome: ok, refused or unknown, like Jepsen's :ok, :fail and :info. It also
//     holds the changes that the process made, the order in which others' changes arrived, gate starts and stops,
//     membership events and faults. Reads are recorded only under Raft, and without their results.
//   - Each reachable node supplies a final read, its [NodeState]: entries, settings, digest, version vector and running
//     gates.
//
// Collection bypasses injected link faults, so a node on the far side of such a partition is reachable. The history of
// an exited process is available only if it ran on this machine.
//
// A change is identified by its author and sequence number, and a reply lists the changes that it acknowledges. So
// visibility is recorded rather than inferred. On the other hand, a reply that a node fails to record goes unnoticed.
//
// # Model
//
// The model doesn't use the ledger's merge code, so it can catch bugs there. It is an observed-remove set: an entry stays
// in the lot until a process that has seen it makes another change to the same plate. A process has seen whatever comes
// earlier in its own history, so this needs no clocks. Under Raft, log order takes the place of visibility.
//
// # Checks
//
// Each check has a name in the report. A check without findings establishes the following:
//
//   - converged (judge.go): all final reads have the same digest. A difference is [Broken] if the version vectors are all
//     equal, which violates strong eventual consistency, or if it outlasts the timeout in a healthy, quiescent cluster.
//   - lost (changes.go): every acknowledged write is in some final version vector. Each replica also holds the entries
//     and settings that the model derives from its version vector, and no entry that nobody made. Compare :lost and
//     :unexpected in Jepsen's set checker.
//   - resurrected (changes.go): no final read has an entry whose removal is in the same node's version vector.
//   - capacity (capacity.go): with all recorded changes on one timeline, vehicles never outnumbered spaces. An excess is
//     Broken only if a vehicle entered a full lot under Raft.
//   - gates (gates.go): each gate had one owner, going by the wall-clock times of its starts and stops and ignoring
//     anomalies under 5 ms. It also has one in the final reads, which are checked only if no fault is active and every
//     node is reachable. The promise is weaker than mutual exclusion: a gate is [Allowed] to have several owners for 5
//     seconds, or no owner for 10. Time during a fault doesn't count, nor do the 5 or 10 seconds after it. Losing the Raft
//     quorum also excuses having no owner.
//   - refusals (refusals.go): every refusal of a single vehicle (present, absent or full) agrees with the model, replayed
//     up to that point in the deciding process's history. By the same model, there was a free space for every acknowledged
//     admission by a gate. This says nothing about staleness.
//   - order (order.go, Raft only): each plate's entries and exits are linearizable, according to Porcupine. Plates are
//     checked separately, as with jepsen.independent. An operation with an unknown outcome is included, with unbounded
//     times, only if its change was recorded. A batch's changes also have unbounded times, except for the first. Reads are
//     checked by log position, not content, and only among this machine's nodes: none missed a write that was acknowledged
//     before it began.
//
// # Lost changes
//
// An acknowledged change is missing if it is in no reachable node's version vector. That isn't always a violation,
// because the CRDT ledger may acknowledge a write before replicating or syncing it. The histories show who once had the
// change, and the first rule that matches decides:
//
//  1. The reply lists no change, or a process that made, acknowledged or received the change is still reachable: Broken.
//  2. A running node is unreachable, the histories span several Raft logs, or a fault may keep Raft from applying its
//     log: [Inconclusive], as the change may be there.
//  3. Fewer nodes had the change than the acknowledgement promised: Broken. If dead processes whose histories might omit
//     its arrival could make up the difference, it is Inconclusive instead.
//  4. Raft has a quorum, which must hold every committed change: Broken.
//  5. Under CRDT, the author's node is running again on the same data directory: Broken, unless it died and its machine
//     rebooted. Then a write from its last second is Allowed, and one up to a minute older is Inconclusive, because fsync
//     may have been slow.
//  6. The author's data directory may still hold the change: Inconclusive until the nodes are started again.
//  7. Otherwise every copy went down with its holder: Allowed.
//
// # Inconclusive results
//
// Inconclusive corresponds to Jepsen's :valid? :unknown. Any Broken finding outranks it. Besides the cases above, it has
// these causes:
//
//   - A history is absent, truncated or damaged, or the histories span several Raft logs (incomplete.go). Then only converged
//     can pass, and the other checks skip whatever depends on the missing records.
//   - A running node is unreachable, or the nodes disagree while writes are still arriving.
//   - A Raft proposer hasn't yet learned that its change committed, so no history has the change's content. That is
//     permanent if the proposer dies and the log is trimmed past the change.
//   - Convergence or failover was late, but there are signs of a fault that nobody injected (suspected.go).
//   - There was a gate anomaly at any time, and another machine's clock is now off by more than a second.
//   - A plate's operations aren't linearizable, but at least one of them was timed by another machine's clock.
//   - The linearizability search timed out.
package verdict
