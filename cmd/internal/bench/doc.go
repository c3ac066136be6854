// Package bench implements "parking bench", which measures replication latency, throughput, and the cost of joins and
// failovers on real node processes. docs/benchmarks.md explains the figures.
//
// The package has two halves. The driver, [Run], starts a cluster or attaches to one, runs workloads against it, and
// returns a [Report]. The other half, [Handler], runs inside every node: it is an RPC service on the node's Unix socket
// that generates load and reports what the replica has seen. Start reading at the workloads table in config.go, then
// run.go.
//
// Open-loop workloads measure latency from an operation's scheduled time rather than its actual start. Otherwise a
// stall would postpone the very requests that would reveal it, a mistake that Gil Tene calls coordinated omission.
//
// Only nodes on this machine can be measured, because the driver compares their timestamps directly.
package bench
