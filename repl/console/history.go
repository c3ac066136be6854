package console

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"
	"golang.org/x/sys/unix"

	"parking/node/disk/mapped"
	"parking/repl/prompt"
	"parking/repl/rundir"
	"parking/repl/safefile"
	"parking/repl/settings"
	"parking/repl/spelling"
)

// maxHistoryBytes caps how much of a history file is read. parking's own history stays below it.
const maxHistoryBytes = 8 << 20

// A historyFile persists one cluster's command history. Several processes may add to it concurrently.
type historyFile struct {
	path          string
	createMissing bool // if false, add is a no-op unless the file exists
}

// A historyWriter saves a prompt's lines to the history file. It gives up after the first error.
type historyWriter struct {
	console *Console
	file    historyFile
	err     error
}

// loadHistory returns the saved history and a writer for new lines. Failures only produce a note.
func (c *Console) loadHistory() (past *prompt.TypedLines, w *historyWriter) {
	w = &historyWriter{console: c}
	w.file.createMissing = !c.isAttached() // "parking attach" must not create files
	dir, _, err := c.StateDir()
	if err == nil && w.file.createMissing {
		err = settings.MakeUserDir(dir)
	}
	var lines []string
	if err == nil {
		w.file.path = filepath.Join(dir, c.Cluster+".history")
		lines, err = w.file.read()
	}
	w.setError(err, "will not")
	return prompt.NewTypedLines(lines...), w
}

func (w *historyWriter) save(line string) {
	if w.err == nil {
		w.setError(w.file.add(line), "will no longer")
	}
}

// setError records err and, if it is non-nil, explains to the user that history "will not" or "will no longer" be saved.
func (w *historyWriter) setError(err error, willNot string) {
	w.err = err
	switch {
	case err == nil:
		return
	case errors.Is(err, settings.ErrNoHome) && w.console.isAttached(): // common in containers
		return
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		err = fmt.Errorf("%w; set XDG_STATE_HOME to a writable directory", err)
	}
	fmt.Fprintf(w.console.Remarks, "note: command history %s be saved: %v\n", willNot, err)
}

// read returns the file's lines. Users may edit the file, so CRLF, byte-order marks and UTF-16 are accepted. On error,
// any lines returned are usable but possibly incomplete, and the file must not be rewritten.
func (h *historyFile) read() (lines []string, err error) {
	info, err := os.Stat(h.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file; move or remove it", h.path)
	}
	f, err := os.Open(h.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	start := max(0, info.Size()-maxHistoryBytes)
	text, err := io.ReadAll(io.NewSectionReader(f, start, maxHistoryBytes))
	if start > 0 {
		_, text, _ = bytes.Cut(text, []byte("\n")) // drop the partial first line
		err = cmp.Or(err, fmt.Errorf("%s is larger than %d MiB; remove its oldest lines", h.path, maxHistoryBytes>>20))
	}
	if info.Mode().Perm()&0o200 == 0 {
		err = cmp.Or(err, fmt.Errorf("%s is read-only; to fix that, run: chmod 600 %s", h.path, shellquote.Join(h.path)))
	}
	decoded, decodeErr := io.ReadAll(spelling.DecodeText(bytes.NewReader(text)))
	if decodeErr == nil {
		text = decoded
	}
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimRight(line, "\r\n"))
	}
	return lines, err
}

// add rewrites the file with line as its newest entry, holding the directory lock so that concurrent updates aren't
// lost. Lines that a prompt can't recall came from some other program, and are preserved at the top.
func (h *historyFile) add(line string) error {
	if _, err := os.Lstat(h.path); errors.Is(err, fs.ErrNotExist) && !h.createMissing {
		return nil
	}
	dir, err := os.Open(filepath.Dir(h.path))
	if err != nil {
		return err
	}
	defer dir.Close() // releases the lock
	if err := lockDir(dir); err != nil {
		return err
	}
	lines, err := h.read()
	if err != nil {
		return err
	}
	past := prompt.NewTypedLines(lines...)
	past.Add(line)
	foreign := slices.DeleteFunc(lines, func(line string) bool {
		return prompt.Recallable(line) || strings.TrimSpace(line) == ""
	})
	text := strings.Join(append(foreign, past.Lines()...), "\n") + "\n"
	path := h.path
	if target, err := filepath.EvalSymlinks(path); err == nil { // replace the target, not the symlink
		path = target
	}
	if err := rundir.ReplaceFile(path, path+".new", []byte(text)); err != nil {
		return fmt.Errorf("cannot write %s: %w", h.path, safefile.Cause(err))
	}
	settings.InheritOwner(path)
	return nil
}

// lockDir takes an exclusive lock that lasts until dir is closed. It gives up after about two seconds, since the holder
// may be paused. If the file system doesn't support locks it returns nil: losing the odd line beats having no history.
func lockDir(dir *os.File) error {
	for range 400 {
		if err := mapped.Flock(dir, unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
			return nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	return fmt.Errorf("%s is locked by another prompt", dir.Name())
}
