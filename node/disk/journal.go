// Package disk keeps a journal: a sequence of records that survives the end of the process. Both ledgers store the lot
// in a journal, and read it again at their next start.
//
// The journal appends records to files that are called segments. From time to time, its user replaces all records by a
// snapshot, which needs less space. docs/disk.md lists the files. Package persist connects the journal to the ledger
// crdt, and lot/raft/saves.go decides what raft writes. A database such as bbolt would sync twice for each commit.
//
// After its first error, a journal writes nothing more. In particular it never repeats a failed sync: the operating
// system may have dropped the data, and would then report success. A sync that hangs for too long is an error, too.
//
// # Compaction
//
// A snapshot rewrites the whole lot, so the larger the last one was, the more the journal must grow before the next: see
// [Journal.NeedsSnapshot]. [Journal.Compact] seals the current segment with an end record, syncs it and starts segment N.
// Appends continue there while a goroutine writes snapshot N, which also closes with an end record. The older files are
// deleted only once that snapshot is synced, so a crash at any point leaves a complete set.
//
// # Crash recovery
//
// [Open] reads the newest snapshot that has its end record, then every segment from that number on. A record that fails
// its checksum is either a torn write or corruption. To tell them apart, the journal follows each sync with a marker that
// says how much of the segment is durable:
//
//   - A bad record in the durable part, or in any segment but the last, can't be the result of a crash. Open refuses the
//     directory and leaves it untouched, as it does if a segment is missing.
//   - Any other bad record counts as a torn write. Open zeroes it and everything after it, even records that look valid,
//     because unsynced pages can reach the disk in any order.
//
// Truncation removes the markers along with the records, so truncation.go checks the last segment's length as well.
package disk

import (
	"encoding/binary"
	"io/fs"
	"iter"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultSegmentSize = 8 << 20
	// bytesPerVehicle estimates the space that a vehicle needs in a snapshot.
	bytesPerVehicle = 20
)

// Config describes a journal.
type Config struct {
	FS FS
	// Cluster, Node and Ledger say whose journal this is. Open refuses the files of another node.
	Cluster, Node, Ledger string
	// SegmentSize is the minimum number of bytes that the journal appends between two snapshots; 0: 8 MiB.
	SegmentSize int
	// Timeout is how long a sync may hang before the journal fails; 0: a minute.
	Timeout time.Duration
	// AwaitsWrites applies Timeout to the writes of Append, too. Each then costs system calls instead of a copy to mapped
	// memory, because a page fault that hangs stops the whole process.
	AwaitsWrites bool
	// RefusesShort makes Open refuse a segment that has certainly lost its end, instead of setting Journal.ShortFile.
	RefusesShort bool
	// IsUnused reports whether records hold nothing that a user has done. If the files of another cluster, node or
	// ledger have only such records, Open replaces them. It may be nil.
	IsUnused func([]Record) bool
	// Check may refuse the records before Open changes any file. It may be nil.
	Check func([]Record) error
}

// A Journal stores records in a directory. Only one goroutine may call Sync, Compact and Close. The other methods are
// safe for concurrent use.
type Journal struct {
	Config
	TornFile string // the path of the segment from which Open has removed an unfinished write, or ""
	// ShortFile is the path of the latest segment if it may have lost records at its end, and otherwise "".
	ShortFile string
	// The journal calls OnStall, unless it is nil, if a sync has hung for some seconds. Set it before any other call.
	OnStall func(waited time.Duration)

	failure      atomic.Pointer[error] // the first error
	failed       chan struct{}         // closes after the first error
	compaction   sync.WaitGroup
	isCompacting atomic.Bool
	isInHurry    atomic.Bool
	// rotated is not nil between the end of a segment and the beginning of the next one, and closes then. It changes
	// only while mu is locked.
	rotated atomic.Pointer[chan struct{}]

	mu           sync.Mutex
	file         File // the latest segment
	number       int  // the number of the latest segment
	end          int  // where the last record in the latest segment ends
	isDirty      bool // Append was called after the last sync began
	appended     int  // the size of all segments after the latest snapshot
	snapshotSize int
	buffer       []byte
	backlog      []byte // the records that wait for the next segment
}

// Err returns the first error of the journal, or nil. The error is one line that says what the user can do.
func (j *Journal) Err() error {
	if err := j.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Failed returns a channel that closes when Err begins to return an error.
func (j *Journal) Failed() <-chan struct{} { return j.failed }

// Fail stops the journal, unless it has failed already. From then on, Err returns err.
func (j *Journal) Fail(err error) {
	if j.failure.CompareAndSwap(nil, &err) {
		close(j.failed)
	}
}

func (j *Journal) path(name string) string { return filepath.Join(j.FS.String(), name) }

// failIf stops the journal if err is not nil. err comes from an action on the latest segment.
func (j *Journal) failIf(action string, err error) {
	if err != nil {
		j.Fail(explain(action, j.path(fileName(j.number, segmentExt)), err))
	}
}

// Append adds a record, and never waits for a sync. After AwaitWritten, the record survives the death of the process.
// After Sync, it also survives a power cut.
func (j *Journal) Append(r Record) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isDirty = true
	if j.rotated.Load() != nil {
		j.backlog = r.appendTo(j.backlog)
	} else {
		j.append(r)
	}
	return j.Err()
}

// AwaitWritten blocks until the files have all records so far, and returns false if this takes longer than limit. It
// blocks only while Compact begins a new segment, which takes two syncs.
func (j *Journal) AwaitWritten(limit time.Duration) bool {
	rotated := j.rotated.Load()
	if rotated == nil {
		return true
	}
	select {
	case <-*rotated:
		return true
	case <-time.After(limit):
		return false
	}
}

