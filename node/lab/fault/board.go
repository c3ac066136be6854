package fault

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"parking/node/core/cluster"
)

// A Board is a key-value store shared by the nodes on one machine. Its entries, called notes, outlive their author. A
// note's name starts with the incarnation of the process it describes, as 16 hex digits, and the board may discard the
// note once that process exits. A node uses its node.Directory if that implements Board.
type Board interface {
	// Post adds or replaces a note, or removes it if text is nil.
	Post(name string, text []byte) error
	// Notes returns all notes, keyed by name.
	Notes() map[string][]byte
}

// Processes is an optional interface of node.Directory for inspecting local processes.
type Processes interface {
	// IsStopped reports whether the process is suspended by a signal. isKnown is false if the OS can't tell.
	IsStopped(pid int) (isStopped, isKnown bool)
}

// An identifier is a Board that can recognize a paused process after it has dropped out of the list of neighbours, which
// happens when the cookie is rotated or its files are deleted.
type identifier interface {
	// StartTime returns an opaque token for detecting PID reuse, or "" if the process has exited. isKnown is false if
	// the OS can't tell.
	StartTime(pid int) (start string, isKnown bool)
	// ClusterID identifies this node's cluster name and current cookie.
	ClusterID() string
	// Everyone returns all nodes on this machine, regardless of cookie.
	Everyone() []cluster.Neighbour
}

// noIdentifier is the fallback for a plain Board, where only the neighbour list shows which processes exist.
type noIdentifier struct{}

func (noIdentifier) StartTime(int) (string, bool)  { return "", false }
func (noIdentifier) Everyone() []cluster.Neighbour { return nil }
func (noIdentifier) ClusterID() string             { return "" }

// A MemoryBoard is a [Board] for nodes that share a process. The zero value is empty and safe for concurrent use.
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

// keepsNote names the note by which a process advertises that it knows of a --keep fault.
func keepsNote(incarnation uint64) string { return fmt.Sprintf("%016x-keeps", incarnation) }

// postKeeps posts or removes our keepsNote; see [Guard.AskNeighbours]. The caller must hold c.mu.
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
