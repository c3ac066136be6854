// Package bench measures clusters of real node processes on this host: how soon every replica
// shows a change, how many changes per second a cluster records, and the cost of joins and failovers.
//
// Run starts nodes or connects to running nodes, puts load on them, and returns a Report, which can be
// written as text, as JSON and as plots. Each node offers the service of Handler on the Unix socket that
// terminals also use. Through this service, bench loads and observes the node. docs/benchmarks.md explains
// the figures.
//
// A latency begins when an operation was due, not when the operation started. A change is visible once every replica
// shows it. The cluster has converged once all replicas have the same digest. All processes on a host share one clock,
// so bench may subtract times that different nodes report.
//
// Non-goals: nodes on other hosts; tuning.
package bench
