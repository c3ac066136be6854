//go:build unix

package history

import (
	"errors"
	"math"
	"testing"

	"parking/node/fulldisk"
	"parking/node/mapped"
)

// firstSegment is the name of the first file of larry's history in the cluster g.
var firstSegment = NewDir("", "g").segmentPath(larry, 0)

// CIFS and FUSE may interrupt any call. Here they interrupt each one once.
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
		s.Spare = math.MaxUint64 >> 1 // more bytes than any disk has
		if err := s.Room(mapped.GrowthSize + 1); !errors.Is(err, mapped.ErrAlmostFull) {
			t.Errorf("on a disk that is almost full: %v", err)
		}
	})
}

// A file system that reports no size is not full. A tmpfs without a limit is one of them.
func TestDiskWithoutSize(t *testing.T) {
	fulldisk.Run(t, 0, func(d *fulldisk.Disk) {
		l, err := NewLog(NewDir(d.Dir, "g"), larry, "crdt")
		if err := errors.Join(err, l.Close()); err != nil {
			t.Error(err)
		}
	})
}
