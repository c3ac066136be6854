package disk

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parking/node/testkit"
)

var seedFlag = flag.Uint64("seed", 0, "the seed of TestCrashes; 0: see testkit.Seed")

// numberRecord encodes the counter that these tests store. A record of kind '+' holds the next value, and one of kind
// '=' is a snapshot. Records are padded to varying sizes.
func numberRecord(kind byte, n int) Record {
	return Record{kind, fmt.Appendf(nil, "%d %s", n, strings.Repeat("x", n*37%700))}
}

// open opens a journal and replays its records to recover the counter.
func open(fs FS) (j *Journal, count int, err error) {
	j, records, err := Open(Config{FS: fs, Cluster: "parking", Node: "larry", Ledger: "crdt", SegmentSize: 4000})
	for i, r := range records {
		n, _ := strconv.Atoi(strings.Fields(string(r.Data))[0])
		if !bytes.Equal(r.Data, numberRecord(r.Kind, n).Data) || r.Kind == '+' && n != count+1 || r.Kind == '=' && i > 0 {
			return nil, 0, fmt.Errorf("the record %c%d follows the count %d", r.Kind, n, count)
		}
		count = n
	}
	return j, count, err
}

func mustOpen(t *testing.T, fs FS) (*Journal, int) {
	t.Helper()
	j, count, err := open(fs)
	if err != nil {
		t.Fatal(err)
	}
	return j, count
}

func compact(j *Journal, count int) { j.Compact(slices.Values([]Record{numberRecord('=', count)})) }

// fill appends one record for each number in the inclusive range, syncing after each.
func fill(t *testing.T, j *Journal, first, last int) {
	t.Helper()
	for n := first; n <= last; n++ {
		if err := errors.Join(j.Append(numberRecord('+', n)), j.Sync()); err != nil {
			t.Fatal(err)
		}
	}
}

// After a kill, a power cut or a failed sync, the next process must recover every record that an earlier process synced
// or read. After a kill, it must recover the unsynced records too.
func TestCrashes(t *testing.T) {
	seed := testkit.SeedFrom(t, *seedFlag)
	t.Logf("-seed=%d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	for range 100 {
		fs, safe := new(Memory), 0
		for range 12 {
			fs, safe = runUntilCrash(t, r, fs, safe)
		}
	}
}

// runUntilCrash opens the journal, checks that its counter is at least wanted, and writes until a simulated crash at a
// random sync. It returns the disk after the crash, and the lowest count that the next process may recover.
func runUntilCrash(t *testing.T, r *rand.Rand, fs *Memory, wanted int) (next *Memory, nextWanted int) {
	var mu sync.Mutex // guards variables shared with the snapshot goroutine
	syncs, kind, cut := 1+r.IntN(25), r.IntN(3), rand.New(rand.NewPCG(r.Uint64(), 0))
	safe, appended := wanted, wanted
	fs.BeforeSync = func() error {
		mu.Lock()
		defer mu.Unlock()
		switch syncs--; {
		case syncs != 0:
		case kind == 0:
			next, nextWanted = fs.AfterPowerCut(cut), safe
		case kind == 1: // a kill loses nothing, but a later power cut can still lose unsynced records
			next, nextWanted = fs.AfterKill(), safe
			probe := next.AfterKill()
			probe.BeforeSync = nil
			if _, count, err := open(probe); err != nil || count < appended {
				t.Errorf("after a death the count is %d, want %d: %v", count, appended, err)
			}
		default:
			return syscall.EIO
		}
		return nil
	}
	j, count, err := open(fs)
	if err == nil && count < wanted || err != nil && !errors.Is(err, syscall.EIO) {
		t.Fatalf("the count is %d, want at least %d: %v", count, wanted, err)
	}
	isSynced := true // Open syncs the records it recovers
	// goOn saves the latest appended and synced counts, and returns false once the crash has happened.
	goOn := func() bool {
		mu.Lock()
		defer mu.Unlock()
		if appended = count; isSynced {
			safe = count
		}
		return next == nil
	}
	for err == nil && goOn() {
		if isSynced = r.IntN(3) == 0; isSynced {
			err = j.Sync()
		} else if j.NeedsSnapshot(0) {
			compact(j, count)
			if r.IntN(2) == 0 {
				j.compaction.Wait()
			}
		} else if err = j.Append(numberRecord('+', count+1)); err == nil {
			count++
		}
	}
	if j != nil {
		_ = j.Close()
	}
	if next == nil {
		next, nextWanted = fs.AfterKill(), safe
	}
	return next, nextWanted
}

// After a failed sync, Sync, Append and Close must all fail, even though another sync would succeed.
func TestFailedSyncIsFinal(t *testing.T) {
	fs := new(Memory)
	j, _ := mustOpen(t, fs)
	_ = j.Append(numberRecord('+', 1))
	fs.BeforeSync = func() error { fs.BeforeSync = nil; return syscall.EIO }
	for what, err := range []error{j.Sync(), j.Sync(), j.Append(numberRecord('+', 2)), j.Close()} {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("call %d has returned %v", what, err)
		}
	}
	select {
	case <-j.Failed():
	default:
		t.Error("Failed is still open")
	}
}

func files(fs FS) map[string]string {
	all := make(map[string]string)
	names, _ := fs.Names()
	for _, name := range names {
		b, _ := fs.Read(name)
		all[name] = string(b)
	}
	return all
}

// Open must detect a flipped bit in any byte of any file, and leave the files untouched. It may overlook only harmless
// flips, in the final sync marker or in the format file's newlines.
func TestFlippedBits(t *testing.T) {
	fs := new(Memory)
	j, _ := mustOpen(t, fs)
	fill(t, j, 1, 2)
	compact(j, 2)
	fill(t, j, 3, 5)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	const lastRecord = dataOffset + 8
	for name, content := range files(fs) {
		for i := range content {
			damaged := fs.AfterKill()
			damaged.files[name].cached[i] ^= 1 << (i % 8)
			before := files(damaged)
			_, count, err := open(damaged)
			switch isLast := name == fileName(2, segmentExt) && i >= len(content)-lastRecord; {
			case err == nil && count == 5 && (isLast || name == formatFile && content[i] == '\n'):
			case err == nil || strings.Contains(err.Error(), "follows the count") || fmt.Sprint(files(damaged)) != fmt.Sprint(before):
				t.Fatalf("byte %d of %s: the count is %d, the error is %v, or the files have changed", i, name, count, err)
			}
		}
	}
}

// Compaction must keep the files small. However, NeedsSnapshot must return false while a snapshot of the lot would be
// larger than the journal.
func TestCompaction(t *testing.T) {
	fs := new(Memory)
	j, _ := mustOpen(t, fs)
	for n := 1; n <= 1000; n++ {
		if fill(t, j, n, n); j.NeedsSnapshot(1_000_000) {
			t.Fatal("a journal that is smaller than its lot needs a snapshot")
		}
		if j.NeedsSnapshot(1) {
			compact(j, n)
			j.compaction.Wait()
		}
	}
	if all := files(fs); len(all) != 3 || len(fmt.Sprint(all)) > 2*j.SegmentSize {
		t.Errorf("%d files have %d bytes", len(all), len(fmt.Sprint(all)))
	}
	if _, count := mustOpen(t, fs); count != 1000 {
		t.Errorf("the count is %d", count)
	}
}
