package crdt

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"parking/lot"
)

// A delta is an encoded group of mutations. The packer predicts most of a mutation's fields from the previous mutation
// and writes only those that differ. Integers are Protobuf varints unless noted. Signed offsets are zigzag-encoded.
//
//	number of replicas << 2 | format
//	for each replica: name length, name, incarnation (8 bytes, big-endian)
//	for each mutation:
//	  head byte, which says what follows:
//	    bits 0-1  kind, or 0 for a future kind
//	    bits 2-3  superseded dots: none, one earlier dot of the same replica, or a list
//	    bit 4     the dot is not the next one of the previous mutation's replica
//	    bit 5     the stamp's millisecond differs from the previous stamp's
//	    bit 6     the stamp's counter is not the next one (or 0 in a new millisecond)
//	    bit 7     the wall time differs from the stamp's millisecond
//	  if bit 4: offset << 1 | switched, where offset is the signed distance from the replica's next dot;
//	    if switched is 1, the replica differs from the previous mutation's and its index follows
//	  if bit 5: signed offset from the previous stamp, in milliseconds
//	  if bit 6: counter
//	  if bit 7: signed offset from the stamp's millisecond
//	  one superseded dot: unsigned distance back to it
//	  list of superseded dots: count, then a replica index and sequence number for each
//	  entry: gate, plate length, plate
//	  exit: gate, then plate length and plate ("?" if unknown) only if it supersedes nothing
//	  register: key length, key, value length, value
//	  future kind: length, content
//
// An entry with an eight-character plate takes about 34 bytes on its own, and a third of that in a large group.
// TestSizeOfDeltas guards these sizes, and BenchmarkPack measures them.
const (
	packFormat = 1 // format number; its two bits leave room for three others

	noPlate = "?" // stands in for an exit's unknown plate

	headKind       = 3
	headOne        = 1 << 2
	headList       = 2 << 2
	headSuperseded = 3 << 2
	headDot        = 1 << 4
	headMillis     = 1 << 5
	headCounter    = 1 << 6
	headWall       = 1 << 7

	// packEpoch is the prediction for a group's first stamp: 1 January 2027, in Unix milliseconds. Real stamps are
	// close to it, so their offsets are short.
	packEpoch = 1_798_761_600_000
)

// A packer builds one delta at a time. It must be reset before use.
type packer struct {
	table     []Replica
	index     map[Replica]int // inverse of table
	tableSize int             // encoded size of table, in bytes
	body      []byte          // mutations encoded so far
	last      predictor
}

// A predictor holds what is needed to predict the next mutation's fields. The packer and unpacker must update theirs in
// exactly the same way.
type predictor struct {
	replica int      // table index of the previous mutation's replica
	seqs    []uint64 // previous sequence number of each replica, by table index
	millis  int64    // millisecond of the previous stamp
	counter uint64   // predicted counter if the millisecond doesn't change
}

// seq returns a pointer to p.seqs[replica], growing the slice if necessary.
func (p *predictor) seq(replica int) *uint64 {
	for len(p.seqs) <= replica {
		p.seqs = append(p.seqs, 0)
	}
	return &p.seqs[replica]
}

func (p *packer) reset() {
	p.table = p.table[:0]
	p.body = p.body[:0]
	p.tableSize = 1
	clear(p.index)
	p.last = predictor{millis: packEpoch}
}

// replica returns r's index in the table, adding r if necessary.
func (p *packer) replica(r Replica) int {
	if len(p.table) > 0 && p.table[p.last.replica] == r {
		return p.last.replica
	}
	if i, ok := p.index[r]; ok {
		return i
	}
	if p.index == nil {
		p.index = make(map[Replica]int)
	}
	i := len(p.table)
	p.index[r] = i
	p.table = append(p.table, r)
	p.tableSize += 1 + len(r.Node()) + 8
	return i
}

// size returns an upper bound on len(p.group()).
func (p *packer) size() int {
	n := p.tableSize + len(p.body)
	if len(p.table) >= 32 {
		n += 2 // the replica count no longer fits in a one-byte varint
	}
	return n
}

