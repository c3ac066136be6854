package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
)

// Restart must discard all records, including buffered ones, and forget which changes have been seen.
func TestRestart(t *testing.T) {
	gary := lot.Host{Node: "gary", Incarnation: 7}
	a := newDir(t)
	l, err := NewLog(a, larry, "raft")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for round := range 4 {
		l.Add(Record{Kind: Saw, Host: gary, First: 1, Last: 3})
		l.Add(Record{Kind: Other, First: 1, Last: 1})
		l.Add(Record{Kind: Saw, Host: gary, First: 4, Last: 4 + uint64(round)}) // still buffered, but Segments must include it
		h, ok := Read(l.Segments())
		switch got := records(h); {
		case !ok:
			t.Errorf("round %d: reading the log: ok = false, want true", round)
		case h.Damaged:
			t.Errorf("round %d: reading the log: Damaged = true, want false", round)
		case h.Missing != 0:
			t.Errorf("round %d: reading the log: Missing = %d, want 0", round, h.Missing)
		case len(got) != 3:
			t.Errorf("round %d: the log has %d records, want the 3 added in this round: %+v", round, len(got), got)
		case got[0].Last != 3:
			t.Errorf("round %d: the first arrival has Last = %d, want 3", round, got[0].Last)
		case got[2].Last != 4+uint64(round):
			t.Errorf("round %d: the second arrival has Last = %d, want %d", round, got[2].Last, 4+round)
		}

		l.Add(Record{Kind: Saw, Host: gary, First: 100, Last: 100}) // stays buffered, so Restart must discard the buffer too
		l.Restart()
		if h, ok := Read(l.Segments()); !ok || h.Records.Len() != 0 || h.Missing != 0 || h.Damaged {
			t.Errorf("round %d: after a restart the log has %+v", round, records(h))
		}
	}
}

// A brokenArchive limits the size and number of its segments. Closing one always fails.
type brokenArchive struct {
	*Dir
	room   int // size limit for new segments
	begins int // how many more calls to Begin will succeed
	open   int // segments not yet closed
}

type brokenSegment struct {
	Segment
	a    *brokenArchive
	room int
}

var errDisk = errors.New("disk full")

func (a *brokenArchive) Begin(h lot.Host, number uint64) (Segment, error) {
	if a.begins == 0 {
		return nil, errDisk
	}
	a.begins--
	a.open++
	s, err := a.Dir.Begin(h, number)
	return brokenSegment{s, a, a.room}, err
}

func (s brokenSegment) Room(n int) error {
	if n > s.room {
		return errDisk
	}
	return s.Segment.Room(n)
}

func (s brokenSegment) Close() error {
	s.a.open--
	return errors.Join(s.Segment.Close(), errDisk)
}

// Whenever the archive fails, the log must count every dropped record and close each segment exactly once.
func TestArchiveFails(t *testing.T) {
	for _, c := range []struct{ room, begins, records, missing int }{
		{SegmentSize, 0, -1, 0},
		{headerSize - 1, 1, -1, 0},
		{200, 1, 0, 0}, // only some of the records fit
		{SegmentSize, 1, 10, 0},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			a := &brokenArchive{Dir: newDir(t), room: c.room, begins: c.begins}
			l, err := NewLog(a, larry, "crdt")
			if (err != nil) != (c.records < 0) {
				t.Errorf("a new log: %v", err)
			}
			for i := range uint64(10) {
				l.Add(Record{Kind: Entered, First: i + 1, Last: i + 1, Plate: "ABC 1234567890"})
			}
			if c.records >= 0 {
				h, _ := Read(l.Segments())
				kept := h.Records.Len()
				if kept+h.Missing != 10 {
					t.Errorf("after adding 10 records, the log has %d and reports %d missing, want a total of 10", kept, h.Missing)
				}
				if want := h.Missing > 0; h.Damaged != want {
					t.Errorf("with %d records missing, Damaged = %v, want %v", h.Missing, h.Damaged, want)
				}
				if c.room != 200 {
					if kept != c.records {
						t.Errorf("after adding 10 records, the log has %d, want %d", kept, c.records)
					}
					if h.Missing != c.missing {
						t.Errorf("after adding 10 records, the log reports %d missing, want %d", h.Missing, c.missing)
					}
				}
				if err := l.Close(); !errors.Is(err, errDisk) {
					t.Errorf("Close hides an error of its segment: %v", err)
				}
			}
			if err := l.Close(); err != nil || a.open != 0 || l.Segments() != nil {
				t.Errorf("after Close: %v, %d open segments", err, a.open)
			}
		})
	}
}

