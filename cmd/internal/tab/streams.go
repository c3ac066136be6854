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
	"parking/lot/wire"
	"parking/node/consensus/raft"
)

// A keyLog collects TLS traffic secrets, keyed by "CLIENT" or "SERVER" plus the client random.
type keyLog struct{ secrets sync.Map }

// Write takes one line from tls.Config.KeyLogWriter: a label, the client random and the secret.
func (k *keyLog) Write(line []byte) (int, error) {
	fields := strings.Fields(string(line))
	if strings.HasSuffix(fields[0], "_TRAFFIC_SECRET_0") {
		side := fields[0][:len("CLIENT")]
		clientRandom := fields[1]
		secret, _ := hex.DecodeString(fields[2])
		k.secrets.Store(side+clientRandom, secret)
	}
	return len(line), nil
}

// A streamSniffer decodes both directions of a connection, which carries Serf's own protocol, HTTP/2 or a peer.Lane.
type streamSniffer struct {
	keyLog *keyLog

	mu           sync.Mutex
	clientRandom string // in hex; empty for Serf, which doesn't use TLS
	client       decrypter
	server       decrypter
	headers      *hpack.Decoder    // nil unless the stream carries HTTP/2
	calls        map[uint32]string // methods of unanswered RPCs, by HTTP/2 stream ID
}

const (
	tlsHandshake = 0x16 // record type
	tlsHeader    = 5    // size of a record header

	randomStart, randomEnd = 11, 43 // position of the client random in a ClientHello record

	http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
)

func (s *streamSniffer) read(data []byte, fromServer bool) contents {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clientRandom == "" {
		isClientHello := !fromServer && len(data) >= randomEnd && data[0] == tlsHandshake
		if !isClientHello {
			return contents{What: "its list of members, or a probe", IsRoutine: true}
		}
		s.clientRandom = hex.EncodeToString(data[randomStart:randomEnd])
	}
	side, label := &s.client, "CLIENT"
	if fromServer {
		side, label = &s.server, "SERVER"
	}
	if secret, ok := s.keyLog.secrets.LoadAndDelete(label + s.clientRandom); ok {
		side.setSecret(secret.([]byte))
	}
	side.decrypt(data)
	if rest, isHTTP := bytes.CutPrefix(side.plain, []byte(http2Preface)); isHTTP {
		side.plain = rest
		s.headers = hpack.NewDecoder(4096, nil)
		s.calls = make(map[uint32]string)
	}
	switch {
	case s.headers != nil:
		return s.readRPCs(side, fromServer)
	case fromServer: // a lane's acknowledgement, or an HTTP/2 server's first frame
		side.plain = nil
		return contents{}
	}
	return readLane(side)
}

// A decrypter decrypts one direction of a TLS 1.3 connection (RFC 8446, sections 5.2, 5.3 and 7.3).
type decrypter struct {
	ciphers       []cipher.AEAD // candidates: crypto/tls picks AES if the CPU accelerates it, otherwise ChaCha20
	iv            []byte
	seq           uint64 // sequence number of the next record
	sealed, plain []byte // unconsumed ciphertext and plaintext
}

func (d *decrypter) setSecret(secret []byte) {
	expand := func(label string, size byte) []byte {
		label = "tls13 " + label
		info := string([]byte{0, size, byte(len(label))}) + label + "\x00"
		key, _ := hkdf.Expand(sha256.New, secret, info, int(size))
		return key
	}
	chacha, _ := chacha20poly1305.New(expand("key", 32)) // the key lengths are always valid
	block, _ := aes.NewCipher(expand("key", 16))
	gcm, _ := cipher.NewGCM(block)
	d.ciphers = []cipher.AEAD{chacha, gcm}
	d.iv = expand("iv", 12)
}

// decrypt appends the plaintext of each complete record to d.plain. Handshake records use other keys and are skipped.
func (d *decrypter) decrypt(data []byte) {
	d.sealed = append(d.sealed, data...)
	for {
		record := cutFrame(&d.sealed, 3, 2, tlsHeader)
		if record == nil {
			return
		}
		for _, c := range d.ciphers {
			nonce := binary.BigEndian.AppendUint64(d.iv[:4:4], binary.BigEndian.Uint64(d.iv[4:])^d.seq)
			if plain, err := c.Open(nil, nonce, record[tlsHeader:], record[:tlsHeader]); err == nil {
				d.plain = append(d.plain, plain[:len(plain)-1]...) // strip the content type
				d.seq++
				break
			}
		}
	}
}

