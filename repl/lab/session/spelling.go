package session

import (
	"bytes"
	"io"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parking/repl/internal/spelling"
)

// readSource reads a script as UTF-8 with \n or \r\n at the ends of its lines. It stops one byte after maxScriptSize.
func readSource(r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(spelling.DecodeText(r), maxScriptSize+1))
	if bytes.IndexByte(text, '\n') < 0 {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, err
}

// normalize removes the differences that no reader sees, as a command does with a plate.
func normalize(text string) string { return norm.NFC.String(spelling.VisibleText(text)) }

// longDash matches the long dash into which word processors turn the -- of a flag.
var longDash = regexp.MustCompile(`(^|[ "])[–—]([a-z])`)

var (
	doubleQuotes = spelling.Replacer(spelling.DoubleQuotes, `"`)
	singleQuotes = spelling.Replacer(spelling.SingleQuotes, "'")
	otherMarks   = strings.NewReplacer("‑", "-", "–", "-", "—", "-", "−", "-", "…", "...")
)

// straighten undoes the quotes, dashes and dots of a word processor. A plate may really contain them, so an expectation
// counts both as it stands and straightened.
func straighten(text string) string {
	text = doubleQuotes.Replace(text)
	text = singleQuotes.Replace(text)
	text = longDash.ReplaceAllString(text, "$1--$2")
	return otherMarks.Replace(text)
}
