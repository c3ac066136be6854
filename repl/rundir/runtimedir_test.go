package rundir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

func TestRuntimeDir(t *testing.T) {
	base := testkit.ShortDir(t)
	t.Chdir(base)
	if err := errors.Join(os.Mkdir("xdg", 0o700), os.Mkdir("closed", 0o500), os.WriteFile("file", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ override, xdg, want string }{
		{base + "/over", base + "/xdg", base + "/over"},
		{"relative/./over", "", base + "/relative/over"},
		{"", base + "/xdg", base + "/xdg/parking"},
		{"", "xdg", defaultDir()},
		{"", "", defaultDir()},
		{"", base + "/missing", defaultDir()},
		{"", base + "/missing/deep", defaultDir()},
		{"", base + "/file", defaultDir()},
		{"", base + "/closed", defaultDir()},
		{base + "/over", base + "/missing", base + "/over"},
	} {
		if os.Getuid() == 0 && tt.xdg == base+"/closed" {
			continue // root can write everywhere
		}
		got, err := RuntimeDir(tt.override, tt.xdg)
		if err != nil || got != tt.want {
			t.Errorf("RuntimeDir(%q, %q) = %q, %v, want %q", tt.override, tt.xdg, got, err, tt.want)
		}
	}
	if left, _ := os.ReadDir(base); len(left) != 3 {
		t.Errorf("RuntimeDir created files: %v", left)
	}
	dir := filepath.Join(base, "a", "b")
	reserve(t, dir, id("larry"))
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("ReserveName created %v, %v, want mode 0700", info.Mode(), err)
	}
}

func TestUnusableRuntimeDir(t *testing.T) {
	base := testkit.ShortDir(t)
	file := filepath.Join(base, "file")
	closed := filepath.Join(base, "closed")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Mkdir(closed, 0o500)); err != nil {
		t.Fatal(err)
	}
	unusable := []string{file, file + "/below", "/dev/null", "/proc/self/nothing/here"}
	if os.Getuid() != 0 {
		unusable = append(unusable, closed, closed+"/below")
	}
	for _, dir := range unusable {
		_, err := RuntimeDir(dir, "")
		if err == nil { // RuntimeDir accepts a missing directory, but ReserveName must fail to create it
			_, err = ReserveName(dir, id("larry"))
		}
		if !errors.Is(err, ErrRuntimeDir) || !strings.Contains(err.Error(), "PARKING_RUNTIME_DIR") || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, want one line that says what to set", dir, err)
		}
	}
	if _, err := List(file); !errors.Is(err, ErrRuntimeDir) {
		t.Errorf("List of a file: %v", err)
	}
}

// The default directory in /tmp must be a real directory that only its owner can access.
func TestCheckPrivate(t *testing.T) {
	base := t.TempDir()
	at := func(name string) string { return filepath.Join(base, name) }
	if err := errors.Join(
		os.Mkdir(at("good"), 0o700),
		os.Mkdir(at("open"), 0o700), os.Chmod(at("open"), 0o750),
		os.WriteFile(at("file"), nil, 0o700),
		os.Symlink(at("good"), at("link")),
	); err != nil {
		t.Fatal(err)
	}
	if err := checkPrivate(at("good")); err != nil {
		t.Error(err)
	}
	for _, name := range []string{"open", "file", "link", "absent"} {
		if err := checkPrivate(at(name)); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func TestDirOfAnotherUserIsNoDefault(t *testing.T) {
	dir := dirWithMode(t, 0o700)
	giveAway(t, dir)
	if checkPrivate(dir) == nil {
		t.Error("the directory counts as private")
	}
	// XDG_RUNTIME_DIR can belong to another user, for example after su.
	if got, err := RuntimeDir("", dir); err != nil || got != defaultDir() {
		t.Errorf("with another user's XDG_RUNTIME_DIR: %s, %v", got, err)
	}
}
