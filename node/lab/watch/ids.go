package watch

import (
	"fmt"
	"strconv"
	"time"

	"parking/lot"
)

// Millis is a Unix time in fractional milliseconds.
type Millis float64

func millis(t time.Time) Millis {
	if t.IsZero() {
		return 0
	}
	return Millis(float64(t.UnixMicro()) / 1000)
}

// MarshalJSON encodes m without an exponent.
func (m Millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(make([]byte, 0, len("1700000000000.001")), float64(m), 'f', -1, 64), nil
}

// A FaultID is a fault's ID, shortened to 53 bits so that JavaScript can represent it exactly.
type FaultID uint64

func faultID(id uint64) FaultID { return FaultID(id >> 11) }

func shortDigest(d [16]byte) string { return fmt.Sprintf("%x", d[:4]) }

// contentID fingerprints the user-visible part of a lot: its vehicles and capacity. Unlike the digest, it ignores gates.
func contentID(vehicles [16]byte, spaces int) string {
	return fmt.Sprintf("%s/%d", shortDigest(vehicles), spaces)
}

// lifeID formats a node's name and incarnation, as in "larry/3f9ac201".
func lifeID(h lot.Host) string { return fmt.Sprintf("%s/%08x", h.Node, h.Incarnation>>32) }

// DotID formats a change's ID as it appears in events, such as "larry/3f9ac201:5".
func DotID(id lot.ChangeID) string { return fmt.Sprintf("%s:%d", lifeID(id.Host), id.Seq) }
