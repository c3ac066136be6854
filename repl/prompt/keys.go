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

// These are the bytes that terminals send for keys.
const (
	tab       = "\t"
	enter     = "\r"
	escape    = "\x1b"
	deleteKey = "\x1b[3~"
	backspace = "\x7f"
	noKey     = "\x1b[E" // a key that go-prompt ignores

	ctrlC = "\x03"
	ctrlD = "\x04"
	ctrlG = "\x07"
	ctrlL = "\x0c"
	ctrlR = "\x12"

	// replaceKey is what go-prompt receives instead of a Tab that completes the word. Users cannot type it.
	replaceKey = "\x1b\t"

	pasteStart = "\x1b[200~" // comes before pasted text
	pasteEnd   = "\x1b[201~" // comes after pasted text
)

// supportedControls are the control characters that the prompt passes on to go-prompt. It drops all others, because
// they would make go-prompt accept the selected suggestion.
const supportedControls = "\x01\x02" + ctrlD + "\x05\x06" + ctrlG + "\x08\x0b" + ctrlL + "\x0e\x10" + ctrlR + "\x15\x17" + backspace

// aliases maps other encodings of Home, End and the word keys to the ones that the prompt knows.
var aliases = map[string]string{
	"\x1bOH": "\x1b[H", "\x1bOF": "\x1b[F", // Home and End in application mode
	"\x1b[1;3D": "\x1bb", "\x1b[1;3C": "\x1bf", // Alt-Left and Alt-Right in xterm and tmux
	"\x1b[1;9D": "\x1bb", "\x1b[1;9C": "\x1bf", // in iTerm2
	"\x1b\x1b[D": "\x1bb", "\x1b\x1b[C": "\x1bf", "\x1b\x1bOD": "\x1bb", "\x1b\x1bOC": "\x1bf", // in rxvt, and with Option as Esc+
	"\x1bOd": "\x1bb", "\x1bOc": "\x1bf", // Ctrl-Left and Ctrl-Right in rxvt
	"\x1b\b": "\x1b\x7f", // Alt-Backspace where Backspace sends Ctrl-H
}

// isKey reports whether the escape sequence is a key that the prompt supports.
func isKey(seq string) bool {
	return goprompt.GetKey([]byte(seq)) != goprompt.NotDefined ||
		slices.ContainsFunc(wordKeys, func(b goprompt.ASCIICodeBind) bool { return string(b.ASCIICode) == seq })
}

// isTextToken reports whether a token is text instead of a key.
func isTextToken(token string) bool { return token[0] >= ' ' && token != backspace }

// maxControlString is the number of bytes after which the tokenizer stops waiting for the end of a
// control string. Terminals send such strings when a program asks for their properties.
const maxControlString = 4096

// A tokenizer divides the bytes from the terminal into tokens. A token is a key that the prompt
// supports, or printable text. The zero value is ready to use.
type tokenizer struct {
	incomplete []byte // an incomplete character or escape sequence at the end of the last read
	pasting    bool   // the bytes are between pasteStart and pasteEnd
	multiline  bool   // the last read had several lines, so the user has pasted them
	transcript transcript
}

// feed takes the bytes of the next read, and returns the tokens that are complete now.
func (t *tokenizer) feed(read []byte) (tokens []string) {
	in := append(t.incomplete, read...)
	t.incomplete = nil
	t.multiline = max(bytes.Count(read, []byte("\r")), bytes.Count(read, []byte("\n"))) > 1
	if !t.pasting {
		// Typed keys arrive one by one, so text after an Enter was pasted, even if the terminal does not mark it.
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

// escapePending reports whether the last read ended with the key Esc or an unfinished escape sequence.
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

// nextToken returns the first token of the input, and its number of bytes, which is 0 if the token is
// incomplete. The token is empty if the prompt ignores these bytes.
func (t *tokenizer) nextToken(in []byte) (token string, n int) {
	switch c := in[0]; {
	case c == ctrlC[0]:
		t.pasting = false // so that Ctrl-C ends a paste whose end was lost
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
			return " ", 1 // a blank replaces a pasted tab, whose width would depend on its column
		}
		return tab, 1
	case c >= ' ' && c != backspace[0]:
		return printablePrefix(in)
	case !t.pasting && strings.IndexByte(supportedControls, c) >= 0:
		return string(c), 1
	}
	return "", 1
}

// printablePrefix returns the text at the beginning of the input, and its number of bytes. It omits invalid UTF-8
// and control characters, because they could control the terminal.
func printablePrefix(in []byte) (text string, n int) {
	var b strings.Builder
	for n < len(in) && in[n] >= ' ' && in[n] != backspace[0] && utf8.FullRune(in[n:]) {
		r, size := utf8.DecodeRune(in[n:])
		n += size
		switch {
		case r == utf8.RuneError && size == 1, unicode.IsControl(r):
		case unicode.Is(unicode.Cf, r): // omit invisible characters of web pages, such as soft hyphens
		case r != ideographicSpace && unicode.Is(unicode.Zs, r): // keep U+3000, the wide blank of East Asian keyboards
			b.WriteByte(' ')
		default:
			b.WriteRune(r)
		}
	}
	return b.String(), n
}

// escapeSequence returns the key for the escape sequence at the beginning of the input, and its number of bytes.
// The key is empty if the prompt does not support it, or if the sequence was pasted.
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

// sequenceLen returns the length of the escape sequence (ECMA-48) at the beginning of the input, in bytes.
// It returns 0 if the sequence is incomplete.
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
			if c < ' ' || c > '~' { // the sequence is incomplete, and c belongs to the next key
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
	case ']', 'P', 'X', '^', '_': // control string, which ends with BEL or ESC \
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
		return 1 // the key Esc, followed by another key
	}
	_, size := utf8.DecodeRune(in[1:])
	return 1 + size // Alt together with another key
}

// wordKeys move the cursor by a word (Alt-B and Alt-F) or delete a word (Alt-D and Alt-Backspace), as in Emacs.
// go-prompt does not know these keys.
var wordKeys = []goprompt.ASCIICodeBind{
	{ASCIICode: []byte("\x1bb"), Fn: backWord},
	{ASCIICode: []byte("\x1bf"), Fn: forwardWord},
	{ASCIICode: []byte("\x1bd"), Fn: func(b *goprompt.Buffer) {
		n := wordLenAfter(b)
		b.CursorRight(n) // delete backwards, because Buffer.Delete counts bytes instead of characters
		b.DeleteBeforeCursor(n)
	}},
	{ASCIICode: []byte("\x1b\x7f"), Fn: func(b *goprompt.Buffer) { b.DeleteBeforeCursor(wordLenBefore(b)) }},
}

func backWord(b *goprompt.Buffer)    { b.CursorLeft(wordLenBefore(b)) }
func forwardWord(b *goprompt.Buffer) { b.CursorRight(wordLenAfter(b)) }

// wordSeparators are the characters between two words.
const wordSeparators = " !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"

// wordLenBefore returns how many characters the cursor must move back to reach the beginning of a word.
func wordLenBefore(b *goprompt.Buffer) int {
	return utf8.RuneCountInString(b.Document().GetWordBeforeCursorUntilSeparatorIgnoreNextToCursor(wordSeparators))
}

// wordLenAfter returns how many characters the cursor must move forward to reach the end of a word.
func wordLenAfter(b *goprompt.Buffer) int {
	return utf8.RuneCountInString(b.Document().GetWordAfterCursorUntilSeparatorIgnoreNextToCursor(wordSeparators))
}
