//go:build unix

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parking/node/disk/mapped"
	"parking/node/testkit/fulldisk"
)

// openDir opens a journal in a real directory, which is closed when the test ends.
func openDir(t *testing.T, path string) (*Dir, *Journal) {
	t.Helper()
	dir, err := OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	j, _ := mustOpen(t, dir)
	return dir, j
}

func wantLine(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "\n") {
			t.Errorf("the error is %v, want one line with %q", err, part)
		}
	}
}

func TestBadDirectories(t *testing.T) {
	replace := func(old, by string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(by), 1) }
	}
	segment, snapshot := fileName(2, segmentExt), fileName(2, snapshotExt)
	for name, c := range map[string]struct {
		file   string
		change func([]byte) []byte // edits the file's contents; if nil, the file is removed
		want   string
	}{
		"newer version":  {formatFile, func([]byte) []byte { return []byte("parking data 2\nanything else\n") }, "(format 2, but this version reads only format 1); upgrade parking"},
		"other cluster":  {formatFile, replace("cluster parking", "cluster garage"), `belongs to cluster "garage", not "parking"`},
		"other node":     {formatFile, replace("larry", "gary"), `belongs to node "gary"`},
		"other ledger":   {formatFile, replace("crdt", "raft"), `was created with ledger "raft"`},
		"no format":      {formatFile, nil, `its "format" file is missing`},
		"no segment":     {segment, nil, segment + " is missing"},
		"no snapshot":    {snapshot, nil, " is missing"},
		"bad segment":    {segment, replace("4 x", "5 x"), segment + " has a bad record"},
		"short snapshot": {snapshot, func(b []byte) []byte { return b[:len(b)-dataOffset] }, snapshot + " has a bad record"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, j := openDir(t, filepath.Join(t.TempDir(), "new", "larry"))
			fill(t, j, 1, 2)
			compact(j, 2)
			fill(t, j, 3, 5)
			err, path := j.Close(), j.path(c.file)
			if err == nil && c.change == nil {
				err = os.Remove(path)
			} else if err == nil {
				err = os.WriteFile(path, c.change([]byte(files(dir)[c.file])), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			before := files(dir)
			_, _, err = open(dir)
			if wantLine(t, err, dir.path, c.want); fmt.Sprint(files(dir)) != fmt.Sprint(before) {
				t.Error("the files have changed")
			}
		})
	}
}

// Open must drop a partly written last record, and report it on the first restart only. New records must take its place.
func TestTornWrite(t *testing.T) {
	dir, j := openDir(t, t.TempDir())
	fill(t, j, 1, 2)
	_ = j.Append(numberRecord('+', 3))
	path := j.path(fileName(1, segmentExt))
	if err := os.Truncate(path, int64(j.end-5)); err != nil {
		t.Fatal(err)
	}
	for i, wantTorn := range []string{path, ""} {
		j, count := mustOpen(t, dir)
		if count != 2+i || j.TornFile != wantTorn {
			t.Errorf("start %d: the count is %d, and the torn file is %q", i+1, count, j.TornFile)
		}
		fill(t, j, count+1, count+1)
		_ = j.Close()
	}
}

// If a truncated segment may have lost records, Open must report it in ShortFile. If RefusesShort is set and no crash
// could explain the truncation, Open must fail instead.
func TestShortSegment(t *testing.T) {
	const refused, reported, opened, block = "refused", "reported", "opened", mapped.GrowthSize
	for name, c := range map[string]struct {
		last int // payload size of the final, unsynced record, which starts in the second 4 KiB page
		size func(end int) int
		want string
	}{
		"in a record":                     {100, func(end int) int { return end - 5 }, refused},
		"in the head of a record":         {100, func(end int) int { return end - 100 - 3 }, refused},
		"after the first page":            {100, func(int) int { return 4096 }, refused},
		"in the second block":             {2 * block, func(int) int { return block + 1000 }, refused},
		"between records":                 {100, func(end int) int { return end }, reported},
		"in the zeros of a record":        {100, func(end int) int { return end - 100 - dataOffset - 3 }, reported},
		"empty":                           {100, func(int) int { return 0 }, reported},
		"power cut while the file grows":  {2 * block, func(int) int { return block + 4096 }, reported},
		"power cut before the file grows": {2 * block, func(int) int { return block }, opened},
		"death while the file grows":      {100, func(int) int { return block + 4096 }, opened},
		"in the zeros":                    {100, func(end int) int { return end + 100 }, opened},
	} {
		t.Run(name, func(t *testing.T) {
			dir, j := openDir(t, t.TempDir())
			for n := range 20 {
				_ = j.Append(numberRecord('+', n+1))
				if n == 2 || n == 19 {
					_ = j.Sync()
				}
			}
			_ = j.Append(Record{'+', bytes.Repeat([]byte("x"), c.last)})
			path := j.path(fileName(1, segmentExt))
			if err := errors.Join(j.file.Close(), os.Truncate(path, int64(c.size(j.end)))); err != nil {
				t.Fatal(err)
			}
			before := files(dir)
			config := j.Config
			config.RefusesShort = true
			j, _, err := Open(config)
			if c.want == refused {
				if wantLine(t, err, dir.path+" is damaged", "is truncated after byte"); !maps.Equal(files(dir), before) {
					t.Error("the files have changed")
				}
				config.RefusesShort = false
				j, _, err = Open(config)
			}
			if err != nil {
				t.Fatal(err)
			}
			defer j.Close()
			if size := len(files(dir)[filepath.Base(path)]); (j.ShortFile == path) != (c.want != opened) || size%block != 0 {
				t.Errorf("the short file is %q, and has %d bytes now", j.ShortFile, size)
			}
		})
	}
}