// cutFrame removes and returns the first frame in buffer, or nil if it is incomplete. header is the size of a frame's
// header, in which bytes [offset:offset+size] hold the payload's big-endian length.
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

// rpcMessages describes the RPCs that the page shows, by method.
var rpcMessages = map[string]struct{ request, response contents }{
	"Hello":  {contents{What: "a request to join"}, contents{What: "the answer to its request to join"}},
	"Digest": {contents{What: "a request for its digest", IsRoutine: true}, contents{What: "a digest", IsRoutine: true}},
	"Pull":   {contents{What: "a request for missing changes"}, contents{What: "the missing changes, if any", Gist: bringsCars}},
	"Pass":   {contents{What: "a vehicle for a gate"}, contents{What: "the gate's answer"}},
	"Take":   {contents{What: "a request to run a gate"}, contents{What: "its claim to the gate"}},
	"Order":  {contents{What: "an order for a gate"}, contents{What: "the answer to the order"}},
}

// readRPCs consumes side's HTTP/2 frames (RFC 9113, section 4.1). A request is represented by its HEADERS frame, and a
// response by its first non-empty DATA frame.
func (s *streamSniffer) readRPCs(side *decrypter, fromServer bool) (c contents) {
	const header = 9
	const dataFrame, headersFrame = 0, 1
	for {
		frame := cutFrame(&side.plain, 0, 3, header)
		if frame == nil {
			return c
		}
		kind := frame[3]
		id := binary.BigEndian.Uint32(frame[5:])
		switch {
		case kind == headersFrame && !fromServer:
			fields, _ := s.headers.DecodeFull(frame[header:])
			for _, f := range fields {
				if f.Name == ":path" {
					s.calls[id] = path.Base(f.Value)
				}
			}
			method := s.calls[id]
			c = c.merge(rpcMessages[method].request)
			c.Parts = append(c.Parts, part{Type: method})
		case kind == dataFrame && fromServer && len(frame) > header:
			method := s.calls[id]
			c = c.merge(rpcMessages[method].response)
			c.Parts = append(c.Parts, part{Type: method, IsAnswer: true})
			delete(s.calls, id) // later frames stay hidden, but still queue behind this one
		}
	}
}

// raftMessages describes go.etcd.io/raft's messages by type.
var raftMessages = map[string]contents{
	"MsgPreVote":       {What: "a request for a pre-vote"},
	"MsgPreVoteResp":   {What: "a pre-vote"},
	"MsgVote":          {What: "a request for its vote"},
	"MsgVoteResp":      {What: "a vote"},
	"MsgProp":          {What: "a proposed log entry"},
	"MsgApp":           {What: "log entries", Gist: proposes},
	"MsgAppResp":       {What: "a confirmation", Gist: confirms},
	"MsgReadIndex":     {What: "a request for the commit index"},
	"MsgReadIndexResp": {What: "the index of the last committed entry"},
	"MsgHeartbeat":     {What: "a heartbeat", IsRoutine: true},
	"MsgHeartbeatResp": {What: "the answer to a heartbeat", IsRoutine: true},
	"MsgSnap":          {What: "a snapshot"},
	"MsgTimeoutNow":    {What: "a request to take over as leader"},
}

// readLane consumes and describes the length-prefixed messages of a peer.Lane.
func readLane(side *decrypter) (c contents) {
	for {
		frame := cutFrame(&side.plain, 0, 4, 4)
		if frame == nil {
			return c
		}
		var m wire.PushRequest
		_ = proto.Unmarshal(frame[4:], &m)
		changes, _ := crdt.Decode(m.GetDelta())
		c = c.merge(describeChanges(changes))
		for _, encoded := range m.GetGroup().GetFrames() {
			var f raft.Frame
			_ = f.Decode(encoded.GetMessage()) // chunks of a large snapshot go undescribed
			c = c.merge(describeRaft(f.Summary()))
		}
	}
}

func describeRaft(m raft.Summary) contents {
	c := raftMessages[m.Type]
	switch {
	case m.Reject:
		c = contents{What: "a refusal"}
	case m.Type == "MsgApp" && m.Entries == 0:
		c = contents{What: "news of what is committed", Gist: bringsCars}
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
