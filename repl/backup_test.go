package repl

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/disk/fulldisk"
)

const (
	sharedVehicle = `{"plate":"ABC 123","gate":1,"node":"larry","since":"2026-03-01T12:00:00Z"}` // the vehicle in smallLot
	otherVehicle  = `{"plate":"OTHER","gate":1,"node":"larry","since":"2026-03-01T12:00:00Z"}`
)

func fileWith(vehicles ...string) string {
	return `{"format":"parking lot","version":1,"spaces":20,"gates":2,"vehicles":[` + strings.Join(vehicles, ",\n") + "]}\n"
}

func otherVehicles(count int) string {
	all := make([]string, count)
	for i := range all {
		all[i] = strings.Replace(otherVehicle, "OTHER", fmt.Sprint("OTHER ", i), 1)
	}
	return strings.Join(all, ",\n")
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func readFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(content)
	}
	return files
}

func saveSmallLot(t *testing.T, dir, name string) (remarks string, err error) {
	s := newTestShell(Options{})
	s.Session = smallLot{}
	s.SaveDir = dir
	err = s.Exec(t.Context(), "save "+name)
	return s.remarks.String(), err
}

func TestSaveKeepsUnrelatedLot(t *testing.T) {
	const different, damaged = "shares no entry with the current lot", "appears to be damaged"
	const unsampled = "shares none of its first 1000 entries with the current lot"
	later := strings.Replace(sharedVehicle, "12:00", "13:00", 1)
	conflict := strings.Replace(later, "}", `,"conflicts":[{"gate":2,"node":"gary","since":"2026-03-01T12:00:00Z"}]}`, 1)
	edited := `{"Plate":" ABC 123 ","gate":2,"node":"moe","since":"2026-03-01 13:00:00.0004+01:00"}`
	sortedKeys := `{"format":"parking lot","gates":2,"spaces":20,"Vehicles":[%s],"version":1}`
	for name, c := range map[string]struct{ old, reason string }{
		"empty file":            {"", ""},
		"no vehicles":           {fileWith(), ""},
		"one shared entry":      {fileWith(otherVehicle, sharedVehicle), ""},
		"shared conflict":       {fileWith(conflict), ""},
		"edited":                {"\ufeff" + fileWith(edited), ""},
		"large and edited":      {"\ufeff" + fmt.Sprintf(sortedKeys, edited+","+otherVehicles(sampleSize)), ""},
		"last in the sample":    {fileWith(otherVehicles(sampleSize-1), sharedVehicle, otherVehicle), ""},
		"beyond the sample":     {fileWith(otherVehicles(sampleSize), sharedVehicle), unsampled},
		"other plate":           {fileWith(otherVehicle), different},
		"other time":            {fileWith(later), different},
		"truncated":             {strings.TrimSuffix(fileWith(sharedVehicle), "]}\n"), damaged},
		"truncated in the head": {`{"format":"parking lot","vers`, damaged},
		"two lots in a row":     {fileWith(sharedVehicle) + fileWith(otherVehicle), damaged},
		"misspelt list":         {strings.Replace(fileWith(sharedVehicle), "vehicles", "vehicle", 1), damaged},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFiles(t, dir, map[string]string{"lot": c.old})
			var wantNote, wantBackup string
			if c.reason != "" {
				wantNote = "note: kept the old file as lot.bak because it " + c.reason + "\n"
				wantBackup = c.old
			}
			if note, err := saveSmallLot(t, dir, "lot"); err != nil || note != wantNote {
				t.Errorf("save notes %q, %v, want %q", note, err, wantNote)
			}
			if files := readFiles(t, dir); files["lot.bak"] != wantBackup || files["lot"] == c.old {
				t.Errorf("the directory holds %.200q", files)
			}
			if note, err := saveSmallLot(t, dir, "lot"); err != nil || note != "" {
				t.Errorf("a second save notes %q, %v", note, err)
			}
		})
	}
}

func TestSaveNeverOverwritesBackup(t *testing.T) {
	dir := t.TempDir()
	old := fileWith(otherVehicle)
	writeFiles(t, dir, map[string]string{"lot": old, "lot.bak": "first", "lot.bak2": "", "lot.bak4": "fourth"})
	if note, err := saveSmallLot(t, dir, "lot"); err != nil || !strings.Contains(note, " lot.bak3 ") {
		t.Errorf("save notes %q, %v", note, err)
	}
	files := readFiles(t, dir)
	delete(files, "lot")
	if !maps.Equal(files, map[string]string{"lot.bak": "first", "lot.bak2": "", "lot.bak3": old, "lot.bak4": "fourth"}) {
		t.Errorf("the backups are %q", files)
	}
	if info, err := os.Stat(filepath.Join(dir, "lot.bak3")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the backup isn't private: %v, %v", info, err)
	}
}

// If "save" fails while backing up or replacing the old file, it must leave the directory unchanged.
func TestFailedBackupChangesNothing(t *testing.T) {
	const diskSize = 1 << 20
	for name, c := range map[string]struct {
		padding int
		failing fulldisk.Syscall
	}{
		"no room for the copy": {padding: diskSize * 2 / 3},
		"sync":                 {failing: fulldisk.Sync},
		"rename":               {failing: fulldisk.Rename},
	} {
		t.Run(name, func(t *testing.T) {
			fulldisk.Run(t, diskSize, func(d *fulldisk.Disk) {
				before := map[string]string{"lot": fileWith(otherVehicle) + strings.Repeat("\n", c.padding)}
				writeFiles(t, d.Dir, before)
				if c.failing != "" {
					d.Fail(c.failing)
				}
				if note, err := saveSmallLot(t, d.Dir, "lot"); err == nil || note != "" {
					t.Errorf("save notes %q, %v", note, err)
				}
				if after := readFiles(t, d.Dir); !maps.Equal(after, before) {
					t.Errorf("the directory holds %.200q", after)
				}
			})
		})
	}
}
