// Package wire has the messages and the service with which bench loads and observes a node.
// scripts/tools/generate makes its code from bench.proto.
package wire