// append writes a record to the latest segment. The caller must hold j.mu.
func (j *Journal) append(r Record) {
	j.buffer = r.appendTo(j.buffer[:0])
	j.write(j.buffer)
	j.appended += len(j.buffer)
	if cap(j.buffer) > j.SegmentSize {
		j.buffer = nil // frees the memory of a rare large record
	}
}

// write writes bytes after the last record, unless the journal has failed.
func (j *Journal) write(b []byte) {
	if j.Err() == nil && len(b) > 0 {
		j.failIf("write", j.writeSegment(b, int64(j.end)))
		j.end += len(b)
	}
}

// Sync blocks until all records so far are on the disk. Meanwhile, other goroutines can append more records.
func (j *Journal) Sync() error {
	j.mu.Lock()
	end := j.end
	isDirty := j.isDirty
	j.isDirty = false
	j.mu.Unlock()
	if isDirty && j.Err() == nil {
		j.failIf("sync", j.await(j.file.Sync))
		j.mu.Lock()
		j.append(Record{kindSynced, binary.LittleEndian.AppendUint64(nil, uint64(end))})
		j.mu.Unlock()
	}
	j.failIf("write", j.await(j.file.Check))
	return j.Err()
}

// NeedsSnapshot reports whether a snapshot would be worth its cost, for a lot with this number of vehicles. For this,
// the journal must have grown enough since the last snapshot, and must be larger than a new snapshot would be.
func (j *Journal) NeedsSnapshot(vehicles int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.IsCompacting() && j.appended > j.SegmentSize+j.snapshotSize/4 && j.snapshotSize+j.appended > vehicles*bytesPerVehicle
}

// IsCompacting reports whether the journal still writes the snapshot of the last call of Compact.
func (j *Journal) IsCompacting() bool { return j.isCompacting.Load() }

// Compact replaces all records so far by the records of a snapshot. It begins a new segment, and returns. Another
// goroutine then reads the snapshot, writes it to the disk, and removes the older files. If an earlier snapshot is not
// complete yet, Compact waits for it first.
func (j *Journal) Compact(snapshot iter.Seq[Record]) {
	j.compaction.Wait()
	_ = j.Sync() // shortens the sync in rotateSegment, for which AwaitWritten waits
	rotated := make(chan struct{})
	j.mu.Lock()
	j.append(Record{Kind: kindEnd})
	j.rotated.Store(&rotated)
	j.mu.Unlock()
	j.rotateSegment()
	j.mu.Lock()
	j.write(j.backlog)
	j.appended = len(j.backlog)
	j.backlog = nil
	j.rotated.Store(nil)
	j.mu.Unlock()
	close(rotated)
	if j.Err() != nil {
		return
	}
	number := j.number
	j.isCompacting.Store(true)
	j.compaction.Go(func() {
		defer j.isCompacting.Store(false)
		j.writeSnapshot(number, snapshot)
	})
}

// rotateSegment syncs the latest segment, and then creates the next one. The caller must have appended a record of the
// kind kindEnd, and no other goroutine may write to the segment meanwhile.
func (j *Journal) rotateSegment() {
	if j.Err() == nil {
		j.failIf("sync", j.await(j.file.Sync))
	}
	if j.Err() != nil {
		return
	}
	j.number++
	next, err := j.openFile(fileName(j.number, segmentExt))
	if err != nil {
		j.failIf("create", err)
		return
	}
	_ = j.file.Close() // its records are on the disk
	j.file = next
	j.end = 0
}

// writeSnapshot writes a snapshot, and then removes the files that it replaces.
func (j *Journal) writeSnapshot(number int, snapshot iter.Seq[Record]) {
	name := fileName(number, snapshotExt)
	size, err := j.writeFile(name, func(yield func([]byte) bool) {
		for r := range snapshot {
			if !yield(r.appendTo(nil)) {
				return
			}
		}
		yield(Record{Kind: kindEnd}.appendTo(nil))
	})
	if err != nil {
		j.Fail(err)
		_ = j.await(func() error { return j.FS.Remove(name) }) // frees the space; the older files still have everything
		return
	}
	j.mu.Lock()
	j.snapshotSize = size
	j.mu.Unlock()
	names, _ := j.FS.Names()
	for _, name := range names {
		if n, _ := parseFileName(name); n > 0 && n < number {
			_ = j.await(func() error { return j.FS.Remove(name) }) // Open ignores a file that remains; the next snapshot tries again
		}
	}
}

// writeFile writes the parts to a file, syncs the file, and returns its size.
func (j *Journal) writeFile(name string, parts iter.Seq[[]byte]) (size int, err error) {
	f, err := j.openFile(name)
	if err != nil {
		return 0, explain("create", j.path(name), err)
	}
	defer f.Close()
	for part := range parts {
		if err := j.awaitWrite(f.WriteAt, part, int64(size)); err != nil {
			return 0, explain("write", j.path(name), err)
		}
		size += len(part)
	}
	if err := j.await(f.Sync); err != nil {
		return 0, explain("sync", j.path(name), err)
	}
	return size, nil
}

// Close waits for a snapshot that is not complete yet, syncs all records, and closes the journal. It returns the first
// error that the journal has had.
func (j *Journal) Close() error {
	j.compaction.Wait()
	err := j.Sync()
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.await(j.file.Close) // its records are on the disk, or err says why they are not
	j.file = closedFile{j.file}
	return err
}

// A closedFile refuses writes, because its memory is no longer mapped.
type closedFile struct{ File }

func (closedFile) WriteAt([]byte, int64) (int, error) { return 0, fs.ErrClosed }
