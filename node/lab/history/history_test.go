package history

import (
	"encoding/base64"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/disk/mapped"
)

var larry = lot.Host{Node: "larry", Incarnation: 0x1234567890abcdef}

func newDir(t testing.TB) *Dir { return NewDir(filepath.Join(t.TempDir(), "history"), "g") }

func records(h History) (out []Record) {
	for _, r := range h.Records.All() {
		out = append(out, *r)
	}
	return out
}

func timeAt(ms int64) time.Time { return time.UnixMilli(1700000000000 + ms) }

// samples returns one record of each kind except Began and Present.
func samples() []Record {
	gary := lot.Host{Node: "gary", Incarnation: 7}
	return []Record{
		{Kind: Entered, Real: timeAt(1), First: 1, Last: 1, Stamp: 99, Plate: "ABC 123", Gate: 2},
		{Kind: Saw, Real: timeAt(2), Host: gary, First: 1, Last: 5},
		{Kind: Exited, Real: timeAt(3), First: 2, Last: 2, Stamp: 120, Plate: "ABC 123"},
		{Kind: Set, Real: timeAt(4), First: 3, Last: 3, Stamp: 121, Setting: lot.Setting{Name: "spaces", Value: 7, Initial: true}},
		{Kind: Other, Real: timeAt(5), First: 4, Last: 4, Stamp: 122},
		{Kind: Answered, Real: timeAt(7), Received: timeAt(6), ReceivedStamp: 122, Stamp: 123, Text: "track_exit", Plate: "X", Gate: 1, Code: lot.Absent, Host: gary, First: 3, Last: 4, Need: 2},
		{Kind: Refused, Real: timeAt(8), Text: "enter", Plate: "Y", Gate: 3, Code: lot.Full, Count: 9, Need: 9},
		{Kind: GateStarted, Real: timeAt(9), Gate: 4}, {Kind: GateStopped, Real: timeAt(10), Gate: 4},
		{Kind: FaultBegan, Real: timeAt(11), First: 1 << 63, Last: 1 << 63, Text: "isolate gary"}, {Kind: FaultEnded, Real: timeAt(12), First: 5, Last: 5},
		{Kind: Member, Real: timeAt(13), Host: gary, Text: "failed"}, {Kind: Ended, Real: timeAt(14), Text: "left"},
	}
}

// releasedSegment holds the samples as written by a released version. Later versions must still be able to read it.
const releasedSegment = "cGFya2hpczH2AAAAAAAAACCOHhgkCgYAAAAAAAAAAAABgIDygYOJhQYABWxhcnJ5782rkHhWNBIABGNyZHQD0A8BxgEHQUJDIDEy" +
	"MwIC0A8ABGdhcnkHAAAAAAAAAAEEBNAPAioHQUJDIDEyMwAF0A8DAgZzcGFjZXMOCGZvdW5kaW5nBtAPBAIHoB8C0A8BCnRyYWNr" +
	"X2V4aXQBWAEGYWJzZW50AgMBBAjQDwVlbnRlcgFZAwRmdWxsEhIJ0A8ECtAPBAvQD4CAgICAgICAgAEMaXNvbGF0ZSBnYXJ5DNAP" +
	"BQAN0A8CBmZhaWxlZA7QDwRsZWZ0"

