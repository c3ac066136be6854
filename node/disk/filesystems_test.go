//go:build unix

package disk

import (
	"testing"

	"parking/node/fulldisk"
)

// CIFS and FUSE may interrupt any call. Here they interrupt each one once.
func TestInterruptedCalls(t *testing.T) {
	fault := fulldisk.Fault{
		Calls: []string{"openat", "flock", "mmap", "pwrite64", "fsync", "fdatasync", "faccessat"},
		Error: "EINTR",
		When:  "1+2",
		Files: []string{"", formatFile, fileName(1, segmentExt)},
	}
	fulldisk.Inject(t, fault, func(path string) {
		dir, j := openDir(t, path)
		fill(t, j, 1, 3)
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		if _, count := mustOpen(t, dir); count != 3 {
			t.Errorf("the count is %d, want 3", count)
		}
	})
}

// A second fdatasync would succeed, although the first one may have dropped the data.
func TestFailedSyncIsNotRepeated(t *testing.T) {
	fault := fulldisk.Fault{Calls: []string{"fdatasync"}, Error: "EIO", When: "1", Files: []string{fileName(1, segmentExt)}}
	fulldisk.Inject(t, fault, func(path string) {
		dir, err := OpenDir(path)
		if err == nil {
			_, _, err = open(dir)
		}
		wantLine(t, err, "cannot sync "+path, "input/output error")
	})
}
