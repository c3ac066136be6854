package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestHistory(t *testing.T) {
	h := newHost(t)
	file := filepath.Join(h.dir, ".local/state/parking/parking.history")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	for _, line := range []string{"spaces", "set spaces 77", "spaces"} {
		larry.send(line + "\r")
		larry.expect("^(ok|[0-9]+ spaces)")
		larry.expectPrompt("larry")
	}
	larry.send("history\r")
	larry.expect("^    1  set spaces 77\n    2  spaces\n    3  history$")
	larry.expectPrompt("larry")
	other := h.open(24, "--sname", "larry", "--cluster", "other")
	other.expectPrompt("larry")
	other.send("history\r")
	other.expect("^    1  history$")
	other.send("\x04")
	other.expectExit(0)
	larry.send("\x04")
	larry.expectExit(0)
	info, err := os.Stat(file)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the history: %v, %v", info, err)
	}
	text, err := os.ReadFile(file)
	if string(text) != "set spaces 77\nspaces\nhistory\n" {
		t.Errorf("the history holds %q, %v", text, err)
	}
	larry = h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("\x1b[A\x1b[A\x1b[A") // Up, three times
	larry.expect("set spaces 77")
	larry.send("\r")
	larry.expect("^ok   spaces 77, for all nodes$")
	larry.expectPrompt("larry")
	larry.send("\x12SPACES 7") // Ctrl-R searches the history, ignoring case
	larry.expect("set spaces 77 +search: Enter runs this")
	larry.send("\r")
	larry.expect("^ok   spaces 77, for all nodes$")
	tty := h.open(24, "attach", "larry")
	tty.expectPrompt("larry")
	tty.send("members\r")
	tty.expect("this node")
	tty.expectPrompt("larry")
	tty.send("history\r")
	tty.expect("^    4  history$") // lines 1 to 3 are "spaces", "set spaces 77" and "members"
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	tty.send("spaces\r")
	tty.expect("^77 spaces: ")
	tty.send("quit\r")
	tty.expectExit(0)
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("attach has created a history: %v", err)
	}
	larry.send("\x04")
	larry.expectExit(0)
}

func TestHistoryWithoutStateDirectory(t *testing.T) {
	h := newHost(t)
	if err := os.WriteFile(filepath.Join(h.dir, ".local"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	larry := h.open(24, "--sname", "larry")
	larry.expect("^note: command history will not be saved: .*not a directory$")
	larry.expectPrompt("larry")
	larry.send("spaces\r")
	larry.expect("^100 spaces: ")
	larry.expectPrompt("larry")
	larry.send("\x1b[A")
	larry.expect("spaces")
	larry.send("\x03\x04")
	larry.expectExit(0)
}
