package prompt

import (
	"bytes"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	goprompt "github.com/c-bata/go-prompt"
)

// Keys, as the terminal encodes them.
const (
	tab       = "\t"
	enter     = "\r"
	escape    = "\x1b"
	deleteKey = "\x1b[3~"
	backspace = "\x7f"
	noKey     = "\x1b[E" // ignored by go-prompt

	ctrlC = "\x03"
	ctrlD = "\x04"
	ctrlG = "\x07"
	ctrlL = "\x0c"
	ctrlR = "\x12"

	// replaceKey is a synthetic key bound to [completer.replaceWord]. The tokenizer never produces it.
	replaceKey = "\x1b\t"

	// Bracketed paste markers.
	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
)

// supportedControls lists the control characters to forward to go-prompt. Unsupported ones are dropped because they
// would make it accept the selected suggestion.
const supportedControls = "\x01\x02" + ctrlD + "\x05\x06" + ctrlG + "\x08\x0b" + ctrlL + "\x0e\x10" + ctrlR + "\x15\x17" + backspace

// aliases maps terminal-specific key encodings to the canonical ones.
var aliases = map[string]string{
	"\x1bOH": "\x1b[H", "\x1bOF": "\x1b[F", // Home and End in application mode
	"\x1b[1;3D": "\x1bb", "\x1b[1;3C": "\x1bf", // Alt-Left and Alt-Right in xterm and tmux
	"\x1b[1;9D": "\x1bb", "\x1b[1;9C": "\x1bf", // in iTerm2
	"\x1b\x1b[D": "\x1bb", "\x1b\x1b[C": "\x1bf", "\x1b\x1bOD": "\x1bb", "\x1b\x1bOC": "\x1bf", // in rxvt, and with Option as Esc+
	"\x1bOd": "\x1bb", "\x1bOc": "\x1bf", // Ctrl-Left and Ctrl-Right in rxvt
	"\x1b\b": "\x1b\x7f", // Alt-Backspace where Backspace sends Ctrl-H
}

// isKey reports whether seq is known to go-prompt or bound in wordKeys.
func isKey(seq string) bool {
	return goprompt.GetKey([]byte(seq)) != goprompt.NotDefined ||
		slices.ContainsFunc(wordKeys, func(b goprompt.ASCIICodeBind) bool { return string(b.ASCIICode) == seq })
}

func isTextToken(token string) bool { return token[0] >= ' ' && token != backspace }

// maxControlString is how many bytes of an unterminated control string to buffer before giving up. Terminals send
// control strings in response to queries.
const maxControlString = 4096

// A tokenizer splits terminal input into tokens, each either a supported key or a run of printable text. Anything else
// is dropped. The zero value is ready to use.
type tokenizer struct {
	incomplete []byte // partial rune or escape sequence left over from the last read
	pasting    bool   // inside a bracketed paste
	multiline  bool   // the last read held several lines, which implies a paste
	transcript transcript
}