// A gap between heartbeats must be recorded as a fault only if it exceeds stallThreshold.
func TestLimitOfStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := NewLog(newDir(t), larry, "crdt")
		for i, pause := range []time.Duration{stallThreshold, stallThreshold + time.Microsecond, stallThreshold, 2 * stallThreshold} {
			time.Sleep(pause)
			l.Heartbeat()
			if h, _ := Read(l.Segments()); h.Records.Len() != []int{0, 2, 2, 4}[i] {
				t.Errorf("after a pause of %v: %+v", pause, records(h))
			}
		}
	})
}

// Read must report damage to a segment's header or records, and still return the intact records.
func TestDamagedSegments(t *testing.T) {
	segment := func(host lot.Host, more ...Record) string {
		l, err := NewLog(newDir(t), host, "crdt")
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range more {
			l.Add(r)
		}
		return l.Segments()[0]
	}
	one := segment(larry, Record{Kind: Ended, Text: "one"})
	two := segment(larry, Record{Kind: Ended, Text: "two"}, Record{Kind: Other, First: 1, Last: 1})
	withHeaderField := func(s string, offset int, x uint64) string {
		b := []byte(s)
		binary.LittleEndian.PutUint64(b[offset:], x)
		return string(b)
	}
	add := func(s string, more ...byte) string {
		return withHeaderField(s+string(more), lengthOffset, uint64(len(s)+len(more)))
	}
	for what, c := range map[string]struct {
		segments []string
		records  int
		damaged  bool
	}{
		"sound":                   {[]string{one, two}, 3, false},
		"nothing":                 {nil, 0, false},
		"longer than its end":     {[]string{one + "rest", two}, 3, false},
		"an empty segment":        {[]string{"", two}, 2, true},
		"another format":          {[]string{"x" + one[1:], two}, 2, true},
		"an end after the file":   {[]string{withHeaderField(one, lengthOffset, uint64(len(one)+1)), two}, 2, true},
		"an end in the head":      {[]string{withHeaderField(one, lengthOffset, headerSize-1), two}, 2, true},
		"only a head":             {[]string{withHeaderField(one, lengthOffset, headerSize), two}, 2, false},
		"half a record":           {[]string{one, withHeaderField(two, lengthOffset, uint64(len(two)-1))}, 2, true},
		"an unknown kind":         {[]string{add(one, 200, 0, 0), two}, 3, true},
		"the kind 0":              {[]string{add(one, 0, 0, 0), two}, 3, true},
		"an unknown process":      {[]string{add(one, byte(Member), 0, 9, 0), two}, 3, true},
		"a second beginning":      {[]string{one + two[headerSize:], two}, 3, false},
		"a beginning as a record": {[]string{withHeaderField(one+two[headerSize:], lengthOffset, uint64(len(one)+len(two)-headerSize)), two}, 3, true},
		"another process":         {[]string{one, segment(lot.Host{Node: "gary"}, Record{Kind: Ended})}, 1, true},
	} {
		h, ok := Read(c.segments)
		if ok != (c.records > 0) || len(records(h)) != c.records || h.Records.Len() != c.records || h.Damaged != c.damaged {
			t.Errorf("%s: read %v, %d records of %d, damaged: %v", what, ok, len(records(h)), h.Records.Len(), h.Damaged)
		}
	}
}

// Records added to a History must be counted and read back unchanged. An earlier copy of its Records field must not be
// affected.
func TestAddedRecords(t *testing.T) {
	l, _ := NewLog(newDir(t), larry, "crdt")
	l.Add(samples()[0])
	h, _ := Read(l.Segments())
	before := h.Records
	changes := 1
	for range 3 {
		h.Records.Add(samples())
		changes += 4
	}
	if h.Records.Len() != 1+3*len(samples()) || h.Records.Changes() != changes || before.Len() != 1 || before.Changes() != 1 {
		t.Errorf("%d records, %d changes", h.Records.Len(), h.Records.Changes())
	}
	all := records(h)
	for i := 1; i < len(all); i += len(samples()) {
		if !reflect.DeepEqual(all[i:i+len(samples())], samples()) {
			t.Errorf("added\n%+v\nwant\n%+v", all[i:], samples())
		}
	}
	for place, r := range h.Records.All() {
		if !reflect.DeepEqual(*r, all[place]) {
			t.Errorf("the index of a record is %d", place)
		}
		if place == 2 {
			break
		}
	}
}

// Text longer than maxText must be truncated without corrupting later records.
func TestLongTexts(t *testing.T) {
	l, _ := NewLog(newDir(t), larry, "crdt")
	for _, n := range []int{maxText, maxText + 1, 5 * maxText} {
		l.Add(Record{Kind: Ended, Text: strings.Repeat("x", n)})
	}
	h, _ := Read(l.Segments())
	for _, r := range records(h) {
		if len(r.Text) != maxText {
			t.Errorf("a text has %d bytes", len(r.Text))
		}
	}
	if h.Damaged {
		t.Error("reading a log with long texts: Damaged = true, want false")
	}
	if got := h.Records.Len(); got != 3 {
		t.Errorf("reading a log with long texts: got %d records, want 3", got)
	}
}