// The format must never change, because nodes running different versions exchange histories.
func TestFormatIsStable(t *testing.T) {
	want, err := base64.StdEncoding.DecodeString(releasedSegment)
	if err != nil {
		t.Fatal(err)
	}
	h, ok := Read([]string{string(want)})
	if !ok {
		t.Error("reading the released segment: ok = false, want true")
	}
	if h.Damaged {
		t.Error("reading the released segment: Damaged = true, want false")
	}
	if h.Host != larry {
		t.Errorf("reading the released segment: Host = %v, want %v", h.Host, larry)
	}
	if h.Ledger != "crdt" {
		t.Errorf("reading the released segment: Ledger = %q, want \"crdt\"", h.Ledger)
	}
	if !h.LastSeen.Equal(timeAt(20)) {
		t.Errorf("reading the released segment: LastSeen = %v, want %v", h.LastSeen, timeAt(20))
	}
	identicalTimes := cmp.Comparer(func(a, b time.Time) bool { return reflect.DeepEqual(a, b) }) // Time.Equal ignores the location
	if diff := cmp.Diff(samples(), records(h), identicalTimes); diff != "" {
		t.Errorf("reading the released segment: records mismatch (-want +got):\n%s", diff)
	}

	c := codec{hostIndex: make(map[lot.Host]int)}
	for _, r := range append([]Record{{Kind: Began, Real: timeAt(0), Host: larry, Text: "crdt"}}, samples()...) {
		c.encode(&r)
	}
	if got := string(c.out); got != string(want[headerSize:]) {
		t.Errorf("wrote\n%q\nwant\n%q", got, want[headerSize:])
	}
}

// Repeated "read" commands that see the same state must be coalesced into one record, which describes the read that
// began last.
func TestManyReadsAreOneRecord(t *testing.T) {
	l, err := NewLog(newDir(t), larry, "raft")
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		l.Add(AnsweredRead(timeAt(int64(i)), 5))
		l.Heartbeat()
	}
	l.Add(AnsweredRead(timeAt(50), 5)) // began earlier but finished later
	l.Add(AnsweredRead(timeAt(200), 6))
	h, _ := Read(l.Segments())
	all := records(h)

	if len(all) != 2 {
		t.Fatalf("logging 101 reads at stamp 5 and one at stamp 6 left %d records, want 2: %+v", len(all), all[:min(len(all), 3)])
	}
	if !all[0].IsRead() {
		t.Errorf("the first record is %+v, want a read", all[0])
	}
	if got, want := all[0].Received, timeAt(99); !got.Equal(want) {
		t.Errorf("the first record has Received = %v, want %v, from the read that began last", got, want)
	}
	if got := all[0].Stamp; got != 5 {
		t.Errorf("the first record has Stamp = %d, want 5", got)
	}
	if got := all[1].Stamp; got != 6 {
		t.Errorf("the second record has Stamp = %d, want 6", got)
	}
}

