package clustertest

import (
	"embed"
	"encoding/json"
	"io/fs"
	"path"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node/disk"
)

// Each testdata/releases/COMMIT/LEDGER/END holds the data directories of three nodes that ran that release, and the
// last output of "read". Trailing zeros are trimmed from the log segments. Never change these files. END says how the
// nodes stopped:
//   - killed: all at once, before their first snapshot.
//   - left: one by one, after the first had taken a snapshot and the others had received the whole lot.
//
//go:embed testdata/releases
var releasedData embed.FS

func TestDataOfEarlierReleases(t *testing.T) {
	dirs, err := fs.Glob(releasedData, "testdata/releases/*/*/*")
	if err != nil || len(dirs) < 4 {
		t.Fatalf("the directories are %q: %v", dirs, err)
	}
	for _, dir := range dirs {
		t.Run(dir, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				var want struct {
					Ledger   string
					Spaces   lot.Spaces
					Vehicles []lot.Vehicle
				}
				if text, _ := releasedData.ReadFile(path.Join(dir, "read.json")); json.Unmarshal(text, &want) != nil {
					t.Fatalf("read.json has %q", text)
				}
				d, names := l.addDisks(want.Ledger, 0), []string{"larry", "gary", "harry"}
				for _, name := range names {
					d.byName[name] = copyReleasedData(t, path.Join(dir, name))
				}
				wantLot := func(n *testNode) {
					t.Helper()
					r := n.Read()
					got := slices.Collect(r.Vehicles(""))
					if r.Spaces != want.Spaces || !slices.EqualFunc(got, want.Vehicles, isSameEntry) {
						t.Errorf("%s has %+v in %+v, want %+v", n.Name(), got, r.Spaces, want)
					}
				}
				for _, name := range names { // start each node alone, so that it can't fetch missing data from a peer
					files := d.byName[name].AfterKill()
					wantLot(d.start(name))
					d.endAll(d.crash, name)
					d.byName[name] = files
				}
				all := d.startAll(names...)
				for _, n := range all {
					if wantLot(n); n.Gates() != 5 {
						t.Errorf("%s has %d gates", n.Name(), n.Gates())
					}
				}
				mustEnter(t, all[0], "NEW 1")
				d.settled(10 * time.Second)
				wantVehicles(t, all[2], len(want.Vehicles)+1)
			})
		})
	}
}

func isSameEntry(a, b lot.Vehicle) bool {
	return a.Plate == b.Plate && a.Gate == b.Gate && a.Node == b.Node && a.Since.Equal(b.Since)
}

func copyReleasedData(t *testing.T, dir string) *disk.Memory {
	t.Helper()
	files, err := releasedData.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	m := new(disk.Memory)
	for _, file := range files {
		content, _ := releasedData.ReadFile(path.Join(dir, file.Name()))
		f, _ := m.Open(file.Name())
		_, _ = f.WriteAt(content, 0)
	}
	return m
}
