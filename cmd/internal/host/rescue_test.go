package host

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestPruneRescues(t *testing.T) {
	const a, b, c, latest = "lot-aaaaaaaaaaaa.json", ".partial-1", "lot-cccccccccccc.json", "lot-dddddddddddd.json"
	const usersFile = "keep.json"
	for name, test := range map[string]struct {
		maxFiles int
		maxBytes int64
		want     []string
	}{
		"within both limits": {4, 40, []string{a, b, c, latest}},
		"too many files":     {2, 40, []string{c, latest}},
		"too many bytes":     {4, 39, []string{b, c, latest}},
		"one large file":     {4, 5, []string{latest}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for i, file := range []string{usersFile, latest, a, b, c} { // latest looks old, as after the clock was set back
				path := filepath.Join(dir, file)
				if err := os.WriteFile(path, make([]byte, 10), 0o600); err != nil {
					t.Fatal(err)
				}
				if err := os.Chtimes(path, time.Time{}, time.Unix(int64(1e9+60*i), 0)); err != nil {
					t.Fatal(err)
				}
			}

			pruneRescues(filepath.Join(dir, latest), test.maxFiles, test.maxBytes)

			var got []string
			entries, _ := os.ReadDir(dir)
			for _, e := range entries {
				got = append(got, e.Name())
			}
			want := slices.Sorted(slices.Values(append(test.want, usersFile)))
			if !slices.Equal(got, want) {
				t.Errorf("pruning to %d files and %d bytes: got %q, want %q", test.maxFiles, test.maxBytes, got, want)
			}
		})
	}
}
