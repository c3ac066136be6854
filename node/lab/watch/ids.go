package watch

import (
	"fmt"
	"strconv"
	"time"

	"parking/lot"
)

// Millis is a time in milliseconds since 1970, with fractions.
type Millis float64

func millis(t time.Time) Millis {
	if t.IsZero() {
		return 0
	}
	return Millis(float64(t.UnixMicro()) / 1000)
}

// MarshalJSON writes the time without an exponent.
func (m Millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(make([]byte, 0, len("1700000000000.001")), float64(m), 'f', -1, 64), nil
}

// A FaultID identifies a fault. In JSON it is a number that JavaScript can represent exactly.
type FaultID uint64

func faultID(id uint64) FaultID { return FaultID(id >> 11) }

// shortDigest returns the first 32 bits of a replica's digest.
func shortDigest(d [16]byte) string { return fmt.Sprintf("%x", d[:4]) }

// contentID identifies what users see of a lot: its vehicles, and the number of spaces. Unlike the digest, it does not
// depend on the gates.
func contentID(vehicles [16]byte, spaces int) string {
	return fmt.Sprintf("%s/%d", shortDigest(vehicles), spaces)
}

// lifeID identifies a process of a node, as in "larry/3f9ac201".
func lifeID(h lot.Host) string { return fmt.Sprintf("%s/%08x", h.Node, h.Incarnation>>32) }

// DotID identifies a change, as in "larry/3f9ac201:5".
func DotID(id lot.ChangeID) string { return fmt.Sprintf("%s:%d", lifeID(id.Host), id.Seq) }
