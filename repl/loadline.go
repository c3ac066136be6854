package repl

import (
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"io"
	"strings"

	"parking/lot"
	"parking/repl/lotfile"
	"parking/repl/safefile"
)

// This file encodes and decodes the command that carries a saved lot from the terminal to its node.

// inlineFilePrefix marks an argument of "load" as the file's contents, gzipped and base64-encoded, rather than its name.
// The terminal sends the contents because the node may not have access to the file. The two may run different versions,
// so the prefix must never change.
const inlineFilePrefix = "gzip:"

// The node validates the lot, and doing all of that twice would be slow. So the terminal checks only the first checkedSize
// bytes, which weeds out other files early, and the whole of a line above longLoadLine. The node holds several copies of a
// line, and damage that doesn't compress could exhaust its memory. A million vehicles take about half of longLoadLine.
const (
	checkedSize  = 1 << 20
	longLoadLine = 32 << 20
)

// writeLoadLine writes the command that carries file. The file's name is only used in errors.
func writeLoadLine(line *strings.Builder, name string, file io.Reader) error {
	const command = "load " + inlineFilePrefix
	line.WriteString(command)
	encoder := base64.NewEncoder(base64.RawStdEncoding, line)
	compressor, _ := gzip.NewWriterLevel(encoder, gzip.BestSpeed) // fails only for an invalid level
	content := &io.LimitedReader{R: io.TeeReader(file, compressor), N: lotfile.MaxSize + 1}

	start := &io.LimitedReader{R: content, N: checkedSize}
	_, err := lotfile.Read(name, start)
	if start.N > 0 { // the result is final
		return cmp.Or(err, compressor.Close(), encoder.Close())
	}
	_, err = io.Copy(io.Discard, content)
	switch err = cmp.Or(err, compressor.Close(), encoder.Close()); {
	case err != nil:
		return lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, safefile.Cause(err))
	case content.N == 0:
		return lotfile.TooLarge(name)
	case line.Len() > longLoadLine:
		_, err = readInlineLot(name, line.String()[len(command):])
	}
	return err
}

// readInlineLot decodes what follows inlineFilePrefix.
func readInlineLot(name, encoded string) (lotfile.Lot, error) {
	content, err := gzip.NewReader(base64.NewDecoder(base64.RawStdEncoding, strings.NewReader(encoded)))
	if err != nil {
		return lotfile.Lot{}, lot.Refuse(lot.Usage, "the terminal has sent a damaged file: %v", err)
	}
	return lotfile.Read(name, content)
}
