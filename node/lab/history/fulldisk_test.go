package history

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"parking/node/disk/mapped"
	"parking/node/testkit/fulldisk"
)

// A segment must allocate disk space before the log uses it. The log writes to mapped memory, so a full disk would
// otherwise kill the process.
func TestSegmentOnFullDisk(t *testing.T) {
	const growthSize = mapped.GrowthSize
	for name, c := range map[string]struct {
		spare uint64
		want  error
	}{"almost full": {1, mapped.ErrAlmostFull}, "full": {0, syscall.ENOSPC}} {
		t.Run(name, func(t *testing.T) {
			fulldisk.Run(t, 3*growthSize+growthSize/2, func(d *fulldisk.Disk) {
				archive := NewDir(d.Dir, "g")
				archive.reservedSpace = c.spare
				s, err := archive.Begin(larry, 0)
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				if err := s.Room(1); err != nil {
					t.Fatal(err)
				}
				d.Fill()
				for i := range growthSize {
					s.Bytes()[i] = 1
				}
				size := func() int64 {
					info, err := os.Stat(archive.segmentPath(larry, 0))
					if err != nil {
						t.Fatal(err)
					}
					return info.Size()
				}
				if err := s.Room(growthSize + 1); !errors.Is(err, c.want) || size() != growthSize {
					t.Errorf("on a full disk: %v, want %v; the file has %d bytes", err, c.want, size())
				}
				d.Free()
				if err := s.Room(4 * growthSize); !errors.Is(err, c.want) || size() != 3*growthSize {
					t.Errorf("on a disk that becomes full: %v, want %v; the file has %d bytes", err, c.want, size())
				}
				s.Bytes()[3*growthSize-1] = 1
			})
		})
	}
}
