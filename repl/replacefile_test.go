package repl

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
)

func mustReplace(t *testing.T, path string) {
	t.Helper()
	if err := ReplaceFile(path, []byte("new"), 0o600); err != nil {
		t.Fatalf("replacing %s: got %v, want success", path, err)
	}
}

func checkContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("reading %s: got %q, %v; want %q", path, got, err, want)
	}
}

// The temporary file must be created beside the target. In $TMPDIR, other users might be able to read a file meant for
// a private directory.
func TestTemporaryFileIsBesideTarget(t *testing.T) {
	dir, temp := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	var beside, elsewhere int

	err := streamToFile(filepath.Join(dir, "lot"), 0o644, func(io.Writer) error {
		beside = len(readFiles(t, dir))
		elsewhere = len(readFiles(t, temp))
		return nil
	}, func() error { return nil })

	if err != nil {
		t.Fatalf("writing a file: got %v, want success", err)
	}
	if beside != 1 || elsewhere != 0 {
		t.Errorf("while writing: got %d files beside the target and %d in $TMPDIR, want 1 and 0", beside, elsewhere)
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
		"CheckReplaceable": func(path string) error { return CheckReplaceable(path, "a lot", func(io.Reader) bool { return true }) },
		"ReplaceFile":      func(path string) error { return ReplaceFile(path, []byte("new"), 0o600) },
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

func TestReplaceFileFollowsLinks(t *testing.T) {
	for name, c := range map[string]struct {
		links      map[string]string // symlinks to create, alongside a/b/ and a/old
		path, want string
	}{
		"existing target":          {map[string]string{"link": "a/old"}, "link", "a/old"},
		"missing target":           {map[string]string{"link": "a/new"}, "link", "a/new"},
		"chain":                    {map[string]string{"link": "a/next", "a/next": "b/new"}, "link", "a/b/new"},
		"link in a linked dir":     {map[string]string{"b": "a/b", "a/b/link": "../b/../old"}, "b/link", "a/old"},
		"parent of a linked dir":   {map[string]string{"c": "a/b"}, "c/../b/new", "a/b/new"},
		"missing target directory": {map[string]string{"link": "gone/new"}, "link", "link"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			err := errors.Join(os.MkdirAll("a/b", 0o700), os.WriteFile("a/old", []byte("old"), 0o600))
			for link, target := range c.links {
				err = errors.Join(err, os.Symlink(target, link))
			}
			if err != nil {
				t.Fatal(err)
			}

			mustReplace(t, c.path)

			checkContent(t, c.want, "new")
			for link, want := range c.links {
				if got, err := os.Readlink(link); link != c.want && got != want {
					t.Errorf("after replacing %s, %s leads to %q (%v), want %q", c.path, link, got, err, want)
				}
			}
		})
	}
}

// A failed save normally removes its backup. It must keep the backup if the file was in fact replaced, since a rename
// can take effect and still report an error.
func TestBackupOutlivesReplacedFile(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"lot": "old"})
	b := &backup{path: filepath.Join(dir, "lot")}
	if err := b.create("is needed"); err != nil {
		t.Fatal(err)
	}
	mustReplace(t, b.path)

	b.discard()

	if got, want := slices.Sorted(maps.Keys(readFiles(t, dir))), []string{"lot", "lot.bak"}; !slices.Equal(got, want) {
		t.Errorf("discarding the backup of a replaced file: got the files %q, want %q", got, want)
	}
}
