package repl

import (
	"encoding/csv"
	"regexp"
	"strings"

	"parking/repl/spelling"
)

var (
	// quotedCell matches a row with a whole command in its first cell. A spreadsheet quotes it, and doubles its own quotes.
	quotedCell = regexp.MustCompile(`^"((?:[^"]|"")*)"[,;\t]*$`)
	// entryRow matches a row whose first cell is track_entry, and captures the separator, which depends on the locale. Tabs
	// also separate ordinary words, so those rows must have a gate, and a plate that would otherwise fall apart.
	entryRow = regexp.MustCompile(`^"?(?i:track_entry)"?(?:([,;])\S|(\t)[^\t\\]+ [^\t\\]+\t\d+\t*$)`)
)

// rewriteRow converts a row of a spreadsheet, saved as CSV, to an ordinary command line. Other lines pass through unchanged.
func rewriteRow(line string) string {
	if m := quotedCell.FindStringSubmatch(line); m != nil {
		line = strings.ReplaceAll(m[1], `""`, `"`)
	}
	m := entryRow.FindStringSubmatch(line)
	if m == nil {
		return line
	}
	separator := m[1] + m[2]
	row := csv.NewReader(strings.NewReader(strings.TrimRight(line, separator)))
	row.Comma = rune(separator[0])
	cells, err := row.Read()
	if err != nil {
		return line
	}
	return strings.Join(mapSlice(cells, func(cell string) string { return Quote(spelling.Unquote(cell)) }), " ")
}
