package repl

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"parking/lot"
)

// A backup is a copy of the file that save is about to replace. savepolicy.go decides when to make one.
type backup struct {
	path   string // the file to be replaced
	reason string // why the file must be kept, for the user
	target string // set if the copy has to go next to the target of path, a symbolic link
	suffix string // once the copy exists, what its name adds to path or target
}

// create copies the old file. Renaming it would leave no FILE after a crash, and not every file system has hard links.
func (b *backup) create(reason string) error {
	b.reason = reason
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
