package consensus

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"parking/node/consensus/raft"
	"parking/node/disk"
)

// Kinds of journal record.
const (
	kindRaft = 'R' // an opaque record from package raft
	kindName = 'N' // a member's ID, then its node's name
)

// A journalDisk implements raft.Disk on top of a journal. It also stores the members' names, so that after a restart
// the node can tell the user which voters are missing.
type journalDisk struct {
	journal   *disk.Journal
	transport *transport
	vehicles  func() int // number of vehicles in the lot; set in New
}

// Append implements raft.Disk.
func (d journalDisk) Append(record []byte, mustSync bool) error {
	for _, name := range d.transport.takeUnsavedNames() {
		_ = d.journal.Append(name) // errors are sticky, so the Append below reports them
	}
	err := d.journal.Append(disk.Record{Kind: kindRaft, Data: record})
	if err == nil && mustSync {
		err = d.journal.Sync()
	}
	return err
}

// NeedsSnapshot implements raft.Disk.
func (d journalDisk) NeedsSnapshot() bool { return d.journal.NeedsSnapshot(d.vehicles()) }

// Compact implements raft.Disk.
func (d journalDisk) Compact(encode func() []byte) {
	d.journal.Compact(func(yield func(disk.Record) bool) {
		records := d.transport.allNames()
		records = append(records, disk.Record{Kind: kindRaft, Data: encode()})
		slices.Values(records)(yield)
	})
}

func nameRecord(id raft.ID, name string) disk.Record {
	return disk.Record{Kind: kindName, Data: append(binary.LittleEndian.AppendUint64(nil, id), name...)}
}

// decodeName is the inverse of nameRecord. ok is false for any other record.
func decodeName(r disk.Record) (id raft.ID, name string, ok bool) {
	if r.Kind != kindName || len(r.Data) <= 8 {
		return 0, "", false
	}
	return binary.LittleEndian.Uint64(r.Data), string(r.Data[8:]), true
}

// setName records a member's name and, if it is new, queues it for the journal. The caller must hold t.mu.
func (t *transport) setName(id raft.ID, name string) {
	if t.memberNames[id] != name && t.Journal != nil {
		t.unsavedNames = append(t.unsavedNames, nameRecord(id, name))
	}
	t.memberNames[id] = name
}

func (t *transport) takeUnsavedNames() (records []disk.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	records = t.unsavedNames
	t.unsavedNames = nil
	return records
}

func (t *transport) allNames() (records []disk.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(t.memberNames)) {
		records = append(records, nameRecord(id, t.memberNames[id]))
	}
	return records
}

// Recover restores the Raft ID and log of this node's previous process from the journal's records, and applies the
// committed entries to the replica. It must be called before [Ledger.Run].
func (l *Ledger) Recover(records []disk.Record) error {
	var log [][]byte
	for _, r := range records {
		switch id, name, isName := decodeName(r); {
		case r.Kind == kindRaft:
			log = append(log, r.Data)
		case isName:
			l.transport.memberNames[id] = name
		default:
			return disk.ErrUnknownKind
		}
	}
	return l.loop.Recover(log)
}

// CheckOwner returns an error if the records, read from dir, belong to a node other than self. This guards against
// copied data directories: two nodes with one Raft ID would both vote and write under it, and mistake each other's
// replies for their own.
func CheckOwner(records []disk.Record, dir, self string) error {
	isOwn := make(map[raft.ID]bool)
	for _, r := range records {
		if r.Kind == kindRaft {
			isOwn[raft.WriterOf(r.Data)] = true
		}
	}
	owner := ""
	for _, r := range records {
		if id, name, ok := decodeName(r); ok && isOwn[id] && owner != self {
			owner = name
		}
	}
	if owner != "" && owner != self {
		return fmt.Errorf(`%s has the log of %.40s, but its "format" file names another node; two nodes must not share a log, so `+
			"rename the directory back or, if it is a copy, start %s with an empty directory", dir, owner, self)
	}
	return nil
}
