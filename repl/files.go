package repl

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"

	"parking/lot"
	"parking/repl/internal/spelling"
)

// CheckReplaceable guards against overwriting an unrelated file. It returns nil only if path is missing, or is a regular
// file that is empty or recognized by isOwn. kind describes the expected content in errors, as in "a saved lot".
func CheckReplaceable(path, kind string, isOwn func(io.Reader) bool) error {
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
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if !isOwn(spelling.DecodeText(f)) {
		return fmt.Errorf("the file exists and is not %s; choose another name, or delete the file", kind)
	}
	return nil
}

// ReplaceFile atomically creates or replaces a file, following a symlink to an existing target. permissions applies only
// to a new file. Errors omit the path; see [FileCause].
func ReplaceFile(path string, content []byte, permissions fs.FileMode) error {
	return streamToFile(path, permissions, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// streamToFile is the streaming form of [ReplaceFile]. Errors from w are sticky and checked here, so write may ignore them.
func streamToFile(path string, permissions fs.FileMode, write func(w io.Writer) error) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	f, err := renameio.NewPendingFile(path, renameio.WithPermissions(permissions), renameio.WithExistingPermissions())
	if err != nil {
		return FileCause(err)
	}
	defer func() { _ = f.Cleanup() }()
	w := bufio.NewWriterSize(f, 64<<10)
	if err := cmp.Or(write(w), w.Flush()); err != nil {
		return FileCause(err)
	}
	return FileCause(f.CloseAtomicallyReplace())
}

// FileCause returns the errno inside err, or err if there is none. This strips the path, which may be a temporary file's,
// so that the caller can report the name the user typed.
func FileCause(err error) error {
	if cause, ok := errors.AsType[syscall.Errno](err); ok {
		return cause
	}
	return err
}

// expandHome expands ~ in a file argument. As in a Unix shell, quoting suppresses the expansion.
func (s *Shell) expandHome(name string, isQuoted bool) (string, error) {
	if s.Expand == nil || isQuoted {
		return name, nil
	}
	return s.Expand(name)
}

// locate returns path, unless the file is missing and one of the fallback directories has it.
func (s *Shell) locate(path string) string {
	if _, err := os.Stat(path); err == nil || filepath.IsAbs(path) {
		return path
	}
	for _, dir := range s.FallbackDirs {
		candidate := filepath.Join(dir, path)
		if _, err := os.Stat(candidate); err == nil {
			return candidate
		}
	}
	return path
}

// OpenText opens path for reading. Its errors are user-facing, and mention the expected content and the name as typed.
// Pipes and other special files can block, so they are rejected unless canWait is set.
func OpenText(content, name, path string, canWait bool) (*os.File, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case info.IsDir():
		err = syscall.EISDIR
	case !canWait && !info.Mode().IsRegular():
		err = errors.New("it is not a regular file")
	}
	var f *os.File
	if err == nil {
		f, err = os.Open(path)
	}
	if err != nil {
		return nil, lot.Refuse(lot.Usage, "cannot read %s in %q: %v", content, name, FileCause(err))
	}
	return f, nil
}
