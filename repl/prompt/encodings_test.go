package prompt

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestKeyEncodings(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	for want, keys := range map[string][]string{
		"Xsay one two": {"\x1b[H", "\x1bOH", "\x1b[1~", "\x1b[7~"},
		"say one twoX": {"\x01\x1b[F", "\x01\x1bOF", "\x01\x1b[4~", "\x01\x1b[8~"},
		"say one Xtwo": {"\x1bb", "\x1b[1;3D", "\x1b[1;9D", "\x1b\x1b[D", "\x1b\x1bOD", "\x1b[1;5D", "\x1b[5D", "\x1bOd"},
		"sayX one two": {"\x01\x1bf", "\x01\x1b[1;3C", "\x01\x1b[1;9C", "\x01\x1b\x1b[C", "\x01\x1b\x1bOC", "\x01\x1b[1;5C", "\x01\x1bOc"},
		"say one X":    {"\x1b\x7f", "\x1b\b"},
		"X one two":    {"\x01\x1bd"},
	} {
		for i, key := range keys {
			s.send(fmt.Sprintf("say one two%sX\x05 %d\r", key, i))
			s.waitReport(fmt.Sprintf("exec %s %d", want, i))
			s.waitPrompt()
		}
	}
}

// Enter must never be swallowed as part of an escape sequence, whichever byte follows Esc.
func TestEnterEndsEverySequence(t *testing.T) {
	for c := range 256 {
		var tok tokenizer
		if got := tok.feed([]byte{escape[0], byte(c), '\r'}); !slices.Contains(got, enter) || len(tok.incomplete) > 0 {
			t.Errorf("Esc, %q and Enter give %q, and leave %q", byte(c), got, tok.incomplete)
		}
	}
}

// Some keys send what looks like the start of an escape sequence. If the rest never arrives, the prompt must time out
// and accept text again.
func TestUnfinishedSequenceExpires(t *testing.T) {
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	defer w.Close()
	k := &keyboard{ctx: t.Context(), tty: &terminal{fd: -1, file: r}}
	for _, start := range []string{"\x1b_", "\x1b]", "\x1bP", "\x1bX", "\x1b^", "\x1b[", "\x1bO", "\x1b[1;", "\x1b[7$", "\x1b\x1b", "\x1b\x1b["} {
		k.tokenizer.feed([]byte(start))
		if !k.tokenizer.escapePending() {
			t.Fatalf("the prompt would wait forever after %q", start)
		}
		k.waitForInput() // lastRead is zero, so the sequence times out immediately
		if got := k.tokenizer.feed([]byte("spaces")); !slices.Equal(got, []string{"spaces"}) {
			t.Errorf("after %q and a pause, typing gives %q", start, got)
		}
	}
}

// A slow link can split an escape sequence. The prompt must wait longer for more input after an unfinished sequence
// than after bytes that could be a whole key, such as Esc.
func TestPatienceForSequences(t *testing.T) {
	for start, isSequence := range map[string]bool{"\x1b": false, "\x1b_": false, "\x1b[": true, "\x1bO": true, "\x1b]11;rgb": true} {
		var tokens tokenizer
		if tokens.feed([]byte(start)); tokens.timeout() > escapeTimeout != isSequence {
			t.Errorf("after %q, the prompt waits %v", start, tokens.timeout())
		}
	}
}

// Quiet must turn off IEXTEN, or Ctrl-Y would suspend the program on macOS.
func TestQuietTurnsOffExtendedKeys(t *testing.T) {
	_, tty := openPTY(t)
	defer Quiet(tty)()
	if modes(t, tty).Lflag&unix.IEXTEN != 0 {
		t.Error("IEXTEN is on")
	}
}
