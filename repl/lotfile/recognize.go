package lotfile

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"parking/repl/spelling"
)

// This file tells saved lots, even damaged ones, from other files.

// headSize is how many bytes it normally takes to recognize a saved lot.
const headSize = 1 << 10

// Recognize reports whether r has a saved lot's "format" field, even if the rest is damaged. "save" won't overwrite any
// other non-empty file, and "load" won't accept one.
func Recognize(r io.Reader) bool {
	first, _ := io.ReadAll(io.LimitReader(r, headSize))
	if beginsLikeSavedLot(first) {
		return true
	}
	content, _ := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(first), r), MaxSize))
	return beginsLikeSavedLot(content) // another program may have moved "format" after the vehicles
}

// foreignValue matches a value that some programs write although JSON lacks it, such as NaN or NULL. gjson would skip it
// and take the next key for the value.
var foreignValue = regexp.MustCompile(`:\s*\+?[A-Z]\w*`)

func beginsLikeSavedLot(content []byte) bool {
	content = bytes.TrimSpace(content)
	if !bytes.HasPrefix(content, []byte("{")) {
		return false
	}
	content = foreignValue.ReplaceAll(content, []byte(":null"))
	for name, value := range gjson.ParseBytes(content).ForEach {
		if strings.EqualFold(name.Str, "format") {
			return value.Raw == strconv.Quote(Format)
		}
	}
	return false
}

// damagedHead matches the start of a saved lot even if an editor has mangled its quotes, spaces or "format" field.
// Without that field, it requires a ledger and vehicles, a vehicle with a "node", or the other fields in the order that "save"
// writes them. Anything looser would also match logs, configuration files and other car parks' data.
var damagedHead = regexp.MustCompile(`(?is)format\PL{1,8}parking\PL?lot|` +
	`^\W*\{(?:[^}]*\bledger\W+(?:crdt|raft)\b[^}]*\bvehicles\W*\[|[^}]*\bvehicles\W*\[.*\bledger\W+(?:crdt|raft)\b)|` +
	`^\W*\{[^{}]*\bvehicles\W*\[\W*\{[^}]*\bnode\b|\bversion\W+\d.*\bspaces\W+\d+\W+gates\W+\d+\W+vehicles\b`)

// describeForeignFile says what is wrong with a file that isn't a saved lot at all, and what to do instead.
func describeForeignFile(name string, content []byte) string {
	switch {
	case len(bytes.TrimSpace(content)) == 0:
		return `is empty; "load" reads only files that "save" has written`
	case bytes.HasPrefix(bytes.TrimLeft(content, "\x00 \t\r\n"), []byte("{\x00")): // UTF-16 JSON, not just any binary file
		return fmt.Sprintf("is not a saved lot: %v", spelling.CheckText(content))
	case strings.EqualFold(filepath.Ext(name), ".park"):
		return `is a scripted session; type "parking demo FILE" in a terminal to play it`
	}
	return `is not a saved lot, which "save" writes; ` +
		`for a list of vehicles, write a "track_entry" command for each vehicle into a file, and type "source FILE"`
}
