package tab

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"path"
	"strings"
	"sync"

	"golang.org/x/crypto/chacha20poly1305"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"parking/lot/crdt"
	"parking/lot/raft"
	"parking/lot/wire"
)

// A keyLog has the secrets of new TLS connections, by a label and the random number of the client.
type keyLog struct{ secrets sync.Map }

// Write stores a line of tls.Config.KeyLogWriter.
func (k *keyLog) Write(line []byte) (int, error) {
	if f := strings.Fields(string(line)); strings.HasSuffix(f[0], "_TRAFFIC_SECRET_0") {
		secret, _ := hex.DecodeString(f[2])
		k.secrets.Store(f[0][:len("CLIENT")]+f[1], secret)
	}
	return len(line), nil
}

// A streamSniffer describes the writes to one stream, in both directions.
type streamSniffer struct {
	keyLog *keyLog

	mu           sync.Mutex
	clientRandom string // the random number of the TLS client; empty if the stream belongs to Serf
	client       decrypter
	server       decrypter
	headers      *hpack.Decoder    // nil unless the stream carries HTTP/2
	calls        map[uint32]string // the names of the open calls, by the ID of their HTTP/2 stream
}

const tlsHandshake, tlsHeader = 0x16, 5

func (s *streamSniffer) read(data []byte, fromServer bool) contents {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clientRandom == "" {
		if fromServer || len(data) < 43 || data[0] != tlsHandshake {
			return contents{What: "its list of members, or a probe", IsRoutine: true}
		}
		s.clientRandom = hex.EncodeToString(data[11:43])
	}
	side, label := &s.client, "CLIENT"
	if fromServer {
		side, label = &s.server, "SERVER"
	}
	if secret, ok := s.keyLog.secrets.LoadAndDelete(label + s.clientRandom); ok {
		side.setSecret(secret.([]byte))
	}
	side.decrypt(data)
	if rest, isHTTP := bytes.CutPrefix(side.plain, []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")); isHTTP {
		side.plain, s.headers, s.calls = rest, hpack.NewDecoder(4096, nil), make(map[uint32]string)
	}
	switch {
	case s.headers != nil:
		return s.readRPCs(side, fromServer)
	case fromServer: // an acknowledgement on a lane, or the first frame of an HTTP/2 server
		side.plain = nil
		return contents{}
	}
	return readLane(side)
}

// A decrypter decrypts one direction of a TLS 1.3 connection (RFC 8446, sections 5.2, 5.3 and 7.3).
type decrypter struct {
	ciphers       []cipher.AEAD // crypto/tls uses ChaCha20, unless the processor has instructions for AES
	iv            []byte
	seq           uint64 // the number of decrypted records
	sealed, plain []byte // the bytes that nobody has read yet
}

func (d *decrypter) setSecret(secret []byte) {
	expand := func(label string, size byte) []byte {
		key, _ := hkdf.Expand(sha256.New, secret, string([]byte{0, size, byte(6 + len(label))})+"tls13 "+label+"\x00", int(size))
		return key
	}
	chacha, _ := chacha20poly1305.New(expand("key", 32)) // these calls fail only for keys of the wrong length
	block, _ := aes.NewCipher(expand("key", 16))
	gcm, _ := cipher.NewGCM(block)
	d.ciphers, d.iv = []cipher.AEAD{chacha, gcm}, expand("iv", 12)
}

// decrypt adds the data of all complete records to d.plain. It skips the handshake, which TLS encrypts with other keys.
func (d *decrypter) decrypt(data []byte) {
	d.sealed = append(d.sealed, data...)
	for record := cutFrame(&d.sealed, 3, 2, tlsHeader); record != nil; record = cutFrame(&d.sealed, 3, 2, tlsHeader) {
		for _, c := range d.ciphers {
			nonce := binary.BigEndian.AppendUint64(d.iv[:4:4], binary.BigEndian.Uint64(d.iv[4:])^d.seq)
			if plain, err := c.Open(nil, nonce, record[tlsHeader:], record[:tlsHeader]); err == nil {
				d.plain, d.seq = append(d.plain, plain[:len(plain)-1]...), d.seq+1 // the last byte is the type of the record
				break
			}
		}
	}
}

// cutFrame removes the first frame from a buffer and returns it, or returns nil if the frame is not complete. A frame
// begins with a header, in which size bytes at the given offset say how many bytes follow the header.
func cutFrame(buffer *[]byte, offset, size, header int) (frame []byte) {
	if len(*buffer) < header {
		return nil
	}
	length := 0
	for _, b := range (*buffer)[offset : offset+size] {
		length = length<<8 | int(b)
	}
	if len(*buffer) >= header+length {
		frame, *buffer = (*buffer)[:header+length], (*buffer)[header+length:]
	}
	return frame
}

