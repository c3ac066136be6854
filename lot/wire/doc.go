// Package wire holds the messages that nodes exchange, generated from parking.proto. Start with that file. Messages are
// not validated here, so lot/crdt and the node packages must check what they receive.
package wire

//go:generate sh ../../scripts/tools/generate

// Schema is the protocol version sent in handshakes and pulls.
const Schema = 1