// group returns the finished delta in a new slice.
func (p *packer) group() []byte {
	b := make([]byte, 0, p.size())
	b = binary.AppendUvarint(b, uint64(len(p.table))<<2|packFormat)
	for _, r := range p.table {
		b = append(b, byte(len(r.Node())))
		b = append(b, r.Node()...)
		b = binary.BigEndian.AppendUint64(b, r.Incarnation())
	}
	return append(b, p.body...)
}

// dot appends d to b and sets headDot in head, unless d is the predicted dot.
func (p *packer) dot(b []byte, head *byte, d Dot) []byte {
	i := p.replica(d.Replica)
	last := p.last.seq(i)
	if i != p.last.replica || d.Seq != *last+1 {
		*head |= headDot
		x := protowire.EncodeZigZag(int64(d.Seq-*last-1)) << 1
		if i != p.last.replica {
			b = binary.AppendUvarint(b, x|1)
			b = binary.AppendUvarint(b, uint64(i))
		} else {
			b = binary.AppendUvarint(b, x)
		}
	}
	p.last.replica = i
	*last = d.Seq
	return b
}

func (p *packer) add(m *Mutation) {
	b := append(p.body, 0) // placeholder for the head byte
	i := len(p.body)
	head := byte(m.Kind)
	b = p.dot(b, &head, m.Dot)
	millis, counter := int64(m.Stamp>>16), uint64(m.Stamp&0xffff)
	predicted := p.last.counter
	if millis != p.last.millis {
		head |= headMillis
		b = binary.AppendVarint(b, millis-p.last.millis)
		predicted = 0
	}
	if counter != predicted {
		head |= headCounter
		b = binary.AppendUvarint(b, counter)
	}
	p.last.millis = millis
	p.last.counter = counter + 1
	if m.Kind != Register && m.Wall != millis {
		head |= headWall
		b = binary.AppendVarint(b, m.Wall-millis)
	}
	switch s := m.Supersedes; {
	case len(s) == 0:
	case len(s) == 1 && s[0].Replica == m.Dot.Replica && s[0].Seq < m.Dot.Seq:
		head |= headOne
		b = binary.AppendUvarint(b, m.Dot.Seq-s[0].Seq)
	default:
		head |= headList
		b = binary.AppendUvarint(b, uint64(len(s)))
		for _, d := range s {
			b = binary.AppendUvarint(b, uint64(p.replica(d.Replica)))
			b = binary.AppendUvarint(b, d.Seq)
		}
	}
	switch m.Kind {
	case Entry:
		b = binary.AppendUvarint(b, uint64(m.Gate))
		b = appendString(b, string(m.Plate))
	case Exit:
		b = binary.AppendUvarint(b, uint64(m.Gate))
		if len(m.Supersedes) == 0 {
			b = appendString(b, cmp.Or(string(m.Plate), noPlate))
		}
	case Register:
		b = appendString(b, m.Key)
		b = appendString(b, string(m.Value))
	}
	b[i] = head
	p.body = b
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Encode serialises the mutations in all parts as a single delta, which [Decode] can read.
func Encode(parts ...[]Mutation) []byte {
	var p packer
	p.reset()
	for _, ms := range parts {
		for i := range ms {
			p.add(&ms[i])
		}
	}
	return p.group()
}

// Pack is like [Encode], but splits the mutations into deltas of at most limit bytes. A mutation that exceeds the limit
// by itself gets a delta of its own.
func Pack(limit int, parts ...[]Mutation) (out [][]byte) {
	var p packer
	p.reset()
	flush := func() {
		out = append(out, p.group())
		p.reset()
	}
	for _, ms := range parts {
		for i := range ms {
			tableLen := len(p.table)
			tableSize := p.tableSize
			bodyLen := len(p.body)
			p.add(&ms[i])
			if p.size() > limit && bodyLen > 0 {
				// The mutation doesn't fit. Take it back and start the next delta with it.
				p.table = p.table[:tableLen]
				p.tableSize = tableSize
				p.body = p.body[:bodyLen]
				flush()
				p.add(&ms[i])
			}
		}
	}
	if len(p.body) > 0 {
		flush()
	}
	return out
}

// An unpacker decodes a delta. Errors are sticky: its methods record the first one in err and return arbitrary values
// from then on, so callers can read several fields and check err once before using them.
type unpacker struct {
	rest    string // unread input; decoded plates and keys are substrings of it
	table   []Replica
	last    predictor
	err     error // first framing or range error; wraps ErrMalformed
	invalid error // most recent invalid value, which doesn't stop decoding
}

// newUnpacker reads a delta's replica table and returns an unpacker positioned at the first mutation.
func newUnpacker(data []byte) (*unpacker, error) {
	u := &unpacker{rest: string(data), last: predictor{millis: packEpoch}}
	head := u.uvarint()
	n := head >> 2
	u.check(head&3 == packFormat, "format")
	u.check(n <= min(maxReplicas, uint64(len(u.rest))/10), "number of replicas") // each takes at least 10 bytes
	for i := uint64(0); i < n && u.err == nil; i++ {
		name := u.readBytes(u.uvarint())
		incarnation := u.readBytes(8)
		if u.err == nil {
			var rep Replica
			rep, u.err = DecodeReplica(name, binary.BigEndian.Uint64([]byte(incarnation)))
			u.table = append(u.table, rep)
		}
	}
	u.check(n > 0 || u.rest == "", "group without replicas")
	return u, u.err
}

// check marks the named field as malformed unless isValid is true or there already is an error.
func (u *unpacker) check(isValid bool, field string) {
	if !isValid && u.err == nil {
		u.err = malformed("invalid %s", field)
	}
}

func (u *unpacker) uvarint() uint64 {
	x, n := binary.Uvarint([]byte(u.rest)) // the compiler elides this copy
	u.check(n > 0, "number")
	if n <= 0 {
		return 0
	}
	u.rest = u.rest[n:]
	return x
}

func (u *unpacker) varint() int64 { return protowire.DecodeZigZag(u.uvarint()) }

func (u *unpacker) readBytes(n uint64) string {
	if n > uint64(len(u.rest)) {
		u.check(false, "length")
		return ""
	}
	s := u.rest[:n]
	u.rest = u.rest[n:]
	return s
}

// head reads a mutation's head byte. u.rest must not be empty.
func (u *unpacker) head() byte {
	h := u.rest[0]
	u.rest = u.rest[1:]
	return h
}

// replica reads an index into u.table. It returns 0 on error, so the result is always safe to use.
func (u *unpacker) replica() int {
	i := u.uvarint()
	if i >= uint64(len(u.table)) {
		u.check(false, "replica")
		return 0
	}
	return int(i)
}

// dot decodes the next dot. A predicted dot, the successor of the previous one, consumes no input.
func (u *unpacker) dot(isPredicted bool) Dot {
	i := u.last.replica
	var distance int64
	if !isPredicted {
		x := u.uvarint()
		distance = protowire.DecodeZigZag(x >> 1)
		if x&1 != 0 {
			i = u.replica()
		}
	}
	last := u.last.seq(i)
	*last += 1 + uint64(distance)
	u.check(*last > 0 && *last <= MaxSeq, "sequence number")
	u.last.replica = i
	return Dot{u.table[i], *last}
}

// readMutation decodes the next mutation into m. It appends the superseded dots to *dots, which m.Supersedes then
// aliases. A mutation with an invalid value becomes an exit without a plate; see Decode.
//
// m.Kind is 0 for a future kind. The caller must not join such a mutation, so that its dot stays unseen and it can be
// fetched again after an upgrade.
func (u *unpacker) readMutation(m *Mutation, dots *[]Dot) error {
	head := u.head()
	*m = Mutation{Kind: Kind(head & headKind), Dot: u.dot(head&headDot == 0)}
	millis, counter := u.last.millis, u.last.counter
	if head&headMillis != 0 {
		millis += u.varint()
		counter = 0
	}
	if head&headCounter != 0 {
		counter = u.uvarint()
	}
	u.check(millis >= 0 && millis <= maxMillis && counter <= 0xffff, "stamp")
	u.last.millis = millis
	u.last.counter = counter + 1
	m.Stamp = Stamp(millis)<<16 | Stamp(counter)
	m.Wall = millis
	if head&headWall != 0 {
		m.Wall += u.varint()
		u.check(m.Wall >= 0 && m.Wall <= maxMillis && m.Kind != Register, "wall time")
	}
	m.Supersedes = u.superseded(head&headSuperseded, m.Dot, dots)
	invalid := u.value(m)
	if u.err == nil && invalid != "" {
		u.invalid = fmt.Errorf("%w: %v: %s", ErrInvalid, m.Dot, invalid)
		*m = Mutation{Dot: m.Dot, Supersedes: m.Supersedes, Stamp: m.Stamp, Kind: Exit, Wall: millis}
	}
	return u.err
}

// value decodes the fields that depend on m.Kind. If one is invalid, it returns a description of it.
func (u *unpacker) value(m *Mutation) (invalid string) {
	switch m.Kind {
	case Entry, Exit:
		gate := u.uvarint()
		m.Gate = lot.GateID(min(gate, lot.MaxGates+1))
		hasPlate := m.Kind == Entry || len(m.Supersedes) == 0
		if hasPlate {
			m.Plate = lot.Plate(u.readBytes(u.uvarint()))
		}
		if m.Kind == Exit && m.Plate == noPlate {
			m.Plate = ""
			hasPlate = false
		}
		isGateMissing := gate == 0 && m.Kind == Entry
		if gate > lot.MaxGates || isGateMissing {
			return fmt.Sprintf("gate %d", gate)
		}
		if hasPlate && !m.Plate.Valid() {
			return fmt.Sprintf("plate %.40q", m.Plate)
		}
	case Register:
		m.Wall = 0
		key := u.readBytes(u.uvarint())
		value := u.readBytes(u.uvarint())
		if key == "" || len(key) > MaxKey || len(value) > MaxValue {
			return fmt.Sprintf("register %.40q of %d bytes", key, len(value))
		}
		m.Key = key
		m.Value = []byte(value)
	default:
		u.readBytes(u.uvarint())
	}
	return ""
}

// superseded decodes the dots superseded by the mutation with the given dot, appends them to *dots and returns the
// appended part. form is headOne, headList or 0 for none.
func (u *unpacker) superseded(form byte, dot Dot, dots *[]Dot) []Dot {
	from := len(*dots)
	switch form {
	case 0:
		return nil
	case headOne:
		*dots = append(*dots, Dot{dot.Replica, dot.Seq - u.uvarint()})
	default:
		n := u.uvarint()
		u.check(form == headList && n > 0 && n <= uint64(len(u.rest))/2, "list of superseded dots")
		for i := uint64(0); i < n && u.err == nil; i++ {
			rep := u.table[u.replica()]
			seq := u.uvarint()
			*dots = append(*dots, Dot{rep, seq})
		}
	}
	for _, s := range (*dots)[from:] {
		u.check(s.Seq > 0 && s.Seq <= MaxSeq && s != dot, "superseded dot")
	}
	return slices.Clip((*dots)[from:])
}

// Decode validates a delta and returns its mutations. An exit that supersedes an entry comes back without a plate,
// which [Document.Check] fills in. There are three kinds of error, and [Joinable] reports whether the mutations are
// usable:
//
//   - [ErrMalformed]: the delta can't be parsed, and no mutations are returned.
//   - [ErrNewer]: mutations of an unknown kind were skipped.
//   - [ErrInvalid]: mutations with invalid values were replaced by exits without a plate. Joining such an exit marks
//     the value as seen and removed, so the document doesn't ask for it again.
func Decode(delta []byte) ([]Mutation, error) {
	if len(delta) == 0 {
		return nil, nil
	}
	u, err := newUnpacker(delta)
	if err != nil {
		return nil, err
	}
	var dots []Dot
	ms := make([]Mutation, 0, min(1+len(u.rest)/10, 1<<14))
	var newer error
	for len(u.rest) > 0 {
		var m Mutation
		if err := u.readMutation(&m, &dots); err != nil {
			return nil, err
		}
		if m.Kind == 0 {
			newer = ErrNewer
		} else {
			ms = append(ms, m)
		}
	}
	return slices.Clip(ms), errors.Join(newer, u.invalid)
}