// rpcMessages describes the request and the answer of the calls that the page shows.
var rpcMessages = map[string][2]contents{
	"Hello":  {{What: "a request to join"}, {What: "the answer to its request to join"}},
	"Digest": {{What: "a request for its digest", IsRoutine: true}, {What: "a digest", IsRoutine: true}},
	"Pull":   {{What: "a request for missing changes"}, {What: "the missing changes, if any"}},
	"Pass":   {{What: "a vehicle for a gate"}, {What: "the gate's answer"}},
	"Take":   {{What: "a request to run a gate"}, {What: "its claim to the gate"}},
	"Order":  {{What: "an order for a gate"}, {What: "the answer to the order"}},
}

// readRPCs describes the frames of HTTP/2 (RFC 9113, section 4.1) that a side has written. It reports a request when the
// client sends the headers of a call, and an answer when the server sends the first data for this call.
func (s *streamSniffer) readRPCs(side *decrypter, fromServer bool) (c contents) {
	const header, dataFrame, headersFrame = 9, 0, 1
	for frame := cutFrame(&side.plain, 0, 3, header); frame != nil; frame = cutFrame(&side.plain, 0, 3, header) {
		kind, id := frame[3], binary.BigEndian.Uint32(frame[5:])
		switch {
		case kind == headersFrame && !fromServer:
			fields, _ := s.headers.DecodeFull(frame[header:])
			for _, f := range fields {
				if f.Name == ":path" {
					s.calls[id] = path.Base(f.Value)
				}
			}
			c = c.merge(rpcMessages[s.calls[id]][0]).merge(contents{Parts: []part{{Type: s.calls[id]}}})
		case kind == dataFrame && fromServer && len(frame) > header:
			c = c.merge(rpcMessages[s.calls[id]][1]).merge(contents{Parts: []part{{Type: s.calls[id], IsAnswer: true}}})
			delete(s.calls, id) // the rest of the answer waits behind this part
		}
	}
	return c
}

// raftMessages describes the messages of go.etcd.io/raft by their names.
var raftMessages = map[string]contents{
	"MsgPreVote": {What: "a request for a pre-vote"}, "MsgPreVoteResp": {What: "a pre-vote"},
	"MsgVote": {What: "a request for its vote"}, "MsgVoteResp": {What: "a vote"},
	"MsgProp": {What: "a proposed log entry"}, "MsgApp": {What: "entries of the log"}, "MsgAppResp": {What: "a confirmation of its log"},
	"MsgReadIndex": {What: "a request for the commit index"}, "MsgReadIndexResp": {What: "the index of the last committed entry"},
	"MsgHeartbeat": {What: "a heartbeat", IsRoutine: true}, "MsgHeartbeatResp": {What: "the answer to a heartbeat", IsRoutine: true},
	"MsgSnap": {What: "a snapshot"}, "MsgTimeoutNow": {What: "a request to take over as leader"},
}

// readLane describes the messages that a node has written to a peer.Lane.
func readLane(side *decrypter) (c contents) {
	for frame := cutFrame(&side.plain, 0, 4, 4); frame != nil; frame = cutFrame(&side.plain, 0, 4, 4) {
		var m wire.PushRequest
		_ = proto.Unmarshal(frame[4:], &m)
		changes, _ := crdt.Decode(m.GetDelta())
		c = c.merge(describeChanges(changes))
		for _, encoded := range m.GetGroup().GetFrames() {
			var f raft.Frame
			_ = f.Decode(encoded.GetMessage()) // a part of a large snapshot gets no description
			c = c.merge(describeRaft(f.Summary()))
		}
	}
	return c
}

func describeRaft(m raft.Summary) contents {
	c := raftMessages[m.Type]
	switch {
	case m.Reject:
		c = contents{What: "a refusal"}
	case m.Type == "MsgApp" && m.Entries == 0:
		c = contents{What: "news of what is committed"}
	}
	c.Parts = []part{{
		Type:       m.Type,
		Term:       m.Term,
		LogTerm:    m.LogTerm,
		Index:      m.Index,
		Entries:    m.Entries,
		Commit:     m.Commit,
		Reject:     m.Reject,
		RejectHint: m.RejectHint,
	}}
	return c
}
