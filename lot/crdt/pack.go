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

// Nodes send mutations in groups. An encoded group is called a delta. The encoder predicts most fields of a mutation
// from the previous one, and writes only the fields that differ from the prediction. The first byte of each mutation,
// its head, says which fields follow. Numbers are varints of Protocol Buffers. A group has this form:
//
//	number of replicas << 2 | format
//	for each replica: length of the node's name, name, incarnation (8 bytes)
//	for each mutation:
//	  head: kind (2 bits; 0 for future kinds); superseded dots (2 bits: none, one earlier dot of
//	    the same replica, or a list); and one bit for each field that differs from its prediction.
//	    The predictions are: for the dot, the next one of the same replica; for the stamp, the same
//	    millisecond; for its counter, the next one, or 0 in a new millisecond; for the wall time,
//	    the millisecond of the stamp
//	  dot: distance from the next dot of its replica << 1 | 1 if the previous mutation is of another
//	    replica; in that case, also the index of the replica in the table
//	  stamp: distance from the previous stamp in milliseconds, counter
//	  wall time: distance from the millisecond of the stamp
//	  superseded dots: distance to the earlier dot; or their number, and for each the index of the
//	    replica and the sequence number
//	  entry: gate, length of the plate, plate
//	  exit: gate; if the exit supersedes nothing, also the plate, or "?" if the plate is unknown
//	  register: length of the key, key, length of the value, value
//	  future kinds: length, content
//
// Distances may be negative, and so use the zigzag encoding. Only the distance to a superseded dot is always positive,
// and does without it.
//
// An entry with an eight-character plate takes about 34 bytes on its own, and a third of that in a large group.
// TestSizeOfDeltas guards these sizes, and BenchmarkPack measures them.
const (
	packFormat = 1 // the number of this format; two bits leave room for three others

	noPlate = "?" // the encoding of an exit's unknown plate

	headKind       = 3
	headOne        = 1 << 2
	headList       = 2 << 2
	headSuperseded = 3 << 2
	headDot        = 1 << 4
	headMillis     = 1 << 5
	headCounter    = 1 << 6
	headWall       = 1 << 7

	// packEpoch is the predicted time of the first stamp in a group: 1 January 2027, in milliseconds since
	// 1970. Real stamps are close to it, so their distance takes few bytes.
	packEpoch = 1_798_761_600_000
)

// A packer encodes mutations as a group.
type packer struct {
	table     []Replica
	index     map[Replica]int // the index of each replica in table
	tableSize int             // the size of the encoded table, in bytes
	body      []byte          // the encoded mutations
	last      predictor
}

// predictor has the values from which encoder and decoder predict the fields of the next mutation.
type predictor struct {
	replica int      // the index of the last mutation's replica in the table
	seqs    []uint64 // the last sequence number of each replica in the table
	millis  int64    // the millisecond of the last stamp
	counter uint64   // the expected counter of the next stamp, if the millisecond stays the same
}

// seq returns a pointer to the last sequence number of a replica.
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

// replica returns the index of r in the table. If the table lacks r, replica first adds r.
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

// size returns an upper limit for the size of the encoded group.
func (p *packer) size() int {
	n := p.tableSize + len(p.body)
	if len(p.table) >= 32 {
		n += 2 // the number of replicas takes more than one byte
	}
	return n
}

// group returns the encoded group: the table of replicas, and all mutations that add has encoded.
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

// dot encodes d. If d is not the predicted dot, it appends d to b, and sets the bit headDot in head.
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

// add encodes a mutation.
func (p *packer) add(m *Mutation) {
	b := append(p.body, 0)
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

// appendString appends the length of s to b, and then s.
func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Encode encodes the mutations of all parts as one delta, which Decode can read.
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

// Pack encodes mutations like Encode, but splits them into deltas of at most limit bytes. Only a delta with
// a single mutation may be larger.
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

// An unpacker decodes a group. Its methods keep the first error in err and still return a value, which may then be
// wrong. So callers may read several fields before they check err, but must check err before they use the values.
type unpacker struct {
	rest    string // the rest of the group; plates and keys are parts of this string
	table   []Replica
	last    predictor
	err     error // says why the group is malformed
	invalid error // describes the last invalid value
}

// newUnpacker reads the table of replicas at the beginning of a group, and returns an unpacker for the mutations after it.
func newUnpacker(data []byte) (*unpacker, error) {
	u := &unpacker{rest: string(data), last: predictor{millis: packEpoch}}
	head := u.uvarint()
	n := head >> 2
	u.check(head&3 == packFormat, "format")
	u.check(n <= min(maxReplicas, uint64(len(u.rest))/10), "number of replicas")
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

// check records an error if isValid is false. The error names the field.
func (u *unpacker) check(isValid bool, field string) {
	if !isValid && u.err == nil {
		u.err = malformed("invalid %s", field)
	}
}

// uvarint reads a number.
func (u *unpacker) uvarint() uint64 {
	x, n := binary.Uvarint([]byte(u.rest)) // the compiler avoids the copy
	u.check(n > 0, "number")
	if n <= 0 {
		return 0
	}
	u.rest = u.rest[n:]
	return x
}

// varint reads a number that may be negative.
func (u *unpacker) varint() int64 { return protowire.DecodeZigZag(u.uvarint()) }

// readBytes reads n bytes.
func (u *unpacker) readBytes(n uint64) string {
	if n > uint64(len(u.rest)) {
		u.check(false, "length")
		return ""
	}
	s := u.rest[:n]
	u.rest = u.rest[n:]
	return s
}

// head reads the first byte of a mutation.
func (u *unpacker) head() byte {
	h := u.rest[0]
	u.rest = u.rest[1:]
	return h
}

// replica reads the index of a replica in the table.
func (u *unpacker) replica() int {
	i := u.uvarint()
	if i >= uint64(len(u.table)) {
		u.check(false, "replica")
		return 0
	}
	return int(i)
}

// dot returns the next dot. If isPredicted is true, the dot is not encoded, because it is one higher than the
// previous dot of the same replica.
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

// readMutation reads a mutation into m. It appends the superseded dots to dots, and m.Supersedes becomes this part of
// dots. If the value is invalid, m becomes an exit without a plate: see Decode.
//
// m.Kind is 0 if only newer programs know the kind of the mutation. Callers must not join such a mutation. So its dot
// stays unseen, and the mutation can come again after an upgrade.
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

// value reads the value of m. If a part of the value is invalid, it returns a description of this part.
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

// superseded reads the dots that the mutation with this dot supersedes. It appends them to dots, and returns this part
// of dots. form says how the dots are encoded: headOne, headList, or 0 if there are none.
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

// Decode checks a delta and returns its mutations. An exit that supersedes an entry has no plate
// yet; Document.Check adds the plate. If some mutations are of a kind that only newer programs know,
// Decode returns the others and ErrNewer.
//
// If a value is invalid, Decode returns ErrInvalid, and replaces the mutation by an exit without a
// plate. A document that joins this exit counts the value as seen and removed, so it does not ask for
// the value again. If Decode cannot read the delta at all, it returns only ErrMalformed. Joinable
// distinguishes the two cases.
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
