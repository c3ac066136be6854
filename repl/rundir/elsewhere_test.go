package rundir

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"parking/node/testkit"
)

// Peek must report only nodes that are listening, leave dead nodes' files alone, and ignore another user's directory.
func TestPeek(t *testing.T) {
	dir := testkit.ShortDir(t)
	larry, gary := reserve(t, dir, id("larry")), reserve(t, dir, id("gary"))
	l, err := net.Listen("unix", larry.Socket())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, r := range []*Reservation{larry, gary} {
		if err := r.Publish("127.0.0.1:7946", 1); err != nil {
			t.Fatal(err)
		}
	}
	unlock(gary.lock)
	link := filepath.Join(testkit.ShortDir(t), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, link} {
		if live := Peek(path); len(live) != 1 || live[0].Name != "larry" {
			t.Errorf("%s has %+v", path, live)
		}
	}
	if _, err := os.Stat(gary.paths.entry); err != nil {
		t.Error(err)
	}
	gary.lock = nil
	testkit.GiveAway(t, dir, 12345, -1)
	if live := append(Peek(dir), Peek(link)...); len(live) > 0 {
		t.Errorf("the directory of another user has %+v", live)
	}
}
