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

// A Kind says what a Record describes.
type Kind uint8

// The kinds of records. Every record has the fields Kind and Real. The comments name the other fields of each kind.
const (
	// Began is the first record of each segment. Host is the process that writes the log, Text is
	// the name of the ledger, and Count is the number of records in earlier segments.
	Began Kind = iota + 1
	// Saw says that the changes First to Last by the process Host have arrived.
	Saw
	// Entered says that this process made the change with the number First: the vehicle Plate entered through Gate.
	// Exited, Set and Other describe other changes by this process.
	Entered
	Exited
	Set   // the lot has a new Setting
	Other // a change that verdicts ignore, such as the claim of a node to run a gate
	// Answered is the answer to the command Text for Plate at Gate. Code is empty if the command succeeded. For
	// this command, the process Host made the changes First to Last. Need is the number of other nodes that had to
	// confirm the changes. Answers to reads have other fields: see the function AnsweredRead.
	Answered
	// Refused says that this process refused the command Text for Plate at Gate, for the reason Code.
	// Its replica had Count vehicles and Need spaces.
	Refused
	GateStarted // this process runs Gate from now on
	GateStopped // this process does not run Gate any more
	FaultBegan  // the fault with the number First is in force; Text describes it
	FaultEnded  // the fault with the number First has ended
	Member      // the member Host has the status Text now
	Ended       // the process stops for the reason Text
	// Present says that Plate is in the lot, because of the change First by the process Host. Logs never contain this
	// kind, because earlier versions would call them damaged. Package verdict uses it to store which vehicles are in a
	// node's replica.
	Present
)

// IsChange reports whether a record of this kind describes a change that the process made.
func (k Kind) IsChange() bool { return k >= Entered && k <= Other }

// Made returns the record that a process writes into its log when it makes the change c.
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

// A process that keeps the lot on disk begins its history with a record of the kind Member about itself. The Text of
// this record says what the process has found on the disk. Older versions of parking ignore such a record.
const (
	CreatedData   = "created its data"
	RecoveredData = "recovered its data"
)

// With a record of the kind Member about itself, a process also says whether it can claim gates and take changes without
// delay. It is hindered while it joins. With a replicated log, it is hindered from its start, and whenever it lacks a
// majority or has slow links or disks.
const (
	Hindered   = extensionPrefix + "hindered"
	Unhindered = extensionPrefix + "not hindered"
)

// InSync is the Text of a record of the kind Member about another process. It says that the process is in reach, and has
// made no change that only it could have. A node records this once after each fault and each change of that member.
const InSync = extensionPrefix + "in sync"

// HealedAt is the format for the Text of a record of the kind Member about the process itself. It says that the fault with
// this number lasts, but no longer affects the named node.
const HealedAt = extensionPrefix + "healed %d at %s"

// extensionPrefix begins the Text of a record of the kind Member from which earlier versions of parking conclude nothing.
const extensionPrefix = "alive, "

// bootPrefix begins the Text of the record that Booted returns.
const bootPrefix = extensionPrefix + "boot "

// Booted returns the record in which a process with a disk names the boot of its computer: see [Dir.Boot].
func Booted(self lot.Host, boot string) Record {
	return Record{Kind: Member, Host: self, Text: bootPrefix + boot}
}

// BootIn returns the boot in a record from Booted, and "" for other records.
func BootIn(r *Record) string {
	if boot, ok := strings.CutPrefix(r.Text, bootPrefix); ok && r.Kind == Member {
		return boot
	}
	return ""
}

// LoadedEntry returns the record that precedes the exit of a loaded vehicle, because no log has the entry of this vehicle.
func LoadedEntry(at time.Time, entry lot.ChangeID, p lot.Plate) Record {
	return Record{Kind: Member, Real: at, Host: entry.Host, Text: fmt.Sprintf("%s%d is %s", extensionPrefix, entry.Seq, p)}
}

