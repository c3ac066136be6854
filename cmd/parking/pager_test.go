package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

// "read" must use the pager for long output, but not for output that fits above the prompt.
func TestPaging(t *testing.T) {
	h := newHost(t, "PAGER=sed s/^/PAGED/")
	var fill strings.Builder
	for i := range 30 {
		fmt.Fprintf(&fill, "track_entry CAR%d 1\n", i)
	}
	if err := os.WriteFile(filepath.Join(h.dir, "fill"), []byte(fill.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	larry := h.open(20, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("read\r")
	larry.expect("^crdt on larry .* 0 of 100 taken$")
	larry.send("source ~/fill\r")
	larry.expect("^ok   70 of 100 spaces free$")
	larry.send("help\r")
	larry.expect(" quit ")
	larry.send("read\r")
	larry.expect("^PAGEDcrdt on larry .* 30 of 100 taken$.*^PAGED CAR9 ")
	larry.send("read --limit 3\r")
	larry.expect("^crdt on larry .*^ and 27 more$")
	larry.send("\x04")
	larry.expectExit(0)
}

// The prompt must not steal keystrokes from the pager.
func TestPagerReadsKeys(t *testing.T) {
	h := newHost(t)
	script := filepath.Join(h.dir, "pager")
	h.env = append(h.env, "PAGER="+script)
	testkit.WriteScript(t, script, "#!/bin/sh\ncat > /dev/null\nfor i in 1 2 3 4 5; do\n  echo ask $i\n  read answer < /dev/tty\n  echo \"answer $answer\"\ndone\n")
	larry := h.open(5, "--sname", "larry")
	larry.expectPrompt("larry")
	for i := range 6 {
		larry.send(fmt.Sprintf("track_entry CAR%d 1\r", i))
		larry.expect("^ok ")
	}
	larry.send("read\r")
	for i := 1; i <= 5; i++ {
		larry.expect(fmt.Sprintf("^ask %d$", i))
		for _, key := range "keys" {
			larry.send(string(key))
		}
		larry.send("\n")
		larry.expect("^answer keys$")
	}
	larry.send("spaces\r")
	larry.expect("^100 spaces: 6 taken, 94 free$")
	larry.send("\x04")
	larry.expectExit(0)
}

// The prompt must repeat the first lines of long output. They matter most, but would otherwise scroll away or be
// cleared by the pager.
func TestStartOfLongAnswerStaysVisible(t *testing.T) {
	for _, c := range []struct{ name, pager, wantScreen string }{
		{"with a pager", "cat >/dev/null", `^crdt on larry .* 30 of 100 taken$\s+PLATE .*^ CAR\d+ .*^ \.\.\. and 15 more lines$\s+larry> $`},
		{"without one", "", `^ CAR9 [^\n]*\n^crdt on larry [^\n]*\n([^\n]*taken\n)?larry> $`},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHost(t, "PAGER="+c.pager)
			var fill strings.Builder
			for i := range 30 {
				fmt.Fprintf(&fill, "track_entry CAR%d 1\n", i)
			}
			if err := os.WriteFile(filepath.Join(h.dir, "fill"), []byte(fill.String()), 0o600); err != nil {
				t.Fatal(err)
			}
			larry := h.open(20, "--sname", "larry")
			larry.expectPrompt("larry")
			larry.send("source ~/fill\r")
			larry.expect("^ok   70 of 100 spaces free$")
			larry.expectPrompt("larry")
			larry.send("read\r")
			larry.expect(c.wantScreen)
			larry.send("\x04")
			larry.expectExit(0)
		})
	}
}
