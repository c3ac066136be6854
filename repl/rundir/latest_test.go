package rundir

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node/testkit"
)

// Port files record the ports that dead nodes last used. When there are more than maxPorts, List must remove the oldest.
func TestListKeepsLatestPorts(t *testing.T) {
	dir := testkit.ShortDir(t)
	reserve(t, dir, id("larry")) // called only to create the directory
	const extra = 20
	node := func(i int) paths { return pathsOf(dir, id(fmt.Sprintf("node-%d", i)).fileStem()) }
	now := time.Now()
	// Create the files in random order. The higher a node's number, the more recently it died.
	for _, i := range rand.New(rand.NewPCG(testkit.Seed(t), 0)).Perm(maxPorts + extra) {
		p := node(i)
		died := now.Add(time.Duration(i-maxPorts-extra) * time.Second)
		if err := os.WriteFile(p.port, []byte("7946\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(p.port, died, died); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := List(dir); err != nil {
		t.Fatal(err)
	}
	for i := range maxPorts + extra {
		if _, err := readNumber(node(i).port, 16); (err == nil) != (i >= extra) {
			t.Errorf("the port of node %d of %d: %v", i+1, maxPorts+extra, err)
		}
	}
}

func TestEntryHasLatestRetiredCookies(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := publish(t, dir, id("larry"), "127.0.0.1:7946")
	var retired []string
	for i := range maxRetired + 3 {
		retired = append(retired, fmt.Sprintf("%016x", i+1))
	}
	for _, next := range []string{strings.Repeat("a", 16), strings.Repeat("a", 16)} { // a new cookie, then the same one
		if err := c.ChangeCookie(next, retired); err != nil {
			t.Fatal(err)
		}
		all, err := List(dir)
		if err != nil || len(all) != 1 || !slices.Equal(all[0].Retired, retired[len(retired)-maxRetired:]) {
			t.Errorf("the entry is %+v, %v; want the last of %v", all, err, retired)
		}
	}
}

// After a node has been killed several times, a new reservation must get the port of the most recent process.
func TestPortOfKilledProcess(t *testing.T) {
	dir := testkit.ShortDir(t)
	for port := 7946; port < 7950; port++ {
		c := reserve(t, dir, id("larry"))
		want := port - 1
		if port == 7946 {
			want = 0
		}
		if c.Port() != want {
			t.Errorf("after port %d, the saved port is %d", want, c.Port())
		}
		if err := c.Publish(fmt.Sprintf("127.0.0.1:%d", port), 1); err != nil {
			t.Fatal(err)
		}
		c.mu.Lock()
		unlock(c.lock) // simulate a kill: drop the lock, but leave the files
		c.lock = nil
		c.mu.Unlock()
	}
}
