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
	// ErrMalformed indicates a message that no correct node would send.
	ErrMalformed = errors.New("crdt: malformed message")

	// ErrNewer indicates that a message contains a kind of mutation introduced by a newer version of parking.
	ErrNewer = errors.New("crdt: changes of a kind that this version of parking does not know; upgrade this node")

	// ErrForged indicates a dot that is attributed to the receiving replica but was never issued by it. It wraps
	// [ErrMalformed].
	ErrForged = fmt.Errorf("%w: forged", ErrMalformed)

	// ErrInvalid indicates a well-formed message with an invalid value, such as a plate containing a newline. [Decode]
	// treats such a value as removed, so a future version that allows more values must not write them until every node
	// has been upgraded.
	ErrInvalid = errors.New("crdt: a value that no lot may hold was left out")
)

// Joinable reports whether the mutations that [Decode] returned along with err should be joined. They should if err is
// nil or only means that some values were skipped.
func Joinable(err error) bool {
	return err == nil || errors.Is(err, ErrNewer) || errors.Is(err, ErrInvalid)
}

// The maximum sizes of a register's key and value, in bytes.
const (
	MaxKey   = 64
	MaxValue = 256
)

// maxReplicas is the most replicas that a received version or delta may list.
const maxReplicas = 1 << 16

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

// DecodeReplica is like [NewReplica] for untrusted input. It returns [ErrMalformed] if the name is invalid.
func DecodeReplica(node string, incarnation uint64) (Replica, error) {
	if !lot.ValidName(node) {
		return Replica{}, malformed("node name %.40q", node)
	}
	return NewReplica(node, incarnation), nil
}

// EncodeVersion converts v to its wire form, a version vector and a dot cloud.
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

// DecodeVersion is the inverse of [EncodeVersion]. It validates w, and all its errors wrap [ErrMalformed].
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
		last++ // the cloud starts after a gap, so it can't contain max+1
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
