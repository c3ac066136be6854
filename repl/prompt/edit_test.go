package prompt

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	left = "\x1b[D"
	up   = "\x1b[A"
)

func TestCtrlD(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("abc" + left + left)
	s.waitRow("larry> abc", 8)
	s.send("\x04")
	s.waitRow("larry> ac", 8)
	s.send("\x04\x04\x04\x7f")
	s.waitPrompt()
	s.send("\x04")
	s.waitReturn(nil)
	s.waitRows("larry>")
}

func TestCtrlDWithMenu(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("\t") // shows suggestions for an empty line
	s.waitBottom("        say    something")
	s.send("\x04")
	s.waitReturn(nil)
	s.waitRows("larry>")
}

func TestKeysWithoutMeaning(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say \x1a\x00\x1b[99~\x1b]11;rgb:00/00\x07\x1b[?1;2c\x1bxon\r")
	s.waitReport("exec say on")
	s.send("one two-three\x1bb\x1bbX\x17")
	s.waitRow("larry> one two-three", 11)
	s.send("\x0c")
	s.wait("a clear screen", func() bool {
		return strings.HasPrefix(strings.Join(s.vt.screenRows(), "\n"), "larry> one two-three")
	})
	s.waitRow("larry> one two-three", 11)
	var before, after int
	s.update(func() { before = s.vt.top })
	s.send("XYZ")
	s.waitRow("larry> one XYZtwo-three", 14)
	if s.update(func() { after = s.vt.top }); after != before {
		t.Errorf("after a clear screen, %d rows with copies of the line have scrolled away", after-before)
	}
}

func TestHistory(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say three\r")
	s.waitReport("exec say three")
	s.waitPrompt()
	s.send(up)
	s.waitRow("larry> say three", 16)
	s.send(up)
	s.waitRow("larry> say two", 14)
	s.send("\x0e\x0e")
	s.waitPrompt()
}

func TestHistorySearch(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("\x12")
	s.waitBottom("larry>",
		"        say two          search: Enter runs this",
		`        enter "OLD 1" 3  history`,
		"        say one          history")
	s.send("SAY")
	s.waitBottom("larry> SAY",
		"           say two  search: Enter runs this",
		"           say one  history")
	s.send("\x12")
	s.waitRow("larry> say two", 14)
	s.send("\x12")
	s.waitRow("larry> say one", 14)
	s.send("\x03")
	s.waitPrompt()
	s.send("\x12")
	s.send("none")
	s.waitBottom("larry> none",
		"            none  search: no match in the history")
	s.send("\r") // no match, so Enter runs nothing
	s.waitBottom("larry> none")
	s.checkNoReport("exec none")
	s.send("\x03")
	s.waitPrompt()
	s.send("\x12")
	s.send("OLD")
	s.waitBottom(`           enter "OLD 1" 3  search: Enter runs this`)
	s.send("\r") // runs the best match
	s.waitReport(`exec enter "OLD 1" 3`)
	s.waitBottom(`larry> enter "OLD 1" 3`, "larry>")
	s.waitPrompt()
	s.send("\x12")
	s.waitBottom("        say one          history")
	s.send("\x1b") // Esc ends the search
	s.waitPrompt()
	s.waitBottom("larry>")
	s.send("e")
	s.waitBottom("larry> e",
		"         enter  a vehicle enters",
		"         exit   a vehicle leaves")
}

func TestCompletion(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("ga")
	s.waitBottom("larry> ga",
		"          gate   one gate",
		"          gates  all gates")
	s.send("\t") // completes the common prefix
	s.waitBottom("larry> gate",
		"            gate   one gate",
		"            gates  all gates")
	s.send("\t\t") // selects the first entry, then the second
	s.waitBottom("larry> gates",
		"            gate   one gate",
		"           >gates  all gates")
	s.order("event meanwhile")
	s.waitRows("meanwhile",
		"larry> gates",
		"            gate   one gate",
		"           >gates  all gates")
	s.waitRow("larry> gates", 12)
	s.send(" \x7f")
	s.waitRow("larry> gates", 12)
	s.send(` "A`)
	s.waitBottom(`larry> gates "A`,
		`                ABC 123"  in the lot`,
		`                ABD 77"   in the lot`)
	s.send("\t")
	s.waitRow(`larry> gates "AB`, 16)
	s.send("\t")
	s.waitRow(`larry> gates "ABC 123"`, 22)
	s.send(" x")
	s.waitRow(`larry> gates "ABC 123" x`, 24)
	s.send("\r")
	s.waitReport(`exec gates "ABC 123" x`)
	s.waitPrompt()
	s.send("he\t") // completes the only match and adds a space
	s.waitRow("larry> help", 12)
	s.send("r\tx\r")
	s.waitReport("exec help read x")
}

func TestMenuFitsWindow(t *testing.T) {
	s := startHelper(t, 3, 40, "")
	s.send("say one\r")
	s.waitReport("exec say one")
	s.waitPrompt()
	s.send("\t")
	s.waitBottom("larry>",
		"        enter  a vehicle enters",
		"        exit   a vehicle leaves")
	s.send("\t\t\t\t")
	s.waitBottom("larry> gates",
		"        gate   one gate",
		"       >gates  all gates")
	s.order("event meanwhile")
	s.waitRows("larry> say one", "said one", "meanwhile", "larry> gates",
		"        gate   one gate",
		"       >gates  all gates")
	s.send(strings.Repeat("0123456789", 8) + "\r")
	s.waitReport("exec gates" + strings.Repeat("0123456789", 8))
}

func TestPaste(t *testing.T) {
	var lines []string
	for i := range 10 {
		lines = append(lines, fmt.Sprintf("say\tline %d", i))
	}
	for name, paste := range map[string]string{
		"bracketed": pasteStart + strings.Join(lines, "\n") + "\n\x1b[31mha\tlf" + pasteEnd,
		"plain":     strings.Join(lines, "\r") + "\rha\tlf",
	} {
		t.Run(name, func(t *testing.T) {
			s := startHelper(t, 16, 60, "")
			s.send(paste)
			var rows, want []string
			for i := range 10 {
				want = append(want, fmt.Sprintf("say line %d", i))
				rows = append(rows, "larry> "+want[i], fmt.Sprintf("said line %d", i))
			}
			s.waitRows(append(rows, "larry> ha lf")...)
			s.waitRow("larry> ha lf", 12)
			s.waitExecuted(want...)
		})
	}
}

// go-prompt takes 10 ms per key, so complete lines must bypass it. The helper's completer panics if it sees "bang".
func TestPastedLinesBypassEditor(t *testing.T) {
	for name, paste := range map[string]string{
		"bracketed": pasteStart + "bang 1\nbang 2\n" + pasteEnd,
		"plain":     "bang 1\rbang 2\r",
	} {
		t.Run(name, func(t *testing.T) {
			s := startHelper(t, 16, 60, "")

			s.send(paste)

			s.waitRows("larry> bang 1", "larry> bang 2", "larry>")
			s.waitExecuted("bang 1", "bang 2")
			s.send(up)
			s.waitRow("larry> bang 2", 13)
		})
	}
}

// Pasting a transcript must be the same as typing just its commands.
func TestPasteTranscript(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send(pasteStart + "larry> say one\n   said one\n\n# Again:\nlarry> say two\n   said two" + pasteEnd)
	s.waitRows("larry> say one", "said one", "larry> say two", "said two", "larry>")
	s.send("say three\r")
	s.waitExecuted("say one", "say two", "say three")
}

func TestResize(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say one\r")
	s.waitReport("exec say one")
	s.waitPrompt()
	line := strings.Repeat("0123456789", 7)
	s.send(line + left + left)
	before := []string{"larry> say one", "said one"}
	rows := func(line string, cols int) []string {
		return slices.Concat(before, wrap("larry> "+line, cols))
	}
	s.waitRows(rows(line, 60)...)
	s.waitRow(line[53:], 15)
	for _, cols := range []int{40, 30, 70, 100, 60} {
		s.resize(16, cols)
		line = line[:68] + "x" + line[68:]
		s.send("x" + left)
		s.waitRows(rows(line, cols)...)
		s.wait("cursor", func() bool { return s.vt.x == (7+68)%cols })
	}
	s.send("\r")
	s.waitReport("exec " + line)
}

func TestNarrowestWindow(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say o")
	for _, cols := range []int{3, 1, 2, 5} {
		s.resize(16, cols)
		s.send("x")
		s.order("event narrow")
	}
	s.resize(16, 60)
	s.send("\r")
	s.waitExecuted("say oxxxx")
	s.waitPrompt()
	s.resize(16, 2)
	s.order("cancel")
	s.waitReturn(context.Canceled)
}

func TestLongestLine(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	for range 20 {
		s.send(strings.Repeat("0123456789", 400))
	}
	s.send("\x15say one\r")
	s.waitExecuted("say one")
	s.send("\x04")
	s.waitReturn(nil)
}

func TestWideCharacters(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say 駐車場" + left)
	s.waitRow("larry> say 駐車場", 15)
	s.order("event 車")
	s.waitRows("車", "larry> say 駐車場")
	s.waitRow("larry> say 駐車場", 15)
	s.send("満\x04\r")
	s.waitReport("exec say 駐車満")
}

func TestNoColor(t *testing.T) {
	for mode, colors := range map[string]bool{"": true, "nocolor": false} {
		t.Run(mode, func(t *testing.T) {
			s := startHelper(t, 16, 60, mode)
			s.send("gate\t")
			s.waitBottom("larry> gate",
				"           >gate   one gate",
				"            gates  all gates")
			s.send("\x03")
			s.waitPrompt()
			s.wait("colours", func() bool { return s.vt.colors > 0 == colors })
		})
	}
}
