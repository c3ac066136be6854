package spelling

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText returns a reader that strips r's byte-order mark, and converts UTF-16 to UTF-8 if the mark calls for it. It
// streams, so each line is available as soon as it arrives.
//
// Legacy code pages pass through unchanged. Use [CheckText] to detect them.
func DecodeText(r io.Reader) io.Reader {
	return transform.NewReader(r, encoding.BOMOverride(transform.Nop))
}

// CheckText returns an error unless text is UTF-8. Accepting other encodings would garble letters, and could record a
// different plate from the one in the file.
func CheckText(text []byte) error {
	switch {
	case bytes.IndexByte(text, 0) >= 0: // in UTF-16, every ASCII character includes a zero byte
		return errors.New("this is not text in UTF-8, but perhaps UTF-16 without a byte-order mark; save the file as UTF-8")
	case !utf8.Valid(text):
		return errors.New("a letter here is not in UTF-8, but in the code page of another system; save the file as UTF-8")
	}
	return nil
}

// CheckLines applies [CheckText] to each line, and returns the first error with its 1-based line number.
func CheckLines(text []byte) (number int, err error) {
	if bytes.IndexByte(text, '\n') < 0 && CheckText(text) != nil {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	for line := range bytes.Lines(text) {
		number++
		if err := CheckText(line); err != nil {
			return number, err
		}
	}
	return 0, nil
}
