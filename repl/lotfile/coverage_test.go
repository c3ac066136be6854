package lotfile

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parking/lot/spans"
)

var exampleChanges = Changes{"gary/02": UpTo(7), "larry/01": spans.Set{{First: 2, Last: 3}, {First: 6, Last: 6}}}

// writeExample returns the example lot as "save" would write it for exampleChanges.
func writeExample(t *testing.T) string {
	t.Helper()
	s, err := Read("x", strings.NewReader(exampleLot))
	if err != nil {
		t.Fatal(err)
	}
	s.Coverage = exampleChanges.Coverage()
	var text strings.Builder
	if err := s.Write(&text, vehiclesOf(s), MaxSize); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// inspect runs Inspect on a file that holds text, and checks the hash.
func inspect(t *testing.T, path, text string) Changes {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	hash, changes, err := Inspect(path)
	if want := sha256.Sum256([]byte(text)); err != nil || hash != want {
		t.Fatalf("inspecting %q: got the hash %x, %v; want %x", text, hash, err, want)
	}
	return changes
}

// Version 0.8.0 reads only "seen", so that must reach past every gap.
func TestChangesSurviveRoundTrip(t *testing.T) {
	text := writeExample(t)

	got := inspect(t, filepath.Join(t.TempDir(), "lot"), text)

	const want = `"seen":{"gary/02":7,"larry/01":6},"missing":{"larry/01":[{"first":1,"last":1},{"first":4,"last":5}]},`
	if !strings.Contains(text, want) {
		t.Errorf("writing a lot with gaps: got\n%s\nwant it to contain %s", text, want)
	}
	if diff := cmp.Diff(exampleChanges, got); diff != "" {
		t.Errorf("inspecting an intact file: changes mismatch (-want +got):\n%s", diff)
	}
}

func TestChecksumCoversEveryByte(t *testing.T) {
	text := writeExample(t)
	path := filepath.Join(t.TempDir(), "lot")
	for at := range len(text) {
		flipped := []byte(text)
		flipped[at] ^= 1
		for how, altered := range map[string]string{
			"flipping a bit of":    string(flipped),
			"truncating at":        text[:at],
			"adding a space after": text[:at+1] + " " + text[at+1:],
		} {
			if got := inspect(t, path, altered); len(got) > 0 {
				t.Fatalf("inspecting a file after %s byte %d: got the changes %v, want none", how, at, got)
			}
		}
	}
}

// Only "save" needs these fields, so a bad edit there must not prevent a lot from loading.
func TestReadIgnoresCoverageAndChecksum(t *testing.T) {
	for _, field := range []string{"seen", "Seen", "missing", "MISSING", "checksum"} {
		for _, value := range []string{`null`, `"00"`, `[1,{}]`, `1e999`, `{"larry/01":-1}`, `{"larry/01":[{"first":9,"last":"1"}]}`} {
			text := strings.Replace(exampleLot, `"spaces"`, `"`+field+`":`+value+`,"spaces"`, 1)

			got, err := Read("lot", strings.NewReader(text))

			if err != nil || len(got.Vehicles) != 2 {
				t.Errorf("reading a lot with %q:%s: got %d vehicles, %v; want 2", field, value, len(got.Vehicles), err)
			}
		}
	}
}
