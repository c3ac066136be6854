package console

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parking/node/testkit/fulldisk"
	"parking/repl/prompt"
)

// loadHistory returns what a new prompt would recall from h.
func loadHistory(h *historyFile) (*prompt.TypedLines, error) {
	lines, err := h.read()
	return prompt.NewTypedLines(lines...), err
}

// Prompts that share a history file must not lose each other's lines.
func TestConcurrentHistoryWriters(t *testing.T) {
	h := &historyFile{path: filepath.Join(t.TempDir(), "parking.history"), createMissing: true}
	var all sync.WaitGroup
	const prompts, lines = 8, 20
	for p := range prompts {
		all.Go(func() {
			for i := range lines {
				for _, line := range []string{fmt.Sprintf("set spaces %d", p*1000+i), "gates"} {
					if err := h.add(line); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	all.Wait()
	past, err := loadHistory(h)
	if got := past.Lines(); len(got) != prompts*lines+1 || got[len(got)-1] != "gates" {
		t.Errorf("%d lines, %v:\n%s", len(got), err, strings.Join(got, "\n"))
	}
	left, err := os.ReadDir(filepath.Dir(h.path))
	if len(left) != 1 {
		t.Errorf("the directory has %v, %v", left, err)
	}
}

// An editor may have saved the history in another encoding. The prompt must recall the lines it can decode, and
// preserve the rest in the file.
func TestHistoryEncodings(t *testing.T) {
	many := make([]string, prompt.MaxHistory+1)
	for i := range many {
		many[i] = fmt.Sprint("set spaces ", i+1)
	}
	long := "read # " + strings.Repeat("x", 5000)
	for _, tt := range []struct{ name, text, recalled, kept string }{
		{"CRLF", "track_entry \"ABC 123\" 1\r\nread\r\n", "track_entry \"ABC 123\" 1|read|gates", "track_entry \"ABC 123\" 1|read|gates"},
		{"no newline at the end", "read", "read|gates", "read|gates"},
		{"blank lines", "read\n\n\nread\n", "read|gates", "read|gates"},
		{"a byte-order mark", "\ufeffread\n", "read|gates", "read|gates"},
		{"UTF-16", "\xff\xfer\x00e\x00a\x00d\x00\r\x00\n\x00", "read|gates", "read|gates"},
		{"Latin-1", "read\ntrack_entry M\xdcNCHEN\nspaces\n", "read|spaces|gates", "track_entry M\xdcNCHEN|read|spaces|gates"},
		{"control characters", "read\n\x1b[2J\n\x00\x00\n", "read|gates", "\x1b[2J|\x00\x00|read|gates"},
		{"a very long line", long + "\nread\n", "read|gates", long + "|read|gates"},
		{"more than a prompt recalls", strings.Join(many, "\n"), strings.Join(many[2:], "|") + "|gates", strings.Join(many[2:], "|") + "|gates"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := &historyFile{path: filepath.Join(t.TempDir(), "parking.history"), createMissing: true}
			if err := os.WriteFile(h.path, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			for range 2 { // a second rewrite of the file must not lose lines either
				if err := h.add("gates"); err != nil {
					t.Fatal(err)
				}
			}
			past, err := loadHistory(h)
			if got := strings.Join(past.Lines(), "|"); got != tt.recalled || err != nil {
				t.Errorf("recalled: %.200q, %v, want %.200q", got, err, tt.recalled)
			}
			text, err := os.ReadFile(h.path)
			if got := strings.ReplaceAll(strings.TrimSuffix(string(text), "\n"), "\n", "|"); got != tt.kept || err != nil {
				t.Errorf("kept: %.200q, %v, want %.200q", got, err, tt.kept)
			}
			info, err := os.Stat(h.path)
			if err != nil {
				t.Fatalf("cannot stat the history file after adding a line: %v", err)
			}
			if got, want := info.Mode(), os.FileMode(0o600); got != want {
				t.Errorf("after adding a line, the history file has mode %v, want %v", got, want)
			}
		})
	}
}

// The prompt must not rewrite a history file that is too long, read-only or not a regular file. The error must give a remedy.
func TestUnusableHistories(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	long := strings.Repeat("spaces # "+strings.Repeat("x", 4000)+"\n", 2500) + "gates\n"
	err := errors.Join(
		os.WriteFile(at("long"), []byte(long), 0o600),
		os.WriteFile(at("read-only"), []byte("gates\n"), 0o400),
		os.Mkdir(at("directory"), 0o700),
		syscall.Mkfifo(at("pipe"), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"long": "remove its oldest lines", "read-only": "chmod 600", "directory": "move or remove it", "pipe": "move or remove it",
	} {
		h := &historyFile{path: at(name), createMissing: true}
		if err := h.add("read"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	for _, name := range []string{"long", "read-only"} { // reading these must still return the latest line
		h := &historyFile{path: at(name)}
		if past, _ := loadHistory(h); !strings.HasSuffix(strings.Join(past.Lines(), "\n"), "gates") {
			t.Errorf("%s: the latest line is missing among %d", name, len(past.Lines()))
		}
	}
	if text, err := os.ReadFile(at("long")); string(text) != long {
		t.Errorf("the file has %d bytes instead of %d, %v", len(text), len(long), err)
	}
}

func TestHistoryBehindSymlink(t *testing.T) {
	dir := t.TempDir()
	path, elsewhere := filepath.Join(dir, "parking.history"), filepath.Join(dir, "elsewhere")
	if err := errors.Join(os.WriteFile(elsewhere, []byte("gates\n"), 0o600), os.Symlink(elsewhere, path)); err != nil {
		t.Fatal(err)
	}
	h := &historyFile{path: path, createMissing: true}
	if err := h.add("read"); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(elsewhere); string(text) != "gates\nread\n" {
		t.Errorf(`reading the symlink's target after adding "read": got %q, %v; want "gates\nread\n"`, text, err)
	}
	if info, err := os.Lstat(path); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is %v, %v", info, err)
	}
}

// A full disk must not destroy the existing history.
func TestHistoryOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "parking.history", func(path string) error {
		h := &historyFile{path: path, createMissing: true}
		lines, err := h.read()
		if err != nil {
			return err
		}
		return h.add(fmt.Sprint("set spaces ", len(lines)+1))
	}, fulldisk.Close, fulldisk.Rename)
}
