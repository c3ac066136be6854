package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"parking/lot"
)

// A Kind is the type of a [Record].
type Kind uint8

// Every record has a Kind and a Real time. Its kind determines which other fields are stored. The values are part of
// the file format.
const (
	// Began opens each segment. Host is the writer, Text is the kind of ledger, and Count is the number of records in
	// earlier segments.
	Began Kind = iota + 1
	// Saw records the arrival of Host's changes First through Last.
	Saw
	// Entered, Exited, Set and Other record this process's own changes, with sequence number First and timestamp
	// Stamp. Entered and Exited also have a Plate and a Gate.
	Entered
	Exited
	Set   // also has a Setting
	Other // a change whose effect verdicts ignore, such as a gate claim
	// Answered records the reply to command Text for Plate at Gate. Code is empty on success. The command produced
	// Host's changes First through Last, and required acks from Need other nodes. For reads, see [AnsweredRead].
	Answered
	// Refused records this process's decision to reject command Text for Plate at Gate with Code. Its replica held
	// Count vehicles in Need spaces.
	Refused
	GateStarted // this process started Gate
	GateStopped // this process stopped Gate
	FaultBegan  // the fault with ID First and description Text took effect
	FaultEnded  // the fault with ID First was lifted
	Member      // Host's status changed to Text; also carries extensions such as [InSync]
	Ended       // this process is exiting for the reason in Text
	// Present states that a replica holds Plate because of Host's change First. Package verdict uses it to store
	// replicas compactly. It must not be written to a log, which readers would then treat as damaged.
	Present
)

// IsChange reports whether k records one of the process's own changes.
func (k Kind) IsChange() bool { return k >= Entered && k <= Other }

// Made returns the record that c's author logs for it.
func Made(c *lot.Change) Record {
	kinds := [...]Kind{
		lot.Entered:        Entered,
		lot.Exited:         Exited,
		lot.SettingChanged: Set,
		lot.Claimed:        Other,
		lot.Counted:        Other,
	}
	return Record{Kind: kinds[c.Kind], First: c.Seq, Stamp: c.Stamp, Plate: c.Plate, Gate: c.Gate, Setting: c.Setting}
}

// A process with a data directory starts its history with a [Member] record about itself, with one of these texts.
const (
	CreatedData   = "created its data"
	RecoveredData = "recovered its data"
)

// Hindered and Unhindered bracket the periods when a process is degraded, meaning that it may be slow to claim gates or
// accept writes. They are texts of [Member] records about the process itself. A process is degraded while joining. Under
// Raft, it is also degraded at startup, and whenever it has no quorum or its links or disks are slow.
const (
	Hindered   = extensionPrefix + "hindered"
	Unhindered = extensionPrefix + "not hindered"
)

// InSync is the text of a [Member] record about a peer that is reachable and has no unreplicated changes. It is recorded
// at most once after each fault event or change in that peer's status.
const InSync = extensionPrefix + "in sync"

// HealedAt formats a partial heal: the fault with this ID is still active but has stopped affecting the named node. It
// is the text of a [Member] record about the recording process.
const HealedAt = extensionPrefix + "healed %d at %s"

// extensionPrefix lets Member records carry new kinds of information. 0.8.0 rejects an unknown Kind as damage, but
// draws no conclusions from a status with this prefix.
const extensionPrefix = "alive, "

// A fault's shape says what the fault does, whatever its description says. A process records it when it
// learns of the fault, unless some links have already healed. A shape is a header followed by COUNT items, each in a
// [Member] record about the process itself:
//
//	alive, shape ID kind KIND COUNT [keep]   the header; KIND is partition, isolate, pause, link or heal
//	alive, shape ID side N NAME...           some nodes of side N, counting from 1; for partition, isolate and pause
//	alive, shape ID link A>B EFFECT...       for link, in that command's syntax; A<>B means both directions
//	alive, shape ID target NODE              for heal, or A>B or A<>B, where * is any node; no targets means everything
//
// The first side of an isolation or pause is its node, and the pause of a local process has no other side. A heal has ID
// 0, and its shape comes just before its [TypedFault] record. Other records may be interleaved, but other shapes may not.
// Readers ignore an incomplete or invalid shape. Package node/lab/internal/shape writes and reads these records.

const bootPrefix = extensionPrefix + "boot "

// Booted returns a record of the machine's boot ID; see [Dir.Boot]. Only processes with a data directory log one.
func Booted(self lot.Host, boot string) Record {
	return Record{Kind: Member, Host: self, Text: bootPrefix + boot}
}

