package fault

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"parking/node/core/cluster"
)

// A Board has the notes that the nodes of one computer share. A note outlives the process that has posted it. Its name
// begins with the incarnation of the process that it is about, as 16 hexadecimal digits; after the end of that process,
// the board may drop it. A node uses its node.Directory as the board, if that has these methods.
type Board interface {
	// Post adds or replaces a note, or removes it if text is nil.
	Post(name string, text []byte) error
	// Notes returns the notes by their names.
	Notes() map[string][]byte
}

// Processes tells the state of the processes of a computer. A node asks its node.Directory, if that has this method.
type Processes interface {
	// IsStopped reports whether a signal has stopped the process. isKnown is false if the system does not tell.
	IsStopped(pid int) (isStopped, isKnown bool)
}

// An identifier is a Board that can recognize a paused process after it has dropped out of the list of neighbours, which
// happens when the cookie is rotated or its files are deleted.
type identifier interface {
	// StartTime returns an opaque value that tells a process from later ones with the same ID, or "" if it has exited.
	// isKnown is false if the system does not tell.
	StartTime(pid int) (start string, isKnown bool)
	// ClusterID returns a value that is the same for all nodes with this node's cluster name and current cookie.
	ClusterID() string
	// Everyone returns all nodes of this computer, whatever their cookie.
	Everyone() []cluster.Neighbour
}

// noIdentifier stands in for a Board that is not an identifier. Only the list of neighbours then shows who exists.
type noIdentifier struct{}

func (noIdentifier) StartTime(int) (string, bool)  { return "", false }
func (noIdentifier) Everyone() []cluster.Neighbour { return nil }
func (noIdentifier) ClusterID() string             { return "" }

// A MemoryBoard is a Board for nodes in one process. The zero value has no notes, and is safe for concurrent use.
type MemoryBoard struct {
	mu    sync.Mutex
	notes map[string][]byte
}

// Post implements Board.
func (b *MemoryBoard) Post(name string, text []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.notes == nil {
		b.notes = make(map[string][]byte)
	}
	if text == nil {
		delete(b.notes, name)
	} else {
		b.notes[name] = text
	}
	return nil
}

// Notes implements Board.
func (b *MemoryBoard) Notes() map[string][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.notes)
}

// keepsNote returns the name of the note which says that a process knows of a fault with Keep.
func keepsNote(incarnation uint64) string { return fmt.Sprintf("%016x-keeps", incarnation) }

// postKeeps tells the nodes that start on this computer whether they must ask this one. The caller must hold c.mu.
func (c *Controller) postKeeps() {
	isKeeping := slices.ContainsFunc(c.active(), func(r record) bool { return r.Keep })
	if isKeeping == c.isKeeping {
		return
	}
	c.isKeeping = isKeeping
	var text []byte
	if isKeeping {
		text = []byte(c.cfg.Self + "\n")
	}
	c.post(keepsNote(c.cfg.Bus.Self.Incarnation), text)
}

func (c *Controller) post(name string, text []byte) {
	if err := c.cfg.Board.Post(name, text); err != nil {
		c.cfg.Log.Warn("cannot share a fault with the nodes of this host", "err", err)
	}
}
