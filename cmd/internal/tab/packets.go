package tab

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/cookie"
	"parking/node/core/replica"
	"parking/node/lab/watch"
)

// Nodes aren't instrumented to report their messages. Instead, this file and streams.go work like a packet sniffer that
// has been given the keys.

// contents describes a message for the page.
type contents struct {
	What      string   `json:"what"`              // completes "larry sends gary ..."; empty hides the message
	IsRoutine bool     `json:"routine,omitempty"` // background traffic, or nothing new to the receiver
	Dots      []string `json:"dots,omitempty"`    // IDs of the changes it carries
	Parts     []part   `json:"parts,omitempty"`
	Gist      gist     `json:"gist,omitempty"`
}

// A gist marks the messages that the site's story draws, because they may be about a car.
type gist string

const (
	bringsCars gist = "cars"
	proposes   gist = "proposal"
	confirms   gist = "confirmation"
)

// A part is a SWIM message, a Raft message, or an RPC request or response. One packet or write can carry several, and
// each lesson's diagram picks the ones it needs.
type part struct {
	Type string `json:"type"` // a name from swimTypes or raftMessages, or an RPC method

	IsAnswer bool `json:"isAnswer,omitempty"` // RPC: this is the response

	SeqNo uint32 `json:"seq,omitempty"`  // SWIM: correlates a ping, its ping-reqs and their acks
	Node  string `json:"node,omitempty"` // SWIM: the member concerned

	// Raft: see [raft.Summary].
	Term       uint64 `json:"term,omitempty"`
	LogTerm    uint64 `json:"logTerm,omitempty"`
	Index      uint64 `json:"index,omitempty"`
	Entries    int    `json:"entries,omitempty"`
	Commit     uint64 `json:"commit,omitempty"`
	Reject     bool   `json:"reject,omitempty"`
	RejectHint uint64 `json:"rejectHint,omitempty"`
}

// merge combines the parts of c and other under the more notable description. On a tie, c wins.
func (c contents) merge(other contents) contents {
	parts := append(c.Parts, other.Parts...)
	otherIsNotable := other.What != "" && !other.IsRoutine
	if c.What == "" || (c.IsRoutine && otherIsNotable) {
		c = other
	}
	c.Parts = parts
	return c
}

// swimTypes names the memberlist message types that are reported as parts.
var swimTypes = map[byte]string{0: "ping", 1: "ping-req", 2: "ack", 3: "suspect", 4: "alive"}

// swimMessages describes memberlist's messages by type, which is their first byte.
var swimMessages = map[byte]contents{
	0:  {What: "a probe", IsRoutine: true},
	1:  {What: "a request for an indirect probe"},
	2:  {What: "the answer to a probe", IsRoutine: true},
	3:  {What: "a suspicion"},
	4:  {What: "news that a node is alive"},
	5:  {What: "news that a node has failed or left"},
	11: {What: "news that an indirect probe has failed"},
}

// The memberlist message types that wrap other messages.
const (
	compoundMessage = 7
	serfMessage     = 8
	crcMessage      = 12
)

// readPacket decrypts and describes a memberlist packet. Its label is the cluster name, and its layout is:
//
//	type (1) | label length (1) | label | encryption version (1) | nonce | ciphertext
func readPacket(keys *cookie.Keys, packet []byte, receiver *replica.Store) contents {
	block, _ := aes.NewCipher(keys.Gossip()) // the key length is always valid
	gcm, _ := cipher.NewGCM(block)
	labelEnd := 2 + packet[1]
	label := packet[2:labelEnd]
	sealed := packet[labelEnd+1:]
	nonce, ciphertext := sealed[:gcm.NonceSize()], sealed[gcm.NonceSize():]
	plain, _ := gcm.Open(nil, nonce, ciphertext, label)
	return readGossip(plain, receiver).merge(contents{What: "news about the members", IsRoutine: true})
}

func readGossip(m []byte, receiver *replica.Store) (c contents) {
	switch {
	case len(m) < 2:
	case m[0] == crcMessage:
		return readGossip(m[5:], receiver)
	case m[0] == compoundMessage: // type, count, 16-bit lengths, messages
		count := int(m[1])
		rest := m[2+2*count:]
		for i := range count {
			length := binary.BigEndian.Uint16(m[2+2*i:])
			c = c.merge(readGossip(rest[:length], receiver))
			rest = rest[length:]
		}
	case m[0] == serfMessage:
		var event struct{ Payload []byte }
		_ = codec.NewDecoder(bytes.NewReader(m[2:]), new(codec.MsgpackHandle)).Decode(&event) // only user events carry changes
		changes, _ := crdt.Decode(event.Payload)
		c = describeChanges(changes)
		if c.What != "" {
			last := changes[len(changes)-1]
			receiver.View(func(d *crdt.Document) { c.IsRoutine = c.IsRoutine || d.Has(last.Dot) })
		}
	default:
		c = swimMessages[m[0]]
		if name := swimTypes[m[0]]; name != "" {
			var fields struct {
				SeqNo uint32
				Node  string
			}
			_ = codec.NewDecoder(bytes.NewReader(m[1:]), new(codec.MsgpackHandle)).Decode(&fields) // trusted input
			c.Parts = []part{{Type: name, SeqNo: fields.SeqNo, Node: fields.Node}}
		}
	}
	return c
}

func describeChanges(changes []crdt.Mutation) (c contents) {
	var dots []string
	for _, m := range changes {
		dots = append(dots, watch.DotID(lot.ChangeID{Host: m.Dot.Replica.Host(), Seq: m.Dot.Seq}))
		switch m.Kind {
		case crdt.Entry:
			c = c.merge(contents{What: "the entry of " + string(m.Plate), Gist: bringsCars})
		case crdt.Exit:
			c = c.merge(contents{What: "the exit of " + cmp.Or(string(m.Plate), "a vehicle")}) // an exit may name only its entry
		default:
			c = c.merge(contents{What: "a change to a gate or setting", IsRoutine: true})
		}
	}
	c.Dots = dots
	return c
}
