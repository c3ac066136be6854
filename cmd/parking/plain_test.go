package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

func TestDumbTerminal(t *testing.T) {
	h := newHost(t, "TERM=dumb")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	gary := h.open(24, "--sname", "gary")
	gary.expectPrompt("gary")
	larry.expect(`  \+ gary joined +2 nodes$`)
	larry.send("track_entry X 1\r")
	larry.expect("^ok   99 of 100 spaces free$")
	larry.expectPrompt("larry")
	gary.expect("  > X came by gate 1 +larry$")
	larry.send("frobnicate\r")
	larry.expect("^error: unknown command frobnicate; ")
	larry.expectPrompt("larry")
	larry.send("watch 50ms spaces\r") // wait for output below, so Ctrl-C arrives after this line has been read
	larry.expect("^100 spaces: 1 taken, 99 free$")
	larry.send("\x03")
	larry.expectPrompt("larry")
	larry.send("half a line\x03")
	larry.expectPrompt("larry")
	larry.send("spaces\r")
	larry.expect("^100 spaces: 1 taken, 99 free$")
	larry.expectPrompt("larry")
	larry.send("kill-node gary\r")
	larry.expect("^ok   gary was killed$")
	gary.expect(`^gary was killed: someone typed "kill-node gary" at another node$`)
	gary.expectExit(137)
	if raw := larry.raw.String(); strings.Contains(raw, "\x1b") {
		t.Errorf("the output has escape sequences: %q", raw)
	}
	larry.send("\x04")
	larry.expectExit(0)
}

// A syntax error must be wrapped to the window's width, even if no command has run yet. With TERM=dumb, ordinary output
// isn't wrapped, and that must still hold after such an error.
func TestTypoWrapsOnlyItsOwnError(t *testing.T) {
	const typo = "track_entry \"unclosed quote\r"
	for _, term := range []string{"xterm", "dumb"} {
		t.Run(term, func(t *testing.T) {
			larry := newHost(t, "TERM="+term).openScript("stty cols 40; "+windowScript, 24, "--sname", "larry")
			larry.expectPrompt("larry")

			larry.send(typo)
			larry.expect(`^error: [^\n]{1,33}\n  \S`)
			larry.expectPrompt("larry")

			if term == "dumb" {
				larry.send("help load\r")
				larry.expect(`"load" does not change vehicles that are in the lot already\. The others`)
			}
		})
	}
}

// If the OS can't poll the terminal, the prompt must fall back to working without line editing.
func TestPromptWithoutDeadlines(t *testing.T) {
	h := newHost(t, "TEST_NO_POLLING=1")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("track_entry X 1\r")
	larry.expect("^ok   99 of 100 spaces free$")
	larry.expectPrompt("larry")
	larry.send("quit\r")
	larry.expectExit(0)
}

// The prompt must work where /dev/tty can't be polled, as on macOS. Linux can't poll regular files, so the test mounts
// one over /dev/tty. Line editing must still work, unless the terminal's real device is hidden too.
func TestTerminalWithoutPolling(t *testing.T) {
	testkit.NeedsCommand(t, "the right to mount a file",
		exec.Command("unshare", "--map-root-user", "--mount", "mount", "--bind", "plain_test.go", "/dev/tty"))
	parking, err := exec.LookPath("parking")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ devices, typed string }{
		"only /dev/tty":   {`/dev/tty`, "spac\t\r"}, // Tab works only with line editing
		"also the device": {`/dev/tty "$(tty)"`, "spaces\r"},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			file := filepath.Join(bin, "file")
			script := fmt.Sprintf("#!/bin/sh\nexec unshare --map-root-user --mount sh -c '"+
				`for d in %s; do mount --bind %s "$d" || exit; done; exec %s "$@"' sh "$@"`, c.devices, file, parking)
			for name, text := range map[string]string{"file": "", "parking": script} {
				testkit.WriteScript(t, filepath.Join(bin, name), text)
			}
			h := newHost(t, "PATH="+bin+":"+os.Getenv("PATH"))
			larry := h.open(24, "--sname", "larry")
			larry.expectPrompt("larry")
			larry.send(c.typed)
			larry.expect("^100 spaces: 0 taken, 100 free$")
			larry.expectPrompt("larry")
			larry.send("quit\r")
			larry.expectExit(0)
		})
	}
}
