//go:build unix

package history

import (
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"parking/node/disk/mapped"
	"parking/node/testkit/fulldisk"
)

// firstSegment is the file name of larry's first segment in cluster g.
var firstSegment = NewDir("", "g").segmentPath(larry, 0)

// CIFS and FUSE may interrupt any system call, so the log must retry on EINTR. Here each flock, mmap and fstatfs call
// fails once.
func TestInterruptedCalls(t *testing.T) {
	fault := fulldisk.Fault{Calls: []string{"flock", "mmap", "fstatfs"}, Error: "EINTR", When: "1+2", Files: []string{firstSegment}}
	fulldisk.Inject(t, fault, func(dir string) {
		archive := NewDir(dir, "g")
		l, err := NewLog(archive, larry, "crdt")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if stored, err := archive.Stored(); err != nil || len(stored) != 1 || !stored[0].Alive {
			t.Errorf("the archive has %+v, %v; want one log of a live process", stored, err)
		}
		s := l.segments[0].(*mapped.File)
		s.Spare = math.MaxUint64 >> 1 // more than any disk holds
		if err := s.Room(mapped.GrowthSize + 1); !errors.Is(err, mapped.ErrAlmostFull) {
			t.Errorf("on a disk that is almost full: %v", err)
		}
	})
}

// A file system that reports no size, such as an unlimited tmpfs, must not be treated as full.
func TestDiskWithoutSize(t *testing.T) {
	fulldisk.Run(t, 0, func(d *fulldisk.Disk) {
		l, err := NewLog(NewDir(d.Dir, "g"), larry, "crdt")
		if err := errors.Join(err, l.Close()); err != nil {
			t.Error(err)
		}
	})
}

func TestMappingRefused(t *testing.T) {
	fault := fulldisk.Fault{Calls: []string{"mmap"}, Error: "ENODEV", When: "1+", Files: []string{firstSegment}}
	fulldisk.Inject(t, fault, func(dir string) {
		const want = "refuses shared memory mappings (mmap: no such device); set PARKING_RUNTIME_DIR to"
		_, err := NewLog(NewDir(dir, "g"), larry, "crdt")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), dir) || strings.Contains(err.Error(), "\n") {
			t.Errorf("the error is %v, want one line with the path and %q", err, want)
		}
	})
}

// checkStoppedLog writes two records, calls stop to make further writes hit a memory fault, and writes three more. The
// log must count those three as missing, and its files must still show a loss after Close.
func checkStoppedLog(t *testing.T, dir string, stop func(*Log)) {
	t.Helper()
	archive := NewDir(dir, "g")
	l, err := NewLog(archive, larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 5; i++ {
		if l.Add(Record{Kind: Entered, First: i, Last: i, Plate: "ABC 123"}); i == 2 {
			stop(l)
		}
	}
	now := time.Now().Truncate(time.Microsecond)

	h, ok := Read(l.Segments())
	if !ok {
		t.Error("reading the running log after the fault: ok = false, want true")
	}
	if got := h.Records.Len(); got != 2 {
		t.Errorf("the running log has %d records, want the 2 written before the fault", got)
	}
	if h.Missing != 3 {
		t.Errorf("the running log reports %d missing records, want the 3 added after the fault", h.Missing)
	}
	if !h.Damaged {
		t.Error("the running log has Damaged = false after the fault, want true")
	}
	if h.LastSeen.Before(now) {
		t.Errorf("the running log has LastSeen = %v after the fault, want %v or later", h.LastSeen, now)
	}

	stored, err := archive.Stored()
	if err := errors.Join(err, l.Close()); err != nil || len(stored) != 1 {
		t.Fatalf("the archive has %v, %v", stored, err)
	}
	if h, ok := Read(stored[0].Segments()); !ok || h.Records.Len() != 2 || h.Missing == 0 || !h.Damaged {
		t.Errorf("the stored log has %d records, and lacks %d", h.Records.Len(), h.Missing)
	}
}

func TestFullBtrfs(t *testing.T) {
	fulldisk.RunOnBtrfs(t, func(d *fulldisk.Disk) { checkStoppedLog(t, d.Dir, func(*Log) { d.Fill() }) })
}

// Writing to a mapped file on a full btrfs causes a memory fault, which the test simulates with a read-only mapping.
// The log must survive, whether the first failed write is a record or a heartbeat.
func TestWritesFault(t *testing.T) {
	for _, first := range []func(*Log){func(*Log) {}, (*Log).Heartbeat} {
		checkStoppedLog(t, t.TempDir(), func(l *Log) {
			if err := unix.Mprotect(l.segments[0].Bytes(), unix.PROT_READ); err != nil {
				t.Fatal(err)
			}
			first(l)
		})
	}
}

// If another program truncates the file, even reading the mapping causes a memory fault. The log must report damage
// rather than crash.
func TestSegmentShortenedFromOutside(t *testing.T) {
	archive := newDir(t)
	l, err := NewLog(archive, larry, "crdt")
	if err := errors.Join(err, os.Truncate(archive.segmentPath(larry, 0), 0)); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	l.Add(Record{Kind: Ended})
	if h, _ := Read(l.Segments()); !h.Damaged {
		t.Error("the history does not show the loss")
	}
}