// Stored must list only its own cluster's processes, sorted by name and incarnation, and ignore stray files. Segments
// must sort numerically, so that 10 follows 9.
func TestDirWithManyFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history")
	a, other := NewDir(path, "g"), NewDir(path, "other")
	if stored, err := a.Stored(); err != nil || len(stored) != 0 {
		t.Errorf("without a directory: %v, %v", stored, err)
	}
	var want []string
	for _, h := range []lot.Host{{Node: "a-b", Incarnation: 2}, {Node: "gary", Incarnation: 1}, {Node: "gary", Incarnation: 1 << 63}} {
		l, err := NewLog(a, h, "crdt")
		if err != nil {
			t.Fatal(err)
		}
		for range 5 {
			l.Restart() // two segments per restart, so the numbers reach 10
		}
		l.Add(Record{Kind: Ended, Text: "end"})
		l.Close()
		want = append(want, fmt.Sprint(h))
	}
	if l, err := NewLog(other, larry, "crdt"); err != nil {
		t.Fatal(err)
	} else {
		l.Close()
	}
	for _, name := range []string{"notes.txt", filepath.Base(a.segmentPath(larry, 1)) + "x"} {
		if err := os.WriteFile(filepath.Join(path, name), []byte("hello"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Mkdir(a.segmentPath(larry, 7), 0o700), os.Symlink(a.segmentPath(lot.Host{Node: "a-b", Incarnation: 2}, 10), a.segmentPath(larry, 8))); err != nil {
		t.Fatal(err)
	}
	stored, err := a.Stored()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range stored {
		got = append(got, fmt.Sprint(s.Host))
		h, ok := Read(s.Segments())
		if n := len(s.Segments()); n != 2 {
			t.Errorf("the stored log of %v has %d segments, want 2", s.Host, n)
		}
		if !ok {
			t.Errorf("reading the stored log of %v: ok = false, want true", s.Host)
		}
		if h.Damaged {
			t.Errorf("reading the stored log of %v: Damaged = true, want false", s.Host)
		}
		if h.Host != s.Host {
			t.Errorf("reading the stored log: Host = %v, want %v", h.Host, s.Host)
		}
		if n := h.Records.Len(); n != 1 {
			t.Errorf("the stored log of %v has %d records, want 1", s.Host, n)
		}
		if s.Alive {
			t.Errorf("the stored log of %v has Alive = true after Close, want false", s.Host)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("stored are %v, want %v", got, want)
	}
	files, _ := os.ReadDir(path)
	if len(files) != 3*2+1+2+2 {
		t.Errorf("%d files", len(files))
	}
}

// Closing a log while it's in use must not deadlock or expose a partial record.
func TestUseWhileLogCloses(t *testing.T) {
	a := newDir(t)
	l, err := NewLog(a, larry, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	var users sync.WaitGroup
	busy := make(chan struct{}, 100)
	ended := make(chan struct{})
	for i := range uint64(4) {
		users.Go(func() {
			for n := uint64(1); ; n++ {
				select {
				case <-ended:
					return
				case busy <- struct{}{}:
				default:
				}
				l.Add(Record{Kind: Other, First: 4*n + i, Last: 4*n + i})
				l.Add(Record{Kind: Saw, Host: lot.Host{Node: "gary", Incarnation: i}, First: n, Last: n})
				l.Add(AnsweredRead(time.Now(), n))
				l.Heartbeat()
			}
		})
	}
	for range cap(busy) { // let the writers get going
		<-busy
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	stored, err := a.Stored()
	if err != nil {
		t.Fatalf("listing the stored logs after Close: %v", err)
	}
	if len(stored) != 1 {
		t.Fatalf("the archive has %d logs after Close, want 1: %+v", len(stored), stored)
	}
	if stored[0].Alive {
		t.Fatal("the stored log has Alive = true after Close, want false")
	}

	before, ok := Read(stored[0].Segments())
	close(ended)
	users.Wait()
	after, _ := Read(stored[0].Segments())

	switch {
	case !ok:
		t.Error("reading the closed log: ok = false, want true")
	case before.Damaged:
		t.Error("reading the closed log: Damaged = true, want false")
	case before.Records.Len() == 0:
		t.Error("the closed log has no records, want those added before Close")
	case after.Records.Len() != before.Records.Len():
		t.Errorf("the log went from %d to %d records after Close, want no change", before.Records.Len(), after.Records.Len())
	case l.Segments() != nil:
		t.Error("Segments() is non-nil after Close, want nil")
	default:
		if err := l.Close(); err != nil {
			t.Errorf("closing the log again: got %v, want nil", err)
		}
	}
}