// feed consumes the bytes from one read and returns the tokens they complete.
func (t *tokenizer) feed(read []byte) (tokens []string) {
	in := append(t.incomplete, read...)
	t.incomplete = nil
	t.multiline = max(bytes.Count(read, []byte("\r")), bytes.Count(read, []byte("\n"))) > 1
	if !t.pasting {
		// Not every terminal brackets pastes. Keystrokes arrive one per read, so text after an Enter must be pasted.
		textAfterEnter := bytes.Contains(bytes.TrimRight(read, "\r"), []byte("\r"))
		t.transcript = transcript{isPaste: textAfterEnter}
	}
	for len(in) > 0 {
		token, n := t.nextToken(in)
		if n == 0 {
			t.incomplete = bytes.Clone(in)
			break
		}
		in = in[n:]
		if token == "" {
			continue
		}
		if t.transcript.skips(token) {
			continue
		}
		last := len(tokens) - 1
		followsText := last >= 0 && isTextToken(tokens[last])
		if followsText && isTextToken(token) {
			tokens[last] += token
		} else {
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// escapePending reports whether the leftover input is a lone Esc or a partial escape sequence, outside a paste.
func (t *tokenizer) escapePending() bool {
	return !t.pasting && bytes.HasPrefix(t.incomplete, []byte(escape))
}

// timeout returns how long to wait for the rest of a pending escape sequence.
func (t *tokenizer) timeout() time.Duration {
	if len(t.incomplete) > 2 || bytes.ContainsAny(t.incomplete, "[O") {
		return sequenceTimeout
	}
	return escapeTimeout
}

// nextToken returns the first token of the input and the number of bytes consumed, which is 0 if more input is needed.
// An empty token means that the bytes should be skipped.
func (t *tokenizer) nextToken(in []byte) (token string, n int) {
	switch c := in[0]; {
	case c == ctrlC[0]:
		t.pasting = false // lets the user recover from a lost pasteEnd
		t.transcript = transcript{}
		return ctrlC, 1
	case bytes.HasPrefix(in, []byte("\r\n")):
		return enter, 2
	case c == '\r' || c == '\n':
		return enter, 1
	case c == escape[0]:
		return t.escapeSequence(in)
	case c == '\t':
		if t.pasting || t.multiline {
			return " ", 1 // a literal tab's width would depend on its column
		}
		return tab, 1
	case c >= ' ' && c != backspace[0]:
		return printablePrefix(in)
	case !t.pasting && strings.IndexByte(supportedControls, c) >= 0:
		return string(c), 1
	}
	return "", 1
}

// printablePrefix returns the text at the start of the input and the number of bytes consumed. It drops invalid UTF-8
// and control characters, which aren't safe to echo, and normalizes spaces.
func printablePrefix(in []byte) (text string, n int) {
	var b strings.Builder
	for n < len(in) && in[n] >= ' ' && in[n] != backspace[0] && utf8.FullRune(in[n:]) {
		r, size := utf8.DecodeRune(in[n:])
		n += size
		switch {
		case r == utf8.RuneError && size == 1, unicode.IsControl(r):
		case unicode.Is(unicode.Cf, r): // drop invisible characters copied from web pages, such as soft hyphens
		case r != ideographicSpace && unicode.Is(unicode.Zs, r):
			b.WriteByte(' ')
		default:
			b.WriteRune(r)
		}
	}
	return b.String(), n
}

// escapeSequence is nextToken for input that starts with Esc. It also tracks bracketed pastes.
func (t *tokenizer) escapeSequence(in []byte) (key string, n int) {
	n = sequenceLen(in)
	seq := string(in[:n])
	if canonical, ok := aliases[seq]; ok {
		seq = canonical
	}
	switch {
	case seq == pasteStart:
		t.pasting = true
		t.transcript = transcript{isPaste: true}
	case seq == pasteEnd:
		t.pasting = false
		t.transcript = transcript{}
	case t.pasting: // pasted keys are ignored
	case seq == escape, isKey(seq):
		return seq, n
	}
	return "", n
}

// sequenceLen returns the length of the ECMA-48 escape sequence at the start of in, or 0 if more input is needed.
func sequenceLen(in []byte) int {
	if len(in) < 2 {
		return 0
	}
	for alias := range aliases {
		n := min(len(in), len(alias))
		if string(in[:n]) != alias[:n] {
			continue
		}
		if n < len(alias) {
			return 0
		}
		return n
	}
	switch in[1] {
	case '[':
		for i, c := range in[2:] {
			if i == 0 && c == '[' { // F1 to F5 on the Linux console
				continue
			}
			if c < ' ' || c > '~' { // truncated sequence; c starts the next key
				return i + 2
			}
			if c >= '@' {
				return i + 3
			}
		}
		return 0
	case 'O': // arrow or function key
		if len(in) < 3 {
			return 0
		}
		if in[2] < ' ' { // Alt-O, followed by a key such as Enter
			return 2
		}
		return 3
	case ']', 'P', 'X', '^', '_': // control string, terminated by BEL or ESC \
		for i, c := range in[2:] {
			if c == '\a' {
				return i + 3
			}
			if c < ' ' { // Esc, or a key such as Enter
				return i + 2
			}
		}
		if len(in) > maxControlString {
			return len(in)
		}
		return 0
	case escape[0], ctrlC[0], '\r', '\n':
		return 1 // a lone Esc followed by another key
	}
	_, size := utf8.DecodeRune(in[1:])
	return 1 + size // Alt plus a key
}

// wordKeys adds the Emacs bindings that go-prompt is missing: Alt-B, Alt-F, Alt-D and Alt-Backspace.
var wordKeys = []goprompt.ASCIICodeBind{
	{ASCIICode: []byte("\x1bb"), Fn: backWord},
	{ASCIICode: []byte("\x1bf"), Fn: forwardWord},
	{ASCIICode: []byte("\x1bd"), Fn: func(b *goprompt.Buffer) {
		n := wordLenAfter(b)
		b.CursorRight(n) // delete backwards because Buffer.Delete counts bytes, not runes
		b.DeleteBeforeCursor(n)
	}},
	{ASCIICode: []byte("\x1b\x7f"), Fn: func(b *goprompt.Buffer) { b.DeleteBeforeCursor(wordLenBefore(b)) }},
}

func backWord(b *goprompt.Buffer)    { b.CursorLeft(wordLenBefore(b)) }
func forwardWord(b *goprompt.Buffer) { b.CursorRight(wordLenAfter(b)) }

const wordSeparators = " !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"

// wordLenBefore returns the distance in runes from the cursor back to the start of a word.
func wordLenBefore(b *goprompt.Buffer) int {
	return utf8.RuneCountInString(b.Document().GetWordBeforeCursorUntilSeparatorIgnoreNextToCursor(wordSeparators))
}

// wordLenAfter returns the distance in runes from the cursor to the end of a word.
func wordLenAfter(b *goprompt.Buffer) int {
	return utf8.RuneCountInString(b.Document().GetWordAfterCursorUntilSeparatorIgnoreNextToCursor(wordSeparators))
}