func TestReadReturnsWhatWasWritten(t *testing.T) {
	a := newDir(t)
	l, err := NewLog(a, larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range samples() {
		l.Add(r)
	}
	read := func(segments []string) History {
		t.Helper()
		h, ok := Read(segments)
		if !ok {
			t.Fatal("reading the log back: ok = false, want true")
		}
		if h.Host != larry {
			t.Fatalf("reading the log back: Host = %v, want %v", h.Host, larry)
		}
		if h.Ledger != "crdt" {
			t.Fatalf("reading the log back: Ledger = %q, want \"crdt\"", h.Ledger)
		}
		if h.Missing != 0 {
			t.Fatalf("reading the log back: Missing = %d, want 0", h.Missing)
		}
		if h.Damaged {
			t.Fatal("reading the log back: Damaged = true, want false")
		}
		if !reflect.DeepEqual(records(h), samples()) {
			t.Errorf("read\n%+v\nwant\n%+v", records(h), samples())
		}
		return h
	}
	read(l.Segments())
	stored, err := a.Stored() // the files must be readable while the log is open
	if err != nil || len(stored) != 1 || stored[0].Host != larry || !stored[0].Alive {
		t.Fatalf("stored %v %v", stored, err)
	}
	if h := read(stored[0].Segments()); time.Since(h.LastSeen) > time.Minute || h.LastSeen.IsZero() {
		t.Errorf("last sign of life %v", h.LastSeen)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l.Add(Record{Kind: Ended}) // must be a no-op after Close
	if stored, err = a.Stored(); err != nil || len(stored) != 1 || stored[0].Alive {
		t.Errorf("after it ended: %v %v", stored, err)
	}
}

func TestArrivalsAreMergedAndRecordedOnce(t *testing.T) {
	l, _ := NewLog(newDir(t), larry, "crdt")
	gary := lot.Host{Node: "gary", Incarnation: 7}
	for _, seq := range []uint64{1, 2, 3, 5, 4, 6} {
		l.Add(Record{Kind: Saw, Host: gary, First: seq, Last: seq})
	}
	l.Add(Record{Kind: Saw, Host: gary, First: 1, Last: 9})
	l.Add(Record{Kind: Other, First: 1, Last: 1})
	h, _ := Read(l.Segments())
	var got []spans.Span
	for _, r := range h.Records.All() {
		if r.Kind == Saw {
			got = append(got, spans.Span{First: r.First, Last: r.Last})
		}
	}
	if want := []spans.Span{{First: 1, Last: 3}, {First: 5, Last: 5}, {First: 4, Last: 4}, {First: 6, Last: 6}, {First: 7, Last: 9}}; !reflect.DeepEqual(got, want) {
		t.Errorf("recorded %v, want %v", got, want)
	}
}

func TestStallIsRecordedAsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := NewLog(newDir(t), larry, "crdt")
		if err != nil {
			t.Fatal(err)
		}
		for _, pause := range []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 7 * time.Second, 50 * time.Millisecond} {
			time.Sleep(pause)
			l.Heartbeat()
		}
		h, _ := Read(l.Segments())
		got := records(h)

		if len(got) != 2 {
			t.Fatalf("a 7s stall left %d records, want 2, the start and the end of a fault: %+v", len(got), got)
		}
		began, ended := got[0], got[1]
		if began.Kind != FaultBegan {
			t.Errorf("the stall's first record has kind %d, want FaultBegan (%d)", began.Kind, FaultBegan)
		}
		if want := "larry stood still"; began.Text != want {
			t.Errorf("the stall is described as %q, want %q", began.Text, want)
		}
		if ended.Kind != FaultEnded {
			t.Errorf("the stall's second record has kind %d, want FaultEnded (%d)", ended.Kind, FaultEnded)
		}
		if began.First != ended.First {
			t.Errorf("the stall begins as fault %d and ends as fault %d, want the same ID", began.First, ended.First)
		}
		if d := ended.Real.Sub(began.Real); d != 7*time.Second {
			t.Errorf("the recorded stall lasts %v, want 7s", d)
		}
	})
}