// EntryIn returns the entry and the plate in a record of the kind Present, or in one from LoadedEntry.
func EntryIn(r *Record) (entry lot.ChangeID, p lot.Plate, ok bool) {
	if r.Kind != Member {
		return lot.ChangeID{Host: r.Host, Seq: r.First}, r.Plate, r.Kind == Present
	}
	number, plate, _ := strings.Cut(strings.TrimPrefix(r.Text, extensionPrefix), " is ")
	seq, err := strconv.ParseUint(number, 10, 64)
	return lot.ChangeID{Host: r.Host, Seq: seq}, lot.Plate(plate), err == nil
}

// Data returns CreatedData or RecoveredData if the record has this text, and otherwise "".
func (r *Record) Data() string {
	for _, text := range []string{CreatedData, RecoveredData} {
		if r.Kind == Member && r.Text == text {
			return text
		}
	}
	return ""
}

// readText is the Text of the answer to a read.
const readText = "read"

// AnsweredRead returns the record of a linearizable read that began at the given time. The answer has all changes of
// the replicated log up to stamp.
func AnsweredRead(began time.Time, stamp uint64) Record {
	return Record{Kind: Answered, Received: began, ReceivedStamp: stamp, Stamp: stamp, Text: readText}
}

// IsRead reports whether the record is the answer to a read.
func (r *Record) IsRead() bool { return r.Kind == Answered && r.Text == readText }

// A Record is one event on a node. Its times come from the host's clock, which injected faults do
// not change. Its stamps come from the node's hybrid logical clock.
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

// For each kind of record, fields lists the fields that follow Kind and Real. Each function encodes or decodes one
// field.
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

// maxText is the maximum length of a text in bytes. The encoder truncates longer texts.
const maxText = 200

// errMalformed is the error for bytes that cannot be decoded.
var errMalformed = errors.New("history: malformed record")

// A coder encodes or decodes the records of one segment. Both directions share the methods below.
// To encode, a method appends its argument to out. To decode, it returns the next value from in.
type codec struct {
	out []byte // the encoded records
	in  string // the bytes that the coder has not decoded yet; texts of decoded records share their memory

	isDecoder bool
	malformed bool
	lastTime  int64  // the time of the latest record, in microseconds since 1970
	lastStamp uint64 // the latest stamp
	hosts     []lot.Host
	hostIndex map[lot.Host]int // the index in hosts plus 1; only for encoding
}

// next decodes the next record.
func (c *codec) decode(r *Record) error {
	*r = Record{Kind: Kind(c.in[0])}
	c.in = c.in[1:]
	if int(r.Kind) >= len(fields) || fields[r.Kind] == nil {
		return errMalformed
	}
	c.codeFields(r)
	// Readers add 1 to the number of the last change, and this sum must not overflow.
	overflows := r.Last == math.MaxUint64 && r.Kind <= Answered
	if c.malformed || r.Last < r.First || overflows {
		return errMalformed
	}
	return nil
}

// encode appends a record to out.
func (c *codec) encode(r *Record) {
	c.out = append(c.out, byte(r.Kind))
	c.codeFields(r)
}

// codeFields encodes or decodes all fields of a record except Kind. To save space, it encodes times and stamps as
// differences.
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

// host encodes or decodes a host. A segment has each host in full only once, and later only its number.
func (c *codec) host(h lot.Host) lot.Host {
	i := c.uvarint(uint64(c.hostIndex[h]))
	if i > uint64(len(c.hosts)) {
		c.malformed = true
		return lot.Host{}
	}
	if i > 0 {
		return c.hosts[i-1]
	}
	h.Node = strings.Clone(c.text(h.Node)) // otherwise a reader that keeps the host would keep the whole segment in memory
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

// varint encodes x like binary.AppendVarint, or decodes it.
func (c *codec) varint(x int64) int64 {
	u := c.uvarint(uint64(x)<<1 ^ uint64(x>>63))
	return int64(u>>1) ^ -int64(u&1)
}

// uvarint encodes x like binary.AppendUvarint, or decodes it.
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