// BootIn returns the boot ID in a record made by [Booted], or "" for any other record.
func BootIn(r *Record) string {
	if boot, ok := strings.CutPrefix(r.Text, bootPrefix); ok && r.Kind == Member {
		return boot
	}
	return ""
}

// LoadedEntry returns a record of a loaded entry's plate. It is logged just before the vehicle's exit, since no process
// logs the entry itself.
func LoadedEntry(at time.Time, entry lot.ChangeID, p lot.Plate) Record {
	return Record{Kind: Member, Real: at, Host: entry.Host, Text: fmt.Sprintf("%s%d is %s", extensionPrefix, entry.Seq, p)}
}

// EntryIn parses a [Present] record or one made by [LoadedEntry].
func EntryIn(r *Record) (entry lot.ChangeID, p lot.Plate, ok bool) {
	if r.Kind != Member {
		return lot.ChangeID{Host: r.Host, Seq: r.First}, r.Plate, r.Kind == Present
	}
	number, plate, _ := strings.Cut(strings.TrimPrefix(r.Text, extensionPrefix), " is ")
	seq, err := strconv.ParseUint(number, 10, 64)
	return lot.ChangeID{Host: r.Host, Seq: seq}, lot.Plate(plate), err == nil
}

// Data returns [CreatedData] or [RecoveredData] if r is such a record, and "" otherwise.
func (r *Record) Data() string {
	for _, text := range []string{CreatedData, RecoveredData} {
		if r.Kind == Member && r.Text == text {
			return text
		}
	}
	return ""
}

const readText = "read"

// AnsweredRead returns the record of a linearizable read that was invoked at began and saw the Raft log up to stamp.
func AnsweredRead(began time.Time, stamp uint64) Record {
	return Record{Kind: Answered, Received: began, ReceivedStamp: stamp, Stamp: stamp, Text: readText}
}

// IsRead reports whether r was made by [AnsweredRead].
func (r *Record) IsRead() bool { return r.Kind == Answered && r.Text == readText }

// A Record is one event in a history. Times come from the system clock, which injected skew doesn't affect. Stamps come
// from the node's hybrid logical clock.
type Record struct {
	Kind          Kind
	Real          time.Time
	Received      time.Time // when the command arrived
	ReceivedStamp uint64
	Stamp         uint64
	Host          lot.Host
	First, Last   uint64
	Plate         lot.Plate
	Gate          lot.GateID
	Setting       lot.Setting
	Code          lot.Code
	Text          string
	Count, Need   int
}

// fields defines the file format: for each kind, the fields stored after Kind and Real, in order.
var fields = [...][]func(*codec, *Record){
	Began:       {fieldHost, fieldCount, fieldText},
	Saw:         {fieldHost, fieldFirst, fieldLast},
	Entered:     {fieldFirst, fieldStamp, fieldPlate, fieldGate},
	Exited:      {fieldFirst, fieldStamp, fieldPlate, fieldGate},
	Set:         {fieldFirst, fieldStamp, fieldSetting},
	Other:       {fieldFirst, fieldStamp},
	Answered:    {fieldStamp, fieldReceived, fieldText, fieldPlate, fieldGate, fieldCode, fieldHost, fieldFirst, fieldLast, fieldNeed},
	Refused:     {fieldText, fieldPlate, fieldGate, fieldCode, fieldCount, fieldNeed},
	GateStarted: {fieldGate},
	GateStopped: {fieldGate},
	FaultBegan:  {fieldFirst, fieldText},
	FaultEnded:  {fieldFirst, fieldText},
	Member:      {fieldHost, fieldText},
	Ended:       {fieldText},
	Present:     {fieldHost, fieldFirst, fieldPlate},
}

// maxText is the length in bytes at which the encoder truncates strings.
const maxText = 200

var errMalformed = errors.New("history: malformed record")

// A codec encodes or decodes one segment's records, in order. Both directions share the same methods, so the format is
// defined only once. An encoder appends a method's argument to out and returns it. A decoder ignores the argument and
// returns the next value from in.
type codec struct {
	out []byte
	in  string // remaining input; decoded strings alias it

	isDecoder bool
	malformed bool
	lastTime  int64  // base for the next time delta, in Unix microseconds
	lastStamp uint64 // base for the next stamp delta
	hosts     []lot.Host
	hostIndex map[lot.Host]int // 1-based index into hosts; encoder only
}

// decode reads the next record into r. c.in must not be empty.
func (c *codec) decode(r *Record) error {
	*r = Record{Kind: Kind(c.in[0])}
	c.in = c.in[1:]
	if int(r.Kind) >= len(fields) || fields[r.Kind] == nil {
		return errMalformed
	}
	c.codeFields(r)
	// Readers compute Last+1 for sequence numbers. Fault IDs may use the full range.
	overflows := r.Last == math.MaxUint64 && r.Kind <= Answered
	if c.malformed || r.Last < r.First || overflows {
		return errMalformed
	}
	return nil
}

