package session

import (
	"bytes"
	"io"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parking/repl/spelling"
)

// readSource decodes a script to UTF-8, converting CR-only line endings to LF. It reads up to one byte past
// maxScriptSize so that the caller can detect an oversized file.
func readSource(r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(spelling.DecodeText(r), maxScriptSize+1))
	if bytes.IndexByte(text, '\n') < 0 {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, err
}

// normalize removes invisible differences between strings, the same way that commands normalize plates.
func normalize(text string) string { return norm.NFC.String(spelling.VisibleText(text)) }

// longDash matches a flag whose -- was autocorrected to an en or em dash.
var longDash = regexp.MustCompile(`(^|[ "])[–—]([a-z])`)

var (
	doubleQuotes = spelling.Replacer(spelling.DoubleQuotes, `"`)
	singleQuotes = spelling.Replacer(spelling.SingleQuotes, "'")
	otherMarks   = strings.NewReplacer("‑", "-", "–", "-", "—", "-", "−", "-", "…", "...")
)

// straighten converts smart quotes, dashes and ellipses to ASCII. Plates can legitimately contain those characters, so
// expectations are tried both as written and straightened.
func straighten(text string) string {
	text = doubleQuotes.Replace(text)
	text = singleQuotes.Replace(text)
	text = longDash.ReplaceAllString(text, "$1--$2")
	return otherMarks.Replace(text)
}
