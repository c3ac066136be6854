package repl

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
	"parking/node/testkit/fulldisk"
	"parking/repl/safefile"
)

const otherVehicle = `{"plate":"OTHER","gate":1,"node":"larry","since":"2000-01-01T00:00:00Z"}`

// fileWith returns a saved lot without a checksum, such as a user might write.
func fileWith(vehicles ...string) string {
	return `{"format":"parking lot","version":1,"spaces":20,"gates":2,"vehicles":[` + strings.Join(vehicles, ",\n") + "]}\n"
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

func checkContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("reading %s: got %q, %v; want %q", path, got, err, want)
	}
}

func saveSmallLot(t *testing.T, dir, name string) (remarks string, err error) {
	return saveFrom(t, smallLot{}, dir, name)
}

// saveFrom saves session's lot from a new terminal.
func saveFrom(t *testing.T, session Session, dir, name string) (remarks string, err error) {
	s := newTestShell(Options{})
	s.Session = session
	s.SaveDir = dir
	err = s.Exec(t.Context(), "save "+name)
	return s.remarks.String(), err
}

// savedBy returns the file that "save" writes for session's lot.
func savedBy(t *testing.T, session Session) string {
	t.Helper()
	dir := t.TempDir()
	if _, err := saveFrom(t, session, dir, "lot"); err != nil {
		t.Fatalf("saving to a new file: got %v, want success", err)
	}
	return readFiles(t, dir)["lot"]
}

// The reasons that "save" gives for a backup.
const (
	editedReason = "may have been edited or damaged, or saved by an earlier version"
	missedReason = "has changes that this node has missed"
)

// checkBackup checks that saving to dir/lot has kept old as lot.bak and given reason in its remarks. If reason is empty, there
// must be neither a backup nor a remark.
func checkBackup(t *testing.T, dir, remarks, old, reason string) {
	t.Helper()
	if reason == "" {
		checkEqual(t, "the remarks of save", remarks, "")
		checkFileNames(t, dir, "after saving", "lot")
		return
	}
	checkEqual(t, "the remarks of save", remarks, "note: kept the old file as lot.bak because it "+reason+"\n")
	checkFileNames(t, dir, "after saving", "lot", "lot.bak")
	checkContent(t, filepath.Join(dir, "lot.bak"), old)
}

// "save" must back up any file that isn't exactly as it wrote it, even if the lot has all the changes that the file lists.
func TestSaveKeepsAlteredFile(t *testing.T) {
	intact := savedBy(t, smallLot{})
	beforeChecksum, _, _ := strings.Cut(intact, `,"checksum"`)
	for name, c := range map[string]struct{ old, reason string }{
		"empty file":            {"", ""},
		"intact":                {intact, ""},
		"vehicle added":         {strings.Replace(intact, "[\n", "[\n"+otherVehicle+",\n", 1), editedReason},
		"setting edited":        {strings.Replace(intact, `"spaces":20`, `"spaces":21`, 1), editedReason},
		"byte-order mark":       {"\ufeff" + intact, editedReason},
		"no checksum":           {beforeChecksum + "}\n", editedReason},
		"no vehicles":           {fileWith(), editedReason},
		"truncated":             {beforeChecksum, editedReason},
		"truncated in the head": {`{"format":"parking lot","vers`, editedReason},
		"two lots in a row":     {intact + intact, editedReason},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFiles(t, dir, map[string]string{"lot": c.old})

			first, err1 := saveSmallLot(t, dir, "lot")
			second, err2 := saveSmallLot(t, dir, "lot")

			if err := errors.Join(err1, err2); err != nil {
				t.Fatalf("saving twice: got %v, want success", err)
			}
			checkBackup(t, dir, first+second, c.old, c.reason)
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

// If root saves over a user's file, as a cron job might, the user must keep access to the file and its backup.
func TestSaveKeepsOwnerGroupAndMode(t *testing.T) {
	type access struct {
		uid, gid uint32
		mode     fs.FileMode
	}
	want := access{uid: 4241, gid: 4242, mode: 0o660}
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"lot": fileWith(otherVehicle)})
	if err := os.Chmod(filepath.Join(dir, "lot"), want.mode); err != nil {
		t.Fatal(err)
	}
	testkit.GiveAway(t, filepath.Join(dir, "lot"), int(want.uid), int(want.gid))

	if _, err := saveSmallLot(t, dir, "lot"); err != nil {
		t.Fatalf("saving over another user's file: got %v, want success", err)
	}

	for _, name := range []string{"lot", "lot.bak"} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		stat := info.Sys().(*syscall.Stat_t)
		if got := (access{stat.Uid, stat.Gid, info.Mode()}); got != want {
			t.Errorf("after saving, %s has the owner, group and mode %v, want %v", name, got, want)
		}
	}
}

// A rename ignores the permissions of the file that it replaces, and so does root. Both must respect a read-only file anyway.
func TestReadOnlyFileIsRefused(t *testing.T) {
	for name, replace := range map[string]func(path string) error{
		"safefile.Check":   func(path string) error { return safefile.Check(path, "a lot", func(io.Reader) bool { return true }) },
		"safefile.Replace": func(path string) error { return safefile.Replace(path, []byte("new"), 0o600) },
		"save": func(path string) error {
			_, err := saveSmallLot(t, "", path)
			return err
		},
	} {
		for _, old := range []string{"", fileWith(otherVehicle)} {
			dir := t.TempDir()
			path := filepath.Join(dir, "lot")
			writeFiles(t, dir, map[string]string{"lot": old})
			if err := os.Chmod(path, 0o444); err != nil {
				t.Fatal(err)
			}

			err := replace(path)

			if want := "it is read-only"; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s on a read-only file of %d bytes: got %v, want an error that says %q", name, len(old), err, want)
			}
			checkContent(t, path, old)
			checkFileNames(t, dir, "after "+name, "lot")
		}
	}
}
