package repl

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
	"parking/repl/lotfile"
)

// longestVehicle returns a distinct vehicle for each i. Its plate, gate and node name take as many bytes as possible in
// a saved lot. It has no conflicts.
func longestVehicle(i int) lot.Vehicle {
	plate := []rune(strings.Repeat("🚗", lot.MaxPlate))
	for at := 0; i > 0; at, i = at+1, i/64 {
		plate[at] = '😀' + rune(i%64)
	}
	entry := lot.Entry{Gate: lot.MaxGates, Node: strings.Repeat("n", lot.MaxName), Since: time.UnixMilli(946_684_800_001)}
	return lot.Vehicle{Plate: lot.Plate(plate), Entry: entry}
}

var largestHead = lotfile.Lot{Ledger: "crdt", Spaces: lot.MaxSpaces, Gates: lot.MaxGates}

// writtenSize saves the given number of maximum-length vehicles, subject to a size limit, and returns the bytes written.
func writtenSize(count, limit int) (size int, err error) {
	out := new(bytes.Buffer)
	err = largestHead.Write(out, func(yield func(lot.Vehicle, error) bool) {
		for i := 0; i < count && yield(longestVehicle(i), nil); i++ {
		}
	}, limit)
	return out.Len(), err
}

func TestMillionLongestVehiclesFit(t *testing.T) {
	one, _ := writtenSize(1, lotfile.MaxSize)
	two, err := writtenSize(2, lotfile.MaxSize)
	if line := two - one; err != nil || line != 181 || one+1_000_000*line > lotfile.MaxSize {
		t.Errorf("a vehicle takes %d bytes, and a file at most %d: %v", line, lotfile.MaxSize, err)
	}
}

// Saving must fail if the file is even one byte over the size limit, since "load" would reject it. It must also stop
// writing soon after passing the limit.
func TestSaveStopsAtLimit(t *testing.T) {
	limit, _ := writtenSize(10, lotfile.MaxSize)
	if _, err := writtenSize(10, limit); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if _, err := writtenSize(10, limit-1); err == nil || !strings.Contains(err.Error(), `the most that "load" reads`) {
		t.Errorf("one byte above the limit: %v", err)
	}
	if size, err := writtenSize(1000, limit); err == nil || size > 2*limit {
		t.Errorf("far above the limit of %d, save has written %d bytes: %v", limit, size, err)
	}
}

func TestLoadRefusesLargeFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lot.json")
	if err := os.WriteFile(file, []byte(exampleLot), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, lotfile.MaxSize+1); err != nil { // sparse, so it takes no disk space
		t.Fatal(err)
	}
	want := fmt.Sprintf("%q is too large: a saved lot has at most 256 MiB; nothing was loaded", file)
	if err := newTestShell(Options{}).Exec(t.Context(), "load "+file); err == nil || err.Error() != want {
		t.Errorf("the error is %v", err)
	}
}

// The error must quote the file name that the user typed, even though the node does the parsing.
func TestLoadNamesDamagedFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lot.json")
	if err := os.WriteFile(file, []byte(strings.Repeat(" ", checkedSize)+exampleLot[:200]), 0o600); err != nil {
		t.Fatal(err)
	}
	withCluster(t, func(t *testing.T, l *testCluster) {
		s := &Shell{Session: l.start("larry").Engine, Name: "larry", Out: io.Discard, Remarks: io.Discard}
		err := s.Exec(t.Context(), "load "+file)
		if lot.CodeOf(err) != lot.Usage || !strings.HasPrefix(err.Error(), fmt.Sprintf("%q ends too early", file)) {
			t.Errorf("the error is %v", err)
		}
	})
}

// A brokenLot is a Session that answers "read" by writing text and then returning err.
type brokenLot struct {
	Session
	text string
	err  error
}

func (s brokenLot) Exec(ctx context.Context, line CommandLine, opt Options, out, remarks io.Writer) error {
	if line.Name() != "read" {
		return smallLot{}.Exec(ctx, line, opt, out, remarks)
	}
	_, _ = io.WriteString(out, s.text)
	return s.err
}

// "save" must leave the old file intact if the node dies partway through answering "read", or if "load" would reject
// the new file.
func TestSaveKeepsOlderFile(t *testing.T) {
	var whole strings.Builder
	_ = smallLot{}.Exec(t.Context(), Parse("read"), Options{}, &whole, nil)
	gone := lot.Refuse(lot.Unknown, "larry ended before it answered")
	cases := map[brokenLot]string{
		{text: strings.Replace(whole.String(), "2000-", "2926-", 1)}: `"load" would refuse ABC 123, because it came in at 2926-`,
		{text: strings.TrimSuffix(whole.String(), "]}")}:             "", // truncated JSON; any error will do
	}
	for end := range whole.Len() + 1 {
		cases[brokenLot{text: whole.String()[:end], err: gone}] = gone.Error()
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "lot.json")
	if err := os.WriteFile(file, []byte(exampleLot), 0o600); err != nil {
		t.Fatal(err)
	}
	for session, want := range cases {
		s := newTestShell(Options{})
		s.Session = session
		err := s.Exec(t.Context(), "save "+file)
		text, _ := os.ReadFile(file)
		files, _ := os.ReadDir(dir)
		if session.err != nil && err != nil && err.Error() != want {
			t.Errorf("after %s: got %q, want only the node's error %q", session.text, err, want)
		}
		if err == nil || !strings.Contains(err.Error(), want) || string(text) != exampleLot || len(files) != 1 {
			t.Fatalf("after %s: %v, want %q; the directory has %v, and the file\n%s", session.text, err, want, files, text)
		}
	}
}

// An 18 MB lot must survive a round trip through "load" and "save".
func TestLargeLotComesBack(t *testing.T) {
	testkit.NeedsLong(t, "loads 100,000 vehicles")
	vehicles := make([]lot.Vehicle, 100_000)
	for i := range vehicles {
		vehicles[i] = longestVehicle(i)
	}
	slices.SortFunc(vehicles, func(a, b lot.Vehicle) int { return strings.Compare(string(a.Plate), string(b.Plate)) })
	file := filepath.Join(t.TempDir(), "lot.json")
	var content bytes.Buffer
	err := largestHead.Write(&content, func(yield func(lot.Vehicle, error) bool) {
		for i := 0; i < len(vehicles) && yield(vehicles[i], nil); i++ {
		}
	}, lotfile.MaxSize)
	if err := errors.Join(err, os.WriteFile(file, content.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	withCluster(t, func(t *testing.T, l *testCluster) {
		s := &Shell{Session: l.start("larry").Engine, Name: "larry", Out: io.Discard, Remarks: io.Discard}
		if err := s.Exec(t.Context(), fmt.Sprintf("load %s\nsave %[1]s.2", file)); err != nil {
			t.Fatal(err)
		}
	})
	var lists []string
	for _, path := range []string{file, file + ".2"} {
		text, _ := os.ReadFile(path)
		lists = append(lists, vehicleLines(string(text)))
	}
	if lists[0] != lists[1] {
		t.Errorf("%d bytes were loaded, and %d other bytes saved", len(lists[0]), len(lists[1]))
	}
}
