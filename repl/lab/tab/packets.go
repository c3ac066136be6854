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

// The nodes do not report their messages. Like a packet sniffer that has the keys, the code in this file and in
// streams.go decrypts what they send, in order to describe it.

// contents says what a message contains.
type contents struct {
	What      string   `json:"what"`              // completes "larry sends gary"; empty: the page does not show the message
	IsRoutine bool     `json:"routine,omitempty"` // the nodes send such messages all the time, or the receiver knows everything in it
	Dots      []string `json:"dots,omitempty"`    // the changes in the message
	Parts     []part   `json:"parts,omitempty"`
}

// A part is a message of SWIM or Raft, or half of a call. A packet or a write can have several. The pictures of the
// lessons choose among them.
type part struct {
	Type string `json:"type"` // a name in swimTypes or raftMessages, or that of a call

	IsAnswer bool `json:"isAnswer,omitempty"` // of a call

	SeqNo uint32 `json:"seq,omitempty"`  // of SWIM: joins a probe, the request to repeat it, and their answers
	Node  string `json:"node,omitempty"` // of SWIM: the member that the message is about

	// These are fields of raft.Summary.
	Term       uint64 `json:"term,omitempty"`
	LogTerm    uint64 `json:"logTerm,omitempty"`
	Index      uint64 `json:"index,omitempty"`
	Entries    int    `json:"entries,omitempty"`
	Commit     uint64 `json:"commit,omitempty"`
	Reject     bool   `json:"reject,omitempty"`
	RejectHint uint64 `json:"rejectHint,omitempty"`
}

// merge returns the more important one of two descriptions, with the parts of both.
func (c contents) merge(other contents) contents {
	parts := append(c.Parts, other.Parts...)
	otherIsNotable := other.What != "" && !other.IsRoutine
	if c.What == "" || (c.IsRoutine && otherIsNotable) {
		c = other
	}
	c.Parts = parts
	return c
}

// swimTypes names the messages of memberlist that become parts, by their first byte.
var swimTypes = map[byte]string{0: "ping", 1: "ping-req", 2: "ack", 3: "suspect", 4: "alive"}

// swimMessages describes the messages of the library memberlist by their first byte.
var swimMessages = map[byte]contents{
	0:  {What: "a probe", IsRoutine: true},
	1:  {What: "a request for an indirect probe"},
	2:  {What: "the answer to a probe", IsRoutine: true},
	3:  {What: "a suspicion"},
	4:  {What: "news that a node is alive"},
	5:  {What: "news that a node has failed or left"},
	11: {What: "news that an indirect probe has failed"},
}

// These first bytes begin messages that contain other messages.
const (
	compoundMessage = 7
	serfMessage     = 8
	crcMessage      = 12
)

// readPacket describes a packet of Serf for a node with this replica. The packet has two bytes, the name of the cluster,
// one byte, a nonce, and the encrypted message.
func readPacket(keys *cookie.Keys, packet []byte, receiver *replica.Store) contents {
	block, _ := aes.NewCipher(keys.Gossip()) // fails only for a key of the wrong length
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
	case m[0] == compoundMessage: // the number of messages, their lengths, and the messages
		count := int(m[1])
		rest := m[2+2*count:]
		for i := range count {
			length := binary.BigEndian.Uint16(m[2+2*i:])
			c = c.merge(readGossip(rest[:length], receiver))
			rest = rest[length:]
		}
	case m[0] == serfMessage:
		var event struct{ Payload []byte }
		_ = codec.NewDecoder(bytes.NewReader(m[2:]), new(codec.MsgpackHandle)).Decode(&event) // other events have no changes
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
			_ = codec.NewDecoder(bytes.NewReader(m[1:]), new(codec.MsgpackHandle)).Decode(&fields) // memberlist has encoded it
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
			c = c.merge(contents{What: "the entry of " + string(m.Plate)})
		case crdt.Exit:
			c = c.merge(contents{What: "the exit of " + cmp.Or(string(m.Plate), "a vehicle")}) // its entry has the plate
		default:
			c = c.merge(contents{What: "a change to a gate or setting", IsRoutine: true})
		}
	}
	c.Dots = dots
	return c
}
