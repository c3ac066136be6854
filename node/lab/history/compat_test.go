package history

import (
	"strings"
	"testing"
	"time"

	"parking/lot"
)

// New kinds of information must be stored as Member records whose text begins with "alive", so that the last release
// ignores them. It treats an unknown record kind as damage, and any other Member text as a death.
func TestLastReleaseIgnoresNewRecords(t *testing.T) {
	want := lot.ChangeID{Host: lot.Host{Node: "larry", Incarnation: 7}, Seq: 12}
	loaded := LoadedEntry(time.Now(), want, "A is 1")
	for _, r := range []Record{loaded, {Kind: Member, Text: Hindered}, {Kind: Member, Text: Unhindered}} {
		if r.Kind != Member || !strings.HasPrefix(r.Text, "alive") {
			t.Errorf(`got the record %+v, want a Member record that starts with "alive"`, r)
		}
		if entry, plate, ok := EntryIn(&r); ok != (r == loaded) || ok && (entry != want || plate != "A is 1") {
			t.Errorf("%q has the entry %v of %q: %v", r.Text, entry, plate, ok)
		}
	}
}
