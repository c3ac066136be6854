package crdt

import (
	"errors"
	"fmt"
	"slices"

	"parking/lot"
	"parking/lot/spans"
	"parking/lot/wire"
)

var (
	// ErrMalformed is the error for a message that no correct node sends.
	ErrMalformed = errors.New("crdt: malformed message")

	// ErrNewer is the error for a message with mutations of a kind that only newer programs know.
	ErrNewer = errors.New("crdt: changes of a kind that this version of parking does not know; upgrade this node")

	// ErrForged is the error for a message with a mutation that names the receiving replica as its author,
	// although that replica never made it. ErrForged wraps ErrMalformed.
	ErrForged = fmt.Errorf("%w: forged", ErrMalformed)

	// ErrInvalid is the error for a message with an invalid value, such as a plate with a line break. Decode counts
	// such a value as removed. So a later version of the program that allows more values must not write them while the
	// cluster still has nodes with an earlier version.
	ErrInvalid = errors.New("crdt: a value that no lot may hold was left out")
)

// Joinable reports whether the caller should join the mutations that Decode returned together with err. The result is
// true if err is nil, and also if Decode has only left out some values.
func Joinable(err error) bool {
	return err == nil || errors.Is(err, ErrNewer) || errors.Is(err, ErrInvalid)
}

// The maximum sizes of a register's key and value, in bytes.
const (
	MaxKey   = 64
	MaxValue = 256
)

// maxReplicas limits the number of replicas in one message.
const maxReplicas = 1 << 16

// malformed returns an error that wraps ErrMalformed and has a formatted text.
func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

// DecodeReplica returns the replica with this name and incarnation, or an error if the name is invalid.
func DecodeReplica(node string, incarnation uint64) (Replica, error) {
	if !lot.ValidName(node) {
		return Replica{}, malformed("node name %.40q", node)
	}
	return NewReplica(node, incarnation), nil
}

// EncodeVersion converts a version, which says what a replica has seen, to a message for other nodes.
func EncodeVersion(v Version) *wire.Version {
	w := &wire.Version{}
	for rep, s := range v.Seen() {
		w.Rows = append(w.Rows, &wire.Version_Row{
			Replica: &wire.Replica{Node: rep.Node(), Incarnation: rep.Incarnation()},
			Max:     s.Max(),
			Cloud:   slices.AppendSeq(make([]uint64, 0, s.Cloud().Size()), s.Cloud().Each),
		})
	}
	return w
}

// DecodeVersion checks a message from another node and converts it to a version.
func DecodeVersion(w *wire.Version) (Version, error) {
	if len(w.GetRows()) > maxReplicas {
		return Version{}, malformed("%d replicas", len(w.GetRows()))
	}
	v := Version{seqs: make(map[Replica]spans.Set, len(w.GetRows()))}
	for _, wr := range w.GetRows() {
		rep, err := DecodeReplica(wr.GetReplica().GetNode(), wr.GetReplica().GetIncarnation())
		if err != nil {
			return Version{}, err
		}
		if _, twice := v.seqs[rep]; twice {
			return Version{}, malformed("%v twice in a version", rep)
		}
		last := wr.GetMax()
		isEmpty := last == 0 && len(wr.GetCloud()) == 0
		if last > MaxSeq || isEmpty {
			return Version{}, malformed("maximum %d of %v", last, rep)
		}
		var s spans.Set
		if last > 0 {
			s = spans.Set{{First: 1, Last: last}}
		}
		last++ // the cloud must begin after a gap, so it cannot contain max+1
		for _, seq := range wr.GetCloud() {
			if seq <= last || seq > MaxSeq {
				return Version{}, malformed("%d after %d in the cloud of %v", seq, last, rep)
			}
			s.Insert(seq)
			last = seq
		}
		v.seqs[rep] = s
	}
	return v, nil
}
