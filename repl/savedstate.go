package repl

import (
	"hash/maphash"
	"sync"

	"parking/lot"
	"parking/node"
)

// lotFingerprint identifies what a saved file holds. Unlike a digest, it doesn't change when a gate moves.
type lotFingerprint struct {
	spaces, gates int
	entries       uint64 // the sum of their hashes, so order doesn't matter
}

var entrySeed = maphash.MakeSeed()

func fingerprintOf(r node.Reading, gates int) lotFingerprint {
	type entry struct {
		plate lot.Plate
		gate  lot.GateID
		node  string
		since int64
	}
	fingerprint := lotFingerprint{spaces: r.Spaces.Total, gates: gates}
	for m := range r.Entries {
		fingerprint.entries += maphash.Comparable(entrySeed, entry{m.Plate, m.Gate, m.Dot.Replica.Node(), m.Wall})
	}
	return fingerprint
}

// savedState remembers the lot that was last saved or loaded, so that the node can exit without a warning.
//
// A terminal reports only the digest of what it has saved. The node can translate that digest if it had it at the start
// or the end of the save. Otherwise the lot counts as unsaved, which errs on the safe side.
type savedState struct {
	mu               sync.Mutex
	fingerprint      lotFingerprint // zero until the first save or load
	startDigest      string
	startFingerprint lotFingerprint
}

// begin is called before a terminal reads the lot to save it.
func (s *savedState) begin(n Node) {
	r := n.Read()
	fingerprint := fingerprintOf(r, n.Gates())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startDigest = digestHex(r.Digest)
	s.startFingerprint = fingerprint
}

// finish is called once a file holds the lot with the given digest.
func (s *savedState) finish(n Node, digest string) {
	r := n.Read()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch digest {
	case s.startDigest:
		s.fingerprint = s.startFingerprint
	case digestHex(r.Digest):
		s.fingerprint = fingerprintOf(r, n.Gates())
	}
}

func (s *savedState) set(fingerprint lotFingerprint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fingerprint = fingerprint
}

// IsSaved reports whether r has the same vehicles and settings as the file that was last saved or loaded at this node.
func (e *Engine) IsSaved(r node.Reading) bool {
	e.saved.mu.Lock()
	defer e.saved.mu.Unlock()
	if e.saved.fingerprint == (lotFingerprint{}) {
		return false
	}
	return e.saved.fingerprint == fingerprintOf(r, e.Node.Gates())
}