// A long log must drop its oldest segment and count the lost records. It must still show which changes the node has
// seen, because each segment starts with a checkpoint of them.
func TestLongLogDropsItsOldestSegment(t *testing.T) {
	a := newDir(t)
	l, err := NewLog(a, larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	l.Add(Record{Kind: Saw, Host: lot.Host{Node: "gary", Incarnation: 7}, First: 41, Last: 41})
	plate := lot.Plate(strings.Repeat("ABC 12345 ", 18)) // longer than real plates, to fill segments sooner
	n := 3 * SegmentSize / uint64(len(plate)+4)
	for i := uint64(1); i <= n; i++ {
		l.Add(Record{Kind: Entered, First: i, Last: i, Plate: plate, Stamp: i})
	}
	l.Close()
	stored, _ := a.Stored()
	h, ok := Read(stored[0].Segments())
	if !ok || h.Damaged || h.Missing == 0 || len(stored[0].Segments()) != 2 {
		t.Fatalf("ok %v damaged %v cut %d, %d segments", ok, h.Damaged, h.Missing, len(stored[0].Segments()))
	}
	var own, seen, earlier uint64
	for _, r := range h.Records.All() {
		switch {
		case r.Kind == Entered:
			if own++; r.First <= earlier {
				t.Fatalf("a segment lists the change %d as an earlier one, and then records it", r.First)
			}
		case r.Host == larry:
			earlier = r.Last
		case r.Host.Node == "gary":
			seen = r.Last
		}
	}
	if all := own + uint64(h.Missing); all < n || all > n+10 || seen != 41 { // n+10 allows for the segments' checkpoint records
		t.Errorf("%d own and %d cut of %d; of gary's seen %d", own, h.Missing, n, seen)
	}
}

// A fullSegment cannot grow, as on a full disk.
type fullSegment struct{ Segment }

func (fullSegment) Room(n int) error {
	if n > mapped.GrowthSize {
		return io.ErrShortWrite
	}
	return nil
}

func TestRecordsAreCountedIfTheDiskIsFull(t *testing.T) {
	dir := t.TempDir()
	l, err := NewLog(NewDir(dir, "g"), larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	l.segments[0] = fullSegment{l.segments[0]}
	const n = 100_000
	for i := uint64(1); i <= n; i++ {
		l.Add(Record{Kind: Entered, First: i, Last: i, Plate: "ABC 1234567", Stamp: i})
	}
	h, ok := Read(l.Segments())
	if !ok || h.Missing == 0 || h.Records.Len()+h.Missing != n {
		t.Errorf("ok %v, %d records, cut %d", ok, h.Records.Len(), h.Missing)
	}
}

// A log must stop growing before the disk is full, to leave room for the node's other files.
func TestLogLeavesSpaceOnTheDisk(t *testing.T) {
	a := NewDir(t.TempDir(), "g")
	l, err := NewLog(a, larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := l.segments[0].(*mapped.File)
	s.Spare = math.MaxUint64 >> 1 // more than any disk holds
	const n = 100_000
	for i := uint64(1); i <= n; i++ {
		l.Add(Record{Kind: Entered, First: i, Last: i, Plate: "ABC 1234567", Stamp: i})
	}
	if h, ok := Read(l.Segments()); !ok || h.Records.Len() == 0 || h.Records.Len()+h.Missing != n {
		t.Errorf("ok %v, %d records, cut %d", ok, h.Records.Len(), h.Missing)
	}
	if info, err := os.Stat(a.segmentPath(larry, 0)); err != nil || info.Size() != mapped.GrowthSize {
		t.Errorf("the file has %d bytes, %v", info.Size(), err)
	}
	a.reservedSpace = s.Spare
	if _, err := NewLog(a, lot.Host{Node: "gary", Incarnation: 1}, "crdt"); !errors.Is(err, mapped.ErrAlmostFull) {
		t.Errorf("a new log on a full disk: %v", err)
	}
}

func TestOldHistoriesAreRemoved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "history")
	a := NewDir(dir, "g")
	live, _ := NewLog(a, lot.Host{Node: "live", Incarnation: 1}, "crdt")
	defer live.Close()
	for i := range uint64(MaxProcesses + 20) {
		l, err := NewLog(a, lot.Host{Node: "dead", Incarnation: i}, "crdt")
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
	files, _ := os.ReadDir(dir)
	if len(files) > MaxProcesses+2 {
		t.Errorf("%d files", len(files))
	}
	if _, err := os.Stat(a.segmentPath(lot.Host{Node: "live", Incarnation: 1}, 0)); err != nil {
		t.Errorf("the history of a live process is removed: %v", err)
	}
}

func FuzzRead(f *testing.F) {
	l, _ := NewLog(newDir(f), larry, "crdt")
	for _, r := range samples() {
		l.Add(r)
	}
	f.Add([]byte(l.Segments()[0]))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, ok := Read([]string{string(b), string(b)})
		if n := len(records(h)); !ok && n > 0 || n != h.Records.Len() {
			t.Errorf("%d records of %d; anything was read: %v", n, h.Records.Len(), ok)
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	for name, a := range map[string]Archive{"dir": NewDir(b.TempDir(), "g")} {
		b.Run(name, func(b *testing.B) {
			l, err := NewLog(a, larry, "crdt")
			if err != nil {
				b.Fatal(err)
			}
			defer l.Close()
			b.ReportAllocs()
			for i := uint64(1); b.Loop(); i++ {
				l.Add(Record{Kind: Entered, First: i, Last: i, Plate: "ABC 1234567", Stamp: i})
			}
		})
		b.Run(name+"/saw", func(b *testing.B) {
			l, err := NewLog(a, lot.Host{Node: "gary", Incarnation: 1}, "crdt")
			if err != nil {
				b.Fatal(err)
			}
			defer l.Close()
			b.ReportAllocs()
			for i := uint64(1); b.Loop(); i++ {
				l.Add(Record{Kind: Saw, Host: larry, First: i, Last: i})
			}
		})
	}
}
