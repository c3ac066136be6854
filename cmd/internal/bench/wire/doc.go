// Package wire holds the messages of the RPC service between the benchmark driver and a node. It is generated from
// bench.proto by scripts/tools/generate.
package wire
