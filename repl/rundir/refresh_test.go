package rundir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parking/node/testkit"
)

// socketExists is a Refresh callback for a socket that needs no repair.
func socketExists(string) (bool, error) { return false, nil }

// If a tmp cleaner removes a live node's files, Refresh must restore them so that the node keeps its name.
func TestRefreshRestoresFiles(t *testing.T) {
	for what, remove := range map[string]func(dir string) error{
		"all files": func(dir string) error {
			all, err := filepath.Glob(dir + "/larry-*")
			for _, path := range all {
				err = errors.Join(err, os.Remove(path))
			}
			return err
		},
		"the directory": os.RemoveAll,
		"the lock":      func(dir string) error { return os.Remove(pathsOf(dir, id("larry").fileStem()).lock) },
		"the entry":     func(dir string) error { return os.Remove(pathsOf(dir, id("larry").fileStem()).entry) },
	} {
		t.Run(what, func(t *testing.T) {
			dir := filepath.Join(testkit.ShortDir(t), "run")
			c := publish(t, dir, id("larry"), "127.0.0.1:7946")
			if restored, err := c.Refresh(socketExists); restored || err != nil {
				t.Errorf("nothing was missing: %v, %v", restored, err)
			}
			if err := remove(dir); err != nil {
				t.Fatal(err)
			}
			if restored, err := c.Refresh(socketExists); !restored || err != nil {
				t.Errorf("restored: %v, %v", restored, err)
			}
			if got := listedNames(t, dir); got != "larry" {
				t.Errorf("listed: %q", got)
			}
			if _, err := ReserveName(dir, id("larry")); !errors.Is(err, ErrNameTaken) {
				t.Errorf("a second larry: %v", err)
			}
			if err := c.Release(); err != nil {
				t.Error(err)
			}
			if restored, err := c.Refresh(socketExists); restored || err != nil || listedNames(t, dir) != "" {
				t.Errorf("refreshed after its release: %v, %v", restored, err)
			}
		})
	}
}

// If a node's files were removed and another process has taken its name, Refresh must leave that process's files alone.
func TestRefreshOfTakenName(t *testing.T) {
	dir := filepath.Join(testkit.ShortDir(t), "run")
	old := publish(t, dir, id("larry"), "127.0.0.1:1")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	publish(t, dir, id("larry"), "127.0.0.1:2")
	touched := func(string) (bool, error) { t.Error("the other node's socket was touched"); return true, nil }
	if _, err := old.Refresh(touched); !errors.Is(err, ErrNameTaken) {
		t.Errorf("Refresh: %v", err)
	}
	if all, err := List(dir); err != nil || len(all) != 1 || all[0].Addr != "127.0.0.1:2" {
		t.Errorf("List: %v, %v", all, err)
	}
}

// Refresh must touch the node's files so that tmp cleaners don't expire them.
func TestRefreshUpdatesTimes(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := publish(t, dir, id("larry"), "127.0.0.1:7946")
	socket := c.Socket()
	if err := os.WriteFile(socket, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	long := time.Now().Add(-10 * 24 * time.Hour)
	files := []string{c.paths.lock, c.paths.entry, socket}
	for _, path := range files {
		if err := os.Chtimes(path, long, long); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Refresh(socketExists); err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > time.Hour {
			t.Errorf("%s was last changed at %v, %v", path, info.ModTime(), err)
		}
	}
}
