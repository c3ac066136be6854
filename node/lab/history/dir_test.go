package history

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
)

// addDeadProcess creates a history file of the given size and age, and returns its path.
func addDeadProcess(t *testing.T, d *Dir, host lot.Host, ago time.Duration, size int64) string {
	t.Helper()
	path := d.segmentPath(host, 0)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, size); err != nil { // sparse, so it takes no disk space
		t.Fatal(err)
	}
	at := time.Now().Add(-ago)
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
	return path
}

// The oldest histories must be deleted once their number or total size exceeds the limit.
func TestTheLatestHistoriesAreKept(t *testing.T) {
	for _, c := range []struct {
		what string
		size int64
		kept int
	}{
		{"many", 1000, MaxProcesses},
		{"large", maxTotalSize / 8, 8},
	} {
		t.Run(c.what, func(t *testing.T) {
			d := NewDir(t.TempDir(), "g")
			all := make([]string, c.kept+10) // paths, newest first
			for _, i := range rand.New(rand.NewPCG(testkit.Seed(t), 0)).Perm(len(all)) {
				all[i] = addDeadProcess(t, d, lot.Host{Node: fmt.Sprintf("node-%d", i), Incarnation: 1}, time.Duration(i+1)*time.Minute, c.size)
			}
			s, err := d.Begin(larry, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			for i, path := range all {
				if _, err := os.Stat(path); (err == nil) != (i < c.kept) {
					t.Errorf("history %d, where 0 is the latest: %v", i, err)
				}
			}
		})
	}
}

func TestTheLatestSegmentsAreKept(t *testing.T) {
	d := newDir(t)
	for number := range uint64(5) {
		s, err := d.Begin(larry, number)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
	}
	left, err := filepath.Glob(filepath.Join(d.path, "*"))
	if err != nil || len(left) != 2 || left[0] != d.segmentPath(larry, 3) || left[1] != d.segmentPath(larry, 4) {
		t.Errorf("%v on the disk, %v; want numbers 3 and 4", left, err)
	}
}

func TestBoot(t *testing.T) {
	boot := NewDir(t.TempDir(), "parking").Boot()
	if r := Booted(lot.Host{Node: "larry"}, boot); boot == "" || BootIn(&r) != boot || NewDir(t.TempDir(), "garage").Boot() != boot {
		t.Errorf("the boot is %q", boot)
	}
}
