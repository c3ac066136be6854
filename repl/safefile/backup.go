package safefile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"parking/lot"
	"parking/repl/spelling"
)

// ReplaceWithBackup is like [Replace], but first backs up a file that has other content. It returns a note for the user
// if it has made a backup.
func ReplaceWithBackup(path string, content []byte, permissions fs.FileMode) (note string, err error) {
	return StreamWithBackup(path, path, permissions, writeBytes(content), func() string {
		old, err := os.ReadFile(path)
		isRedundant := err == nil && (len(old) == 0 || bytes.Equal(old, content))
		if isRedundant || errors.Is(err, fs.ErrNotExist) {
			return ""
		}
		return "differs from the new one"
	})
}

// StreamWithBackup is like [ReplaceWithBackup], but gets the content from write, and backs up the old file only if whyKeep gives
// a reason. It asks as late as it can, because another process may have replaced the file in the meantime. name is the path as
// the user typed it.
func StreamWithBackup(
	name, path string, permissions fs.FileMode, write func(io.Writer) error, whyKeep func() string,
) (note string, err error) {
	b := &backup{path: path}
	err = stream(path, permissions, write, func() error { return b.create(whyKeep()) })
	if err != nil {
		b.discard()
	}
	if b.suffix != "" {
		note = fmt.Sprintf("note: kept the old file as %s because it %s", spelling.Printable(cmp.Or(b.target, name)+b.suffix), b.reason)
	}
	return note, err
}

// A backup is a copy of a file that is about to be replaced.
type backup struct {
	path     string      // the file to be replaced
	original fs.FileInfo // that file, when it was copied
	reason   string      // why it must be kept, for the user
	target   string      // set if the copy has to go next to the target of path, a symbolic link
	suffix   string      // while the copy exists, what its name adds to path or target
}

// create copies the old file, unless reason is empty. Renaming it would leave no FILE after a crash, and not every file system
// has hard links.
func (b *backup) create(reason string) error {
	if reason == "" {
		return nil
	}
	b.reason = reason
	suffix, err := b.copyToFreeName(b.path)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		// Saving through a link writes only to its target's directory, so the link's own may be read-only.
		if target, linkErr := filepath.EvalSymlinks(b.path); linkErr == nil {
			b.target = target
			suffix, err = b.copyToFreeName(target)
		}
	}
	if err != nil {
		return lot.Refuse(lot.Refused, "the old file %s, and backing it up failed: %v; save to another file", b.reason, Cause(err))
	}
	b.suffix = suffix
	return nil
}

// discard removes the copy after a failed save, but only if the original is still in place. An error doesn't prove that:
// over NFS, a rename can succeed and still report a failure.
func (b *backup) discard() {
	if b.suffix == "" {
		return
	}
	if now, err := os.Stat(b.path); err == nil && os.SameFile(now, b.original) {
		_ = os.Remove(cmp.Or(b.target, b.path) + b.suffix)
		b.suffix = ""
	}
}

// copyToFreeName copies the old file to the first free name of BASE.bak, BASE.bak2 and so on, and returns that name's suffix.
func (b *backup) copyToFreeName(base string) (suffix string, err error) {
	suffix = ".bak"
	err = b.copyToNewFile(base + suffix)
	for n := 2; errors.Is(err, fs.ErrExist); n++ {
		suffix = fmt.Sprintf(".bak%d", n)
		err = b.copyToNewFile(base + suffix)
	}
	return suffix, err
}

// copyToNewFile makes a durable copy of the old file. It never overwrites anything, and cleans up if it fails.
func (b *backup) copyToNewFile(path string) error {
	src, err := os.Open(b.path)
	if err != nil {
		return err
	}
	defer src.Close()
	b.original, err = src.Stat()
	if err != nil {
		return err
	}
	dst, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	copyAccess(dst, b.path, b.original)
	_, err = io.Copy(dst, src)
	if err := cmp.Or(err, dst.Sync(), dst.Close()); err != nil {
		_ = os.Remove(path)
		return err
	}
	SyncParent(path) // before the original is replaced
	return nil
}
