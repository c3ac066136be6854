package crdt

import (
	"math"
	"time"

	"parking/lot"
)

// A Kind says what a mutation does.
type Kind uint8

// The kinds of mutation. Their values are part of the encoding.
const (
	Entry    Kind = iota + 1 // a vehicle came in
	Exit                     // a vehicle left; supersedes its entries and adds no value
	Register                 // a register was written
)

// A Mutation is a single change to a document. It removes the values whose dots are in Supersedes and, unless it is an
// exit, adds a new value under its own Dot. Copies of a Mutation share its slices, which must not be modified.
type Mutation struct {
	Dot        Dot
	Supersedes []Dot
	Stamp      Stamp
	Kind       Kind

	// Plate, Gate and Wall are set for entries and exits. An exit's Gate is 0 if it is unknown.
	Plate lot.Plate
	Gate  lot.GateID
	Wall  int64 // the author's wall clock, in Unix milliseconds

	// Key and Value are set for register writes.
	Key   string
	Value []byte
}

// Since returns the time of an entry or exit, according to its author's wall clock.
func (m *Mutation) Since() time.Time { return time.UnixMilli(m.Wall) }

// An Outcome says what [Document.Join] did with a mutation.
type Outcome uint8

// The outcomes of a join.
const (
	Known     Outcome = iota // it was a duplicate, and nothing changed
	Joined                   // it was new and took full effect
	Overtaken                // it was new but already superseded, so only its removals took effect
)

// A Stamp is a hybrid logical clock timestamp, with Unix milliseconds in the upper 48 bits and a counter in the lower
// 16. Stamps are used to rank concurrent values, never to decide causality.
type Stamp uint64

// Time returns the stamp's physical component.
func (s Stamp) Time() time.Time { return time.UnixMilli(int64(s >> 16)) }

// Counter returns the stamp's logical component, which orders stamps within a millisecond.
func (s Stamp) Counter() int { return int(s & 0xffff) }

// The highest valid stamp and wall time, both in the year 6429.
const (
	maxStamp  Stamp = math.MaxInt64
	maxMillis       = int64(maxStamp >> 16)
)

// millis converts t to Unix milliseconds, clamped to the valid range so that peers accept this node's mutations even if
// its clock is wildly wrong.
func millis(t time.Time) int64 { return min(max(t.UnixMilli(), 0), maxMillis) }

// A clock is a hybrid logical clock (Kulkarni et al. 2014). It never runs backwards, and is never behind a
// stamp that it has observed.
type clock struct{ last Stamp }

// tick returns a stamp that is higher than any issued or observed so far, and no earlier than now, in Unix
// milliseconds. It saturates at maxStamp.
func (c *clock) tick(now int64) Stamp {
	c.last = min(max(c.last+1, Stamp(now)<<16), maxStamp)
	return c.last
}

func (c *clock) observe(s Stamp) { c.last = max(c.last, s) }
