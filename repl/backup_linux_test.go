package repl

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"parking/node/testkit"
	"parking/node/testkit/fulldisk"
)

// When saving through a symlink, the backup must go beside the link, or beside its target if the link's directory is
// read-only. Root ignores permissions, so the test puts the link on a disk that it can remount read-only.
func TestBackupThroughLink(t *testing.T) {
	for name, isReadOnly := range map[string]bool{"writable": false, "read-only": true} {
		t.Run(name, func(t *testing.T) {
			targetDir, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
				old := fileWith(otherVehicle)
				writeFiles(t, targetDir, map[string]string{"lot": old})
				if err := os.Symlink(filepath.Join(targetDir, "lot"), filepath.Join(d.Dir, "link")); err != nil {
					t.Fatal(err)
				}
				wantName := "link.bak"
				wantPath := filepath.Join(d.Dir, wantName)
				if isReadOnly {
					testkit.Needs(t, "the right to remount a disk", unix.Mount("", d.Dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
					wantName = filepath.Join(targetDir, "lot.bak")
					wantPath = wantName
				}

				note, err := saveSmallLot(t, d.Dir, "link")

				if err != nil {
					t.Fatalf("saving through the link: got %v, want success", err)
				}
				if want := "note: kept the old file as " + wantName + " because it " + editedReason + "\n"; note != want {
					t.Errorf("saving through the link: got the note %q, want %q", note, want)
				}
				if got, err := os.ReadFile(wantPath); string(got) != old {
					t.Errorf("reading the backup: got %q, %v; want %q", got, err, old)
				}
				if got := readFiles(t, targetDir)["lot"]; got == old {
					t.Errorf("reading the link's target: got the old lot %q, want the new one", got)
				}
			})
		})
	}
}
