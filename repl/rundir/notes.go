package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

// notesDir is the subdirectory of the runtime directory that holds notes. It may not exist until the first one is posted.
const notesDir = "notes"

// notePattern matches a note's name, which starts with the incarnation of the process that the note describes.
var notePattern = regexp.MustCompile(`^([0-9a-f]{16})-[a-z0-9-]{1,64}$`)

// PostNote publishes a small file for the other nodes in dir, or deletes it if text is nil. name must start with a
// process's incarnation, as 16 hex digits, and a hyphen. PostNote also prunes notes about processes that have exited.
func PostNote(dir, name string, text []byte) error {
	if !notePattern.MatchString(name) || len(text) > maxFileSize {
		return fmt.Errorf("the note %.40q is malformed", name)
	}
	path := filepath.Join(dir, notesDir, name)
	return WithLock(dir, func() error {
		files, err := os.ReadDir(dir)
		if err != nil {
			return runtimeDirError(err)
		}
		live := scanDir(dir, files)
		for name, note := range ReadNotes(dir) {
			isListed := slices.ContainsFunc(live, func(n LiveNode) bool { return fmt.Sprintf("%016x", n.Incarnation) == name[:16] })
			if !isListed && !processMayExist(note) {
				os.Remove(filepath.Join(dir, notesDir, name))
			}
		}
		if text == nil {
			if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
				return runtimeDirError(err)
			}
			return nil
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return runtimeDirError(err)
		}
		return runtimeDirError(ReplaceFile(path, path+".tmp", text))
	})
}

// processMayExist reports whether note contains a PID that is still in use. A paused process can't restore its entry if
// that gets deleted, so the note about the pause may be the only trace of it.
func processMayExist(note []byte) bool {
	var about struct{ Process struct{ PID int } }
	if json.Unmarshal(note, &about) != nil || about.Process.PID <= 0 {
		return false
	}
	_, err := syscall.Getpgid(about.Process.PID)
	return !errors.Is(err, syscall.ESRCH)
}

// ReadNotes returns the notes in dir, keyed by name, skipping any that it can't read. It takes no lock.
func ReadNotes(dir string) map[string][]byte {
	notes := make(map[string][]byte)
	files, _ := os.ReadDir(filepath.Join(dir, notesDir))
	for _, f := range files {
		if !notePattern.MatchString(f.Name()) {
			continue
		}
		if text, err := readFile(filepath.Join(dir, notesDir, f.Name())); err == nil {
			notes[f.Name()] = text
		}
	}
	return notes
}
