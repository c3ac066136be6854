// Package wire contains the attach protocol's messages, generated from attach.proto.
package wire
