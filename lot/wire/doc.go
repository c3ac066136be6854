// Package wire has the messages that nodes send each other: parking.proto and the code generated from it. It
// does not check messages. lot/crdt and the packages of node check each message before they use it.
package wire

//go:generate sh ../../scripts/tools/generate

// Schema is the version of the messages that this program writes.
const Schema = 1
