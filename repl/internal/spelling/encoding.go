package spelling

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText returns a reader that returns the text of r in UTF-8. r can be in UTF-16 if it begins with a byte-order
// mark. The reader removes this mark, and returns each line as soon as the line has arrived.
//
// The reader does not convert text in the code pages of other systems. CheckText finds such text.
func DecodeText(r io.Reader) io.Reader {
	return transform.NewReader(r, encoding.BOMOverride(transform.Nop))
}

// CheckText returns an error if text is not in UTF-8. Without this check, the program would replace letters, and for
// example record another plate than the one in the file.
func CheckText(text []byte) error {
	switch {
	case bytes.IndexByte(text, 0) >= 0: // UTF-16 has a zero byte beside each letter of the English alphabet
		return errors.New("this is not text in UTF-8, but perhaps UTF-16 without a byte-order mark; save the file as UTF-8")
	case !utf8.Valid(text):
		return errors.New("a letter here is not in UTF-8, but in the code page of another system; save the file as UTF-8")
	}
	return nil
}

// CheckLines returns the number of the first line for which CheckText returns an error, and this error.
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