func TestTwoUsersOfOneDirectory(t *testing.T) {
	dir, _ := openDir(t, t.TempDir())
	_, err := OpenDir(dir.path)
	wantLine(t, err, dir.path+" is already in use by another process")
	_ = dir.Close()
	openDir(t, dir.path)
}

// OpenDir locks both the directory and a lock file, and either lock alone must keep a second process out. Over NFS,
// other machines see only the file lock. Earlier releases take only the directory lock.
func TestEachLockExcludes(t *testing.T) {
	for _, name := range []string{lockFile, "."} {
		dir, _ := openDir(t, t.TempDir())
		other, err := os.Open(filepath.Join(dir.path, name))
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		if mapped.Flock(other, syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			t.Errorf("%q is not locked", name)
		}
		_ = dir.Close()
		if err := mapped.Flock(other, syscall.LOCK_EX); err != nil {
			t.Fatal(err)
		}
		_, err = OpenDir(dir.path)
		wantLine(t, err, dir.path+" is already in use by another process")
	}
}

// A directory from an earlier release has no lock file. The file must not be created until the first write, so that a
// failed Open changes nothing. If another machine creates it in the meantime, that write must fail.
func TestDirectoryWithoutLockFile(t *testing.T) {
	dir, j := openDir(t, t.TempDir())
	fill(t, j, 1, 1)
	if err := errors.Join(j.Close(), dir.Close(), os.Remove(j.path(lockFile))); err != nil {
		t.Fatal(err)
	}
	before := files(dir)
	dir, err := OpenDir(dir.path)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if _, _, err := Open(Config{FS: dir, Cluster: "garage"}); err == nil || !maps.Equal(files(dir), before) {
		t.Errorf("the files have changed, or the error is %v", err)
	}
	if err := os.WriteFile(j.path(lockFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, err = open(dir)
	wantLine(t, err, dir.path, "its directory is in use by another process; stop that process")
}

func TestFileInsteadOfDirectory(t *testing.T) {
	dir, _ := openDir(t, t.TempDir())
	_, err := OpenDir(filepath.Join(dir.path, formatFile, "larry"))
	wantLine(t, err, "not a directory; give --data a directory")
}

func TestDirectoryTakenAway(t *testing.T) {
	dir, j := openDir(t, t.TempDir())
	fill(t, j, 1, 1)
	if err := os.RemoveAll(dir.path); err != nil {
		t.Fatal(err)
	}
	wantLine(t, j.Sync(), dir.path, "it was removed")
}

// Writing to a mapping past the end of a truncated file raises SIGBUS, which must not kill the process.
func TestSegmentShortenedFromOutside(t *testing.T) {
	for _, awaitsWrites := range []bool{false, true} {
		dir, j := openDir(t, t.TempDir())
		if err := os.Truncate(j.path(fileName(1, segmentExt)), 0); err != nil {
			t.Fatal(err)
		}
		j.AwaitsWrites = awaitsWrites
		wantLine(t, j.Append(numberRecord('+', 1)), dir.path, "input/output error")
	}
}

// Running out of space during an append, snapshot or sync must stop the journal with a clear error. After a failed
// append or snapshot, every accepted record must be recoverable.
func TestFullDisk(t *testing.T) {
	for _, failing := range []string{"append", "snapshot", "sync"} {
		t.Run(failing, func(t *testing.T) {
			fulldisk.Run(t, 4<<20, func(d *fulldisk.Disk) {
				dir, j := openDir(t, filepath.Join(d.Dir, "larry"))
				fill(t, j, 1, 3)
				d.Fill()
				count := 3
				switch failing {
				case "append":
					for j.Append(numberRecord('+', count+1)) == nil {
						count++
					}
				case "snapshot":
					compact(j, count)
				case "sync":
					d.Fail(fulldisk.SyncData)
					_ = j.Append(numberRecord('+', 4))
				}
				if wantLine(t, j.Close(), dir.path, "no space left on device; free some space"); failing == "sync" {
					return // skip recovery, since the injected sync failure can't be undone
				}
				d.Free()
				if _, got := mustOpen(t, dir); got != count {
					t.Errorf("the count is %d, want %d", got, count)
				}
			})
		})
	}
}

func TestLots(t *testing.T) {
	parent := t.TempDir()
	for name, use := range map[string]func(*Journal){
		"blank":     func(*Journal) {},
		"compacted": func(j *Journal) { compact(j, 1) },
		"used":      func(j *Journal) { _ = j.Append(numberRecord('+', 1)) },
	} {
		for _, use := range []func(*Journal){func(*Journal) {}, use} {
			d, j := openDir(t, filepath.Join(parent, name))
			use(j)
			if err := errors.Join(j.Close(), d.Close(), os.MkdirAll(filepath.Join(parent, "other"), 0o700)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if got := Lots(parent); !slices.Equal(got, []string{"compacted", "used"}) {
		t.Errorf("the lots are %v", got)
	}
}
