// Package wire holds the messages that nodes exchange, generated from parking.proto. Start with that file. Messages are
// not validated here, so lot/crdt and the node packages must check what they receive.
package wire

//go:generate sh ../../scripts/tools/generate

// Schema is the protocol version. Both sides of a handshake send it, and each refuses a peer that is more than one behind.
// Raise it once after each release, before deleting anything that only earlier releases need.
const Schema = 2
