// Package wire contains the live page's RPC messages, generated from watch.proto.
package wire
