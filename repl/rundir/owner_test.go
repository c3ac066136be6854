package rundir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

// stranger is another user's UID.
const stranger = 12345

// dirWithMode returns a new directory with exactly this mode, regardless of the umask.
func dirWithMode(t *testing.T, mode fs.FileMode) string {
	t.Helper()
	dir := testkit.ShortDir(t)
	if err := os.Chmod(dir, mode); err != nil {
		t.Fatal(err)
	}
	return dir
}

// giveAway makes another user own the file, or skips the test if it can't.
func giveAway(t *testing.T, path string) {
	t.Helper()
	testkit.GiveAway(t, path, stranger, -1)
}

func TestOthersCannotReplaceFiles(t *testing.T) {
	const sticky = fs.ModeSticky | 0o777
	for mode, want := range map[fs.FileMode]fs.FileMode{0o777: 0o755, 0o770: 0o750, 0o755: 0o755, sticky: sticky} {
		dir := dirWithMode(t, mode)
		if removed := Protect(dir); removed != mode&^want {
			t.Errorf("%v loses %v", mode, removed)
		}
		reserve(t, dir, id("larry"))
		if info, err := os.Stat(dir); err != nil || info.Mode() != fs.ModeDir|want || IsExposed(dir) {
			t.Errorf("%v becomes %v, exposed: %v (%v)", mode, info.Mode(), IsExposed(dir), err)
		}
		for _, name := range []string{HistoryDir, notesDir} {
			if info, err := os.Stat(filepath.Join(dir, name)); mode == sticky && (err != nil || info.Mode().Perm() != 0o700) {
				t.Errorf("another user can create %s: %v", name, err)
			}
		}
	}
}

// A node must be able to use another user's directory, as root does in the container image, but must leave its mode alone.
func TestDirOfAnotherUser(t *testing.T) {
	dir := dirWithMode(t, 0o777)
	giveAway(t, dir)
	Protect(dir)
	reserve(t, dir, id("larry"))
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o777 || !IsExposed(dir) {
		t.Errorf("the directory has the mode %v, exposed: %v (%v)", info.Mode(), IsExposed(dir), err)
	}
}

func TestSubdirectoryOfAnotherUser(t *testing.T) {
	for _, name := range []string{HistoryDir, notesDir} {
		dir := dirWithMode(t, fs.ModeSticky|0o777)
		if err := os.Symlink(t.TempDir(), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		giveAway(t, filepath.Join(dir, name))
		_, err := ReserveName(dir, id("larry"))
		if !errors.Is(err, ErrRuntimeDir) {
			t.Errorf("ReserveName when %s is another user's symlink: got %v, want ErrRuntimeDir", name, err)
		} else if want := name + " belongs to another user"; !strings.Contains(err.Error(), want) {
			t.Errorf("ReserveName when %s is another user's symlink: got %v, want an error containing %q", name, err, want)
		}

		// Another user's nodes would create a real directory, not a symlink. That must be accepted, but reported by
		// IsExposed.
		if err := errors.Join(os.Remove(filepath.Join(dir, name)), os.Mkdir(filepath.Join(dir, name), 0o700)); err != nil {
			t.Fatal(err)
		}
		giveAway(t, filepath.Join(dir, name))
		if reserve(t, dir, id("larry")); !IsExposed(dir) {
			t.Errorf("%s of another user goes unnoticed", name)
		}
	}
}

// List must skip a node whose socket belongs to another user, so that no terminal connects to it.
func TestSocketOfAnotherUser(t *testing.T) {
	dir := testkit.ShortDir(t)
	larry := reserve(t, dir, id("larry"))
	if err := errors.Join(larry.Publish("127.0.0.1:1", 1), os.WriteFile(larry.Socket(), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	giveAway(t, larry.Socket())
	if live, err := List(dir); len(live) > 0 || err != nil {
		t.Errorf("List returns %v, %v", live, err)
	}
}
