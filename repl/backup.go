package repl

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"parking/lot"
	"parking/repl/internal/lotfile"
	"parking/repl/internal/spelling"
)

// sampleSize is how many of the old file's vehicles save looks at. It bounds the memory that a large save needs.
const sampleSize = 1000

// A backup keeps a copy of the file that save is about to replace, unless the new lot descends from the old one. A single
// shared entry proves that it does. The rule ignores the node's state, because a node that has restarted empty can't tell
// that anything is missing.
type backup struct {
	path   string            // the file to be replaced
	sample map[entryKey]bool // entries from that file
	reason string            // why the file must be kept, for the user; empty if it needn't be
	target string            // set if the copy has to go next to the target of path, a symbolic link
	suffix string            // once the copy exists, what its name adds to path or target
}

// An entryKey identifies an entry in a way that survives load, which normalizes plates and truncates times.
type entryKey struct {
	plate     string
	unixMilli int64
}

func entryKeys(v lot.Vehicle) []entryKey {
	plate := strings.TrimSpace(spelling.NormalizePlate(string(v.Plate), func(string) bool { return false }))
	keys := []entryKey{{plate, v.Since.UnixMilli()}}
	for _, conflict := range v.Conflicts {
		keys = append(keys, entryKey{plate, conflict.Since.UnixMilli()})
	}
	return keys
}

// planBackup samples the file at path, if there is one. It writes nothing.
func planBackup(path string) *backup {
	b := &backup{path: path, sample: make(map[entryKey]bool)}
	vehicles, err := lotfile.Sample(path, sampleSize)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		b.reason = "appears to be damaged"
	case len(vehicles) >= sampleSize:
		b.reason = fmt.Sprintf("shares none of its first %d entries with the current lot", sampleSize)
	case len(vehicles) > 0:
		b.reason = "shares no entry with the current lot"
	}
	for _, v := range vehicles {
		for _, key := range entryKeys(v) {
			b.sample[key] = true
		}
	}
	return b
}

// compare cancels the backup if v, a vehicle in the new lot, shares an entry with the old file.
func (b *backup) compare(v lot.Vehicle) {
	if b.reason == "" {
		return
	}
	for _, key := range entryKeys(v) {
		if b.sample[key] {
			b.reason = ""
		}
	}
}

// create copies the old file if it must be kept. Renaming it would leave no FILE after a crash, and not every file system
// has hard links.
func (b *backup) create() error {
	if b.reason == "" {
		return nil
	}
	suffix, err := copyToFreeName(b.path)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		// Saving through a link writes only to its target's directory, so the link's own may be read-only.
		if target, linkErr := filepath.EvalSymlinks(b.path); linkErr == nil {
			b.target = target
			suffix, err = copyToFreeName(target)
		}
	}
	if err != nil {
		return lot.Refuse(lot.Refused, "the old file %s, and backing it up failed: %v; save to another file", b.reason, FileCause(err))
	}
	b.suffix = suffix
	return nil
}

// discard removes the copy after a failed save, which has left the original in place.
func (b *backup) discard() {
	if b.suffix != "" {
		_ = os.Remove(cmp.Or(b.target, b.path) + b.suffix)
	}
}

// copyToFreeName copies FILE to the first free name of FILE.bak, FILE.bak2 and so on, and returns that name's suffix.
func copyToFreeName(path string) (suffix string, err error) {
	suffix = ".bak"
	err = copyToNewFile(path, path+suffix)
	for n := 2; errors.Is(err, fs.ErrExist); n++ {
		suffix = fmt.Sprintf(".bak%d", n)
		err = copyToNewFile(path, path+suffix)
	}
	return suffix, err
}

// copyToNewFile makes a durable copy of a file. It never overwrites anything, and cleans up if it fails.
func copyToNewFile(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	info, err := src.Stat()
	if err != nil {
		return err
	}
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	err = cmp.Or(err, dst.Sync(), dst.Close())
	if err != nil {
		_ = os.Remove(to)
	}
	return err
}
