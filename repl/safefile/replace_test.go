package safefile

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func mustReplace(t *testing.T, path string) {
	t.Helper()
	if err := Replace(path, []byte("new"), 0o600); err != nil {
		t.Fatalf("replacing %s: got %v, want success", path, err)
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

// The temporary file must be created beside the target. In $TMPDIR, other users might be able to read a file meant for
// a private directory.
func TestTemporaryFileIsBesideTarget(t *testing.T) {
	dir, temp := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	var beside, elsewhere int

	err := stream(filepath.Join(dir, "lot"), 0o644, func(io.Writer) error {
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

func TestReplaceFollowsLinks(t *testing.T) {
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
	b := &backup{path: filepath.Join(dir, "lot")}
	if err := os.WriteFile(b.path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := b.create("is needed"); err != nil {
		t.Fatal(err)
	}
	mustReplace(t, b.path)

	b.discard()

	if got, want := slices.Sorted(maps.Keys(readFiles(t, dir))), []string{"lot", "lot.bak"}; !slices.Equal(got, want) {
		t.Errorf("discarding the backup of a replaced file: got the files %q, want %q", got, want)
	}
}
