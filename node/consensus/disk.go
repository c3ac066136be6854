package consensus

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"parking/lot/raft"
	"parking/node/disk"
)

// The kinds of records in the journal.
const (
	kindRaft = 'R' // a record of package raft
	kindName = 'N' // the ID of a member, followed by the name of its node
)

// A journalDisk implements raft.Disk with a journal. It also stores the names of the members, so that the next process
// can say which voters are missing.
type journalDisk struct {
	journal   *disk.Journal
	transport *transport
	vehicles  func() int
}

// Append implements raft.Disk.
func (d journalDisk) Append(record []byte, mustSync bool) error {
	for _, name := range d.transport.takeUnsavedNames() {
		_ = d.journal.Append(name) // after an error, the next call fails, too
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

// decodeName reads the result of nameRecord. ok is false for other records.
func decodeName(r disk.Record) (id raft.ID, name string, ok bool) {
	if r.Kind != kindName || len(r.Data) <= 8 {
		return 0, "", false
	}
	return binary.LittleEndian.Uint64(r.Data), string(r.Data[8:]), true
}

// setName stores the name of a member. The caller must hold t.mu.
func (t *transport) setName(id raft.ID, name string) {
	if t.memberNames[id] != name && t.Journal != nil {
		t.unsavedNames = append(t.unsavedNames, nameRecord(id, name))
	}
	t.memberNames[id] = name
}

// takeUnsavedNames returns a record for each name that this node has learned since the last call.
func (t *transport) takeUnsavedNames() (records []disk.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	records = t.unsavedNames
	t.unsavedNames = nil
	return records
}

// allNames returns a record for each name that this node knows.
func (t *transport) allNames() (records []disk.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(t.memberNames)) {
		records = append(records, nameRecord(id, t.memberNames[id]))
	}
	return records
}

// Recover reads the records of the journal. This node takes over the ID and the log of its last process, and fills the
// replica with the confirmed changes. The caller must call Recover before Run.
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

// CheckOwner returns an error if the records in the directory dir are those of another node than self. With a copy of
// such records, two nodes would vote and write under one ID, and each would take the answers to the other for its own.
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
		return fmt.Errorf("%s has the log of %.40s, although its file \"format\" names another node; two nodes must not share a log, so "+
			"give the directory its old name, or, if it is a copy, start %s with an empty directory", dir, owner, self)
	}
	return nil
}