func (c *codec) encode(r *Record) {
	c.out = append(c.out, byte(r.Kind))
	c.codeFields(r)
}

// codeFields encodes or decodes everything after Kind. Times and stamps are delta-encoded to save space.
func (c *codec) codeFields(r *Record) {
	c.lastTime += c.varint(r.Real.UnixMicro() - c.lastTime)
	r.Real = time.UnixMicro(c.lastTime)
	for _, f := range fields[r.Kind] {
		f(c, r)
	}
}

func fieldHost(c *codec, r *Record)  { r.Host = c.host(r.Host) }
func fieldPlate(c *codec, r *Record) { r.Plate = lot.Plate(c.text(string(r.Plate))) }
func fieldGate(c *codec, r *Record)  { r.Gate = lot.GateID(c.uvarint(uint64(r.Gate))) }
func fieldCode(c *codec, r *Record)  { r.Code = lot.Code(c.text(string(r.Code))) }
func fieldText(c *codec, r *Record)  { r.Text = c.text(r.Text) }
func fieldCount(c *codec, r *Record) { r.Count = int(c.varint(int64(r.Count))) }
func fieldNeed(c *codec, r *Record)  { r.Need = int(c.varint(int64(r.Need))) }
func fieldLast(c *codec, r *Record)  { r.Last = r.First + c.uvarint(r.Last-r.First) }

func fieldFirst(c *codec, r *Record) {
	more := r.Last - r.First
	r.First = c.uvarint(r.First)
	r.Last = r.First + more
}

func fieldStamp(c *codec, r *Record) {
	c.lastStamp += uint64(c.varint(int64(r.Stamp - c.lastStamp)))
	r.Stamp = c.lastStamp
}

func fieldReceived(c *codec, r *Record) {
	r.Received = time.UnixMicro(c.lastTime - c.varint(c.lastTime-r.Received.UnixMicro()))
	r.ReceivedStamp = r.Stamp - c.uvarint(r.Stamp-r.ReceivedStamp)
}

func fieldSetting(c *codec, r *Record) {
	origin := ""
	if r.Setting.Initial {
		origin = "founding"
	}
	r.Setting = lot.Setting{
		Name:    c.text(r.Setting.Name),
		Value:   int(c.varint(int64(r.Setting.Value))),
		Initial: c.text(origin) != "",
	}
}

// host interns hosts per segment: the first occurrence is a 0 followed by the host, and later ones are its index.
func (c *codec) host(h lot.Host) lot.Host {
	i := c.uvarint(uint64(c.hostIndex[h]))
	if i > uint64(len(c.hosts)) {
		c.malformed = true
		return lot.Host{}
	}
	if i > 0 {
		return c.hosts[i-1]
	}
	h.Node = strings.Clone(c.text(h.Node)) // readers keep hosts, which must not pin the segment in memory
	if !c.isDecoder {
		c.out = binary.LittleEndian.AppendUint64(c.out, h.Incarnation)
		c.hostIndex[h] = len(c.hosts) + 1
	} else {
		hasValidName := h.Node == "" || lot.ValidName(h.Node)
		if len(c.in) < 8 || !hasValidName {
			c.malformed = true
			return lot.Host{}
		}
		h.Incarnation = binary.LittleEndian.Uint64([]byte(c.in[:8]))
		c.in = c.in[8:]
	}
	c.hosts = append(c.hosts, h)
	return h
}

// varint uses zigzag encoding, like [binary.AppendVarint].
func (c *codec) varint(x int64) int64 {
	u := c.uvarint(uint64(x)<<1 ^ uint64(x>>63))
	return int64(u>>1) ^ -int64(u&1)
}

func (c *codec) uvarint(x uint64) uint64 {
	if !c.isDecoder {
		c.out = binary.AppendUvarint(c.out, x)
		return x
	}
	x, n := binary.Uvarint([]byte(c.in[:min(len(c.in), binary.MaxVarintLen64)]))
	if n <= 0 {
		c.malformed = true
		c.in = ""
		return 0
	}
	c.in = c.in[n:]
	return x
}

func (c *codec) text(s string) string {
	n := c.uvarint(uint64(min(len(s), maxText)))
	switch {
	case !c.isDecoder:
		c.out = append(c.out, s[:n]...)
		return s
	case n > uint64(len(c.in)) || n > maxText:
		c.malformed = true
		c.in = ""
		return ""
	}
	s, c.in = c.in[:n], c.in[n:]
	return s
}
