//go:build unix

package disk

import (
	"errors"
	"path/filepath"
	"testing"

	"parking/node/testkit/fulldisk"
)

// On CIFS and FUSE, any system call may fail with EINTR, so the calls listed here must be retried. "1+2" injects EINTR
// into every second call.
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

// A failed fdatasync must not be retried. The retry would succeed even though the first call may have dropped the data.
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

// On a copy-on-write file system, preallocating a segment with zeros reserves no space, so any append can hit a full
// disk. The journal must report that clearly.
func TestFullBtrfs(t *testing.T) {
	fulldisk.RunOnBtrfs(t, func(d *fulldisk.Disk) {
		dir, j := openDir(t, filepath.Join(d.Dir, "larry"))
		fill(t, j, 1, 3)
		d.Fill()
		wantLine(t, j.Append(numberRecord('+', 4)), dir.path, "no space left on device; free some space")
		_ = j.Close()
		d.Free()
		if _, count := mustOpen(t, dir); count != 3 {
			t.Errorf("the count is %d, want 3", count)
		}
	})
}

// File systems that don't support shared mappings make mmap fail with various errnos, and the error must then suggest
// another file system. ENOMEM and EIO need different advice.
func TestMappingFails(t *testing.T) {
	refused := []string{"its file system refuses shared memory mappings", "; give --data a directory on another file system"}
	for errno, want := range map[string][]string{
		"ENODEV":     refused,
		"EINVAL":     refused,
		"EACCES":     refused,
		"EPERM":      refused,
		"ENOSYS":     refused,
		"EOPNOTSUPP": refused,
		"ENOMEM":     {"the process may not map more memory", "ulimit -v"},
		"EIO":        {"input/output error; check the disk"},
	} {
		t.Run(errno, func(t *testing.T) {
			fault := fulldisk.Fault{Calls: []string{"mmap"}, Error: errno, When: "1+", Files: []string{fileName(1, segmentExt)}}
			fulldisk.Inject(t, fault, func(path string) {
				dir, err := OpenDir(path)
				if err == nil {
					_, _, err = open(dir)
				}
				wantLine(t, err, append(want, path)...)
			})
		})
	}
}

// If files can't be locked, the directory lock must still keep a second process out. If the directory can't be locked,
// the error must say so.
func TestFileSystemWithoutLocks(t *testing.T) {
	for _, errno := range []string{"ENOLCK", "ENOSYS", "EOPNOTSUPP"} {
		fault := func(file string) fulldisk.Fault {
			return fulldisk.Fault{Calls: []string{"flock"}, Error: errno, When: "1+", Files: []string{file}}
		}
		t.Run(errno+" for files", func(t *testing.T) {
			fulldisk.Inject(t, fault(lockFile), func(path string) {
				for range 2 { // the first start creates the lock file, and the second finds it
					dir, j := openDir(t, path)
					_, err := OpenDir(path)
					wantLine(t, err, path+" is already in use by another process")
					if err := errors.Join(j.Close(), dir.Close()); err != nil {
						t.Fatal(err)
					}
				}
			})
		})
		t.Run(errno+" for directories", func(t *testing.T) {
			fulldisk.Inject(t, fault(""), func(path string) {
				_, err := OpenDir(path)
				wantLine(t, err, "cannot lock "+path, "its file system doesn't support locks; give --data a directory on another file system")
			})
		})
	}
}
