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

	"parking/node/discover"
	"parking/node/disk/mapped"
	"parking/repl"
	"parking/repl/internal/spelling"
	"parking/repl/prompt"
	"parking/repl/settings"
)

// maxHistoryBytes is the size limit for a history file. The files that parking writes are smaller.
const maxHistoryBytes = 8 << 20

// A historyFile stores the lines from all prompts of one cluster. Several prompts may add lines at the same time.
type historyFile struct {
	path          string
	createMissing bool // whether add creates a missing file
}

// A historyWriter saves the lines of one prompt, until the first error.
type historyWriter struct {
	console *Console
	file    historyFile
	err     error
}

// loadHistory returns the lines from earlier prompts, and the writer of the new lines.
func (c *Console) loadHistory() (past *prompt.TypedLines, w *historyWriter) {
	w = &historyWriter{console: c}
	w.file.createMissing = !c.isAttached() // parking attach, where Die is nil, must not create files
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

// setError tells the user why the history is not kept, unless err is nil. willNot precedes "be saved".
func (w *historyWriter) setError(err error, willNot string) {
	w.err = err
	switch {
	case err == nil:
		return
	case errors.Is(err, settings.ErrNoHome) && w.console.isAttached(): // attach in a container may have no home
		return
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		err = fmt.Errorf("%w; set XDG_STATE_HOME to a writable directory", err)
	}
	fmt.Fprintf(w.console.Remarks, "note: command history %s be saved: %v\n", willNot, err)
}

// read returns the lines of the file. It accepts CRLF, a byte-order mark and UTF-16, which some editors write. If it
// returns an error, some lines may be missing, and the caller must not replace the file.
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
		_, text, _ = bytes.Cut(text, []byte("\n")) // the first line is incomplete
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

// add appends line to the history. If another program has written lines that no prompt can use, add moves them to the
// beginning of the file.
func (h *historyFile) add(line string) error {
	if _, err := os.Lstat(h.path); errors.Is(err, fs.ErrNotExist) && !h.createMissing {
		return nil
	}
	dir, err := os.Open(filepath.Dir(h.path))
	if err != nil {
		return err
	}
	defer dir.Close() // also unlocks it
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
	if target, err := filepath.EvalSymlinks(path); err == nil { // replace the file, not a symbolic link to it
		path = target
	}
	if err := discover.ReplaceFile(path, path+".new", []byte(text)); err != nil {
		return fmt.Errorf("cannot write %s: %w", h.path, repl.FileCause(err))
	}
	settings.InheritOwner(path)
	return nil
}

// lockDir locks a directory until the caller closes it. It gives up after some seconds, because a paused prompt may
// hold the lock. If the file system has no locks, lockDir returns nil. Two prompts can then overwrite each other's
// lines, but this is better than no history.
func lockDir(dir *os.File) error {
	for range 400 {
		if err := mapped.Flock(dir, unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
			return nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	return fmt.Errorf("%s is locked by another prompt", dir.Name())
}
