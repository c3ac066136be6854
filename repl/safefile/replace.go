// Package safefile writes the files that users keep, such as saved lots, stories and recordings. A crash or a full disk leaves
// either the old file or the new one, never a part of either.
//
// [Replace] writes a temporary file beside the target, fsyncs it, renames it over the target and fsyncs the directory. A bare
// rename would replace a symbolic link, ignore a read-only mode and reset the owner and permissions, so Replace handles each of
// these itself. Call [Check] first if the user chose the name and could have mistyped it.
//
// Start with replace.go. backup.go adds the variants that keep the old file as FILE.bak.
package safefile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/google/renameio/v2"

	"parking/repl/spelling"
)

// Check guards against overwriting an unrelated file. It returns nil only if path is missing, or is a regular
// file that is writable, and empty or recognized by isOwn. kind describes the expected content in errors, as in "a saved lot".
func Check(path, kind string, isOwn func(io.Reader) bool) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.IsDir():
		return errors.New("it is a directory; name a file in it")
	case !info.Mode().IsRegular():
		return errors.New("it is not a regular file")
	case info.Size() == 0:
		return checkWritable(path, info)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if !isOwn(spelling.DecodeText(f)) {
		return fmt.Errorf("the file exists and is not %s; choose another name, or delete the file", kind)
	}
	return checkWritable(path, info)
}

// checkWritable refuses a read-only file, even for root. A rename would replace it regardless of its permissions.
func checkWritable(path string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_ = f.Close()
	}
	if errors.Is(err, fs.ErrPermission) || info.Mode().Perm()&0o222 == 0 {
		return errors.New("it is read-only; choose another name, or make the file writable")
	}
	return nil
}

// Replace atomically and durably creates or replaces a file, following symbolic links. permissions applies only to a
// new file; an existing one keeps its owner, group and mode as far as the user's rights allow. Errors omit the path; see
// [Cause].
func Replace(path string, content []byte, permissions fs.FileMode) error {
	return stream(path, permissions, writeBytes(content), func() error { return nil })
}

func writeBytes(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

// stream is the streaming form of [Replace]. Errors from w are sticky and checked here, so write may ignore them.
// beforeRename is called once the new content is on disk.
func stream(path string, permissions fs.FileMode, write func(w io.Writer) error, beforeRename func() error) error {
	f, target, err := createReplacement(path, permissions)
	if err != nil {
		return explainReplaceError(target, err)
	}
	defer func() { _ = f.Cleanup() }()
	w := bufio.NewWriterSize(f, 64<<10)
	if err := cmp.Or(write(w), w.Flush(), f.Sync()); err != nil {
		return Cause(err)
	}
	if err := beforeRename(); err != nil {
		return err
	}
	if err := f.CloseAtomicallyReplace(); err != nil {
		return explainReplaceError(target, err)
	}
	SyncParent(target)
	return nil
}

// createReplacement creates the temporary file that will be renamed to target, which is where path leads.
func createReplacement(path string, permissions fs.FileMode) (f *renameio.PendingFile, target string, err error) {
	old, err := os.Stat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, path, err
	}
	target = followLinks(path)
	if old == nil {
		f, err = createBeside(target, permissions)
		if err != nil && target != path { // the link leads nowhere usable, so the file takes its place
			target = path
			f, err = createBeside(target, permissions)
		}
		return f, target, err
	}
	if _, err := os.Lstat(target); errors.Is(err, fs.ErrNotExist) && target != path { // /dev/stdout can do that
		return nil, target, errors.New("it leads to a deleted file; choose another name")
	}
	if err := checkWritable(path, old); err != nil {
		return nil, target, err
	}
	f, err = createBeside(target, 0o600)
	if err == nil {
		copyAccess(f.File, path, old)
	}
	return f, target, err
}

// maxLinks is Linux's limit for a chain of symbolic links.
const maxLinks = 40

// followLinks returns the end of the chain of symbolic links at path. Unlike [filepath.EvalSymlinks], it works even if no
// file exists there yet. It doesn't clean the result, because that would misread a ".." after a link to a directory.
func followLinks(path string) string {
	for range maxLinks {
		next, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(next) {
			dir, _ := filepath.Split(path)
			next = dir + next
		}
		path = next
	}
	return path
}

// parentDir is like [filepath.Dir], but resolves ".." as the kernel does.
func parentDir(path string) string {
	dir, _ := filepath.Split(path)
	if strings.Contains(dir, "..") {
		if resolved, err := filepath.EvalSymlinks(dir); err == nil {
			return resolved
		}
	}
	return filepath.Dir(path)
}

// createBeside keeps the temporary file out of $TMPDIR, renameio's default. In the target's directory, it is as private as
// the target and inherits the same group.
func createBeside(target string, permissions fs.FileMode) (*renameio.PendingFile, error) {
	return renameio.NewPendingFile(target, renameio.WithTempDir(parentDir(target)), renameio.WithPermissions(permissions))
}

// copyAccess gives f, a new private file, the group, permissions and owner of old, the file at path, but never more readers.
// Each step is best effort, since the user may have the right to only some of them, and the file system may support none. The
// order matters: the permissions open the file to its group, and giving the file away can forfeit the right to change it.
func copyAccess(f *os.File, path string, old fs.FileInfo) {
	const unchanged = -1
	stat := old.Sys().(*syscall.Stat_t)
	mode := old.Mode().Perm()
	if f.Chown(unchanged, int(stat.Gid)) != nil || copyACL(f, path) != nil {
		others := mode & (mode >> 3) & 0o007 // the old group's members now count as others
		mode = mode&0o700 | others
	}
	_ = f.Chmod(mode)
	_ = f.Chown(int(stat.Uid), unchanged)
}

// SyncParent makes path's directory entry survive a power cut. It is best effort: a directory may be writable but not
// readable, and some file systems can't sync one.
func SyncParent(path string) {
	if dir, err := os.Open(parentDir(path)); err == nil {
		_ = dir.Sync()
		_ = dir.Close()
	}
}

// explainReplaceError adds the real cause if target is a mount point. Renaming over one fails with EBUSY, but in a
// container, creating the temporary file often fails first.
func explainReplaceError(target string, err error) error {
	if isMountPoint(target, err) {
		return errors.New("it is mounted on its own, so it can't be replaced; mount its directory instead")
	}
	return Cause(err)
}

// Cause returns the errno inside err, or err if there is none. This strips the path, which may be a temporary file's,
// so that the caller can report the name the user typed.
func Cause(err error) error {
	if cause, ok := errors.AsType[syscall.Errno](err); ok {
		return cause
	}
	return err
}
