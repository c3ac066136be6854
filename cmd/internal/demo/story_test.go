package demo

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit/fulldisk"
)

// SaveStory must not overwrite anything but an empty file or another story.
func TestSaveStory(t *testing.T) {
	const story = "# A session of 1 March 2026, 08:30 UTC\n\nstart larry\n"
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	err := errors.Join(
		os.WriteFile(at("old.park"), []byte(story+"old"), 0o600),
		os.WriteFile(at("empty.park"), nil, 0o600),
		os.WriteFile(at("own.park"), []byte("# My session\nstart larry\n"), 0o600),
		os.Symlink(at("old.park"), at("link.park")),
	)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		at("old.park"):      "",
		at("empty.park"):    "",
		at("link.park"):     "",
		at(`C:\new.park`):   "",
		at("own.park"):      "cannot write " + at("own.park") + ": the file exists and is not a story; choose another name, or delete the file",
		dir:                 "cannot write " + dir + ": it is a directory; name a file in it",
		at("none/new.park"): "cannot write " + at("none/new.park") + ": no such file or directory",
	} {
		got := ""
		if err := SaveStory(nil, path, story, io.Discard); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: error %q, want %q", path, got, want)
		}
		if text, err := os.ReadFile(path); want == "" && (err != nil || string(text) != story) {
			t.Errorf("%s has %q, %v", path, text, err)
		}
	}
	if text, err := os.ReadFile(at("own.park")); err != nil || string(text) != "# My session\nstart larry\n" {
		t.Errorf("the user's session is now %q, %v", text, err)
	}
	if info, err := os.Lstat(at("old.park")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the mode of the old file is now %v, %v", info.Mode(), err)
	}
	if info, err := os.Lstat(at("link.park")); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is %v, %v", info.Mode(), err)
	}
}

// The user may have edited an earlier story, so SaveStory must keep one that differs, and say so.
func TestSaveStoryKeepsDifferingFile(t *testing.T) {
	const story = "# A session of 1 March 2026, 08:30 UTC\n\nstart larry\n"
	for name, c := range map[string]struct {
		old    string
		isKept bool
	}{
		"edited": {story + "# my notes\n", true},
		"equal":  {story, false},
		"empty":  {"", false},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "x.park")
			if err := os.WriteFile(path, []byte(c.old), 0o600); err != nil {
				t.Fatal(err)
			}
			var remarks strings.Builder

			if err := SaveStory(nil, path, story, &remarks); err != nil {
				t.Fatalf("saving the story: got %v, want success", err)
			}

			wantNote := ""
			backup, err := os.ReadFile(path + ".bak")
			if c.isKept {
				wantNote = "note: kept the old file as " + path + ".bak because it differs from the new one\n"
				if string(backup) != c.old {
					t.Errorf("reading the backup: got %q, %v; want %q", backup, err, c.old)
				}
			} else if !errors.Is(err, os.ErrNotExist) {
				t.Errorf("reading the backup: got %q, %v; want no such file", backup, err)
			}
			if got := remarks.String(); got != wantNote {
				t.Errorf("saving the story: got the remarks %q, want %q", got, wantNote)
			}
		})
	}
}

func TestStoryOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "x.park", func(path string) error {
		return SaveStory(nil, path, "# A session of 1 March 2026, 08:30 UTC\n", io.Discard)
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}
