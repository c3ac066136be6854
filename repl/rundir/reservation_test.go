package rundir

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/node/testkit"
)

func TestClaim(t *testing.T) {
	dir := filepath.Join(testkit.ShortDir(t), "run") // doesn't exist until ReserveName creates it
	if got, err := List(dir); err != nil || len(got) != 0 {
		t.Fatalf("List of no directory: %v, %v", got, err)
	}
	before := time.Now()
	c := reserve(t, dir, id("larry"))
	if c.Port() != 0 {
		t.Errorf("a new name has saved port %d", c.Port())
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed before they publish: %q", got)
	}
	listener, err := net.Listen("unix", c.Socket())
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Publish("127.0.0.1:7946", 1<<63+1); err != nil {
		t.Fatal(err)
	}
	got, err := List(dir)
	if err != nil || len(got) != 1 {
		t.Fatalf("List: %v, %v", got, err)
	}
	e := got[0]
	if since := e.Started.Sub(before); since < -time.Second || since > time.Minute {
		t.Errorf("started %v after the test", since)
	}
	want := LiveNode{ID: id("larry"), Addr: "127.0.0.1:7946", Socket: c.Socket(), PID: os.Getpid(), Incarnation: 1<<63 + 1, Started: e.Started}
	if !reflect.DeepEqual(e, want) {
		t.Errorf("List: %+v, want %+v", e, want)
	}
	if err := c.Publish("[::1]:7947", 1); err != nil {
		t.Fatal(err)
	}
	if got, _ := List(dir); len(got) != 1 || got[0].Addr != "[::1]:7947" {
		t.Errorf("after the second Publish: %v", got)
	}
	listener.Close()
	for range 2 {
		if err := c.Release(); err != nil {
			t.Error(err)
		}
	}
	if err := c.Publish("127.0.0.1:7946", 1); err == nil {
		t.Error("published after the release")
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed after the release: %q", got)
	}
	if got := fileExtensions(t, dir); got != ".port" {
		t.Errorf("left behind: %s", got)
	}
	if next := reserve(t, dir, id("larry")); next.Port() != 7947 {
		t.Errorf("the next process has saved port %d", next.Port())
	}
}

func TestNameTaken(t *testing.T) {
	dir := testkit.ShortDir(t)
	refused := func(want string) {
		t.Helper()
		_, err := ReserveName(dir, id("larry"))
		if !errors.Is(err, ErrNameTaken) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("second reservation: %v, want one line with %q", err, want)
		}
	}
	c := reserve(t, dir, id("larry"))
	refused("larry is already starting (process " + strconv.Itoa(os.Getpid()) + ")")
	if err := c.Publish("127.0.0.1:7946", 1); err != nil {
		t.Fatal(err)
	}
	refused("larry is already running at 127.0.0.1:7946 (process " + strconv.Itoa(os.Getpid()) + ")")

	// The same name may be reused in another cluster, or with another cookie.
	publish(t, dir, ID{"larry", "garage", home}, "127.0.0.1:2")
	publish(t, dir, ID{"larry", "parking", "ffffffffffffffff"}, "127.0.0.1:3")
	if got := listedNames(t, dir); got != "larry larry larry" {
		t.Errorf("listed: %s", got)
	}
	if err := c.Release(); err != nil {
		t.Fatal(err)
	}
	reserve(t, dir, id("larry"))
}

func TestMalformedClaims(t *testing.T) {
	dir := testkit.ShortDir(t)
	for _, id := range []ID{{}, id("Larry"), id("a/b"), id(".."), id(strings.Repeat("l", 33)),
		{"larry", "", home}, {"larry", "parking", "123"}} {
		if _, err := ReserveName(dir, id); err == nil || strings.Contains(err.Error(), "\n") {
			t.Errorf("reserved %v: %v", id, err)
		}
	}
	c := reserve(t, dir, id("larry"))
	for _, addr := range []string{"", "127.0.0.1", "127.0.0.1:0", "127.0.0.1:65536", ":7946", "a b:1", "\x1b[2J:1", "127.0.0.1:x"} {
		if err := c.Publish(addr, 1); err == nil || strings.Contains(err.Error(), "\n") {
			t.Errorf("published %q: %v", addr, err)
		}
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed: %s", got)
	}
}

// The longest name in the longest allowed directory must still give a usable socket path. A longer directory path must
// be refused with a clear error.
func TestSocketPathLength(t *testing.T) {
	base := testkit.ShortDir(t)
	name := strings.Repeat("n", 32)
	dir := base + "/" + strings.Repeat("d", MaxDirPath-len(base)-1)
	listener, err := net.Listen("unix", reserve(t, dir, id(name)).Socket())
	if err != nil {
		t.Fatal(err)
	}
	listener.Close()
	_, err = ReserveName(dir+"d", id(name))
	if !errors.Is(err, ErrRuntimeDir) || !strings.Contains(err.Error(), "too long") || strings.Contains(err.Error(), "\n") {
		t.Errorf("a longer path: %v", err)
	}
}

func TestTwentyProcessesClaimOneName(t *testing.T) {
	dir := testkit.ShortDir(t)
	gate, open, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var all []process
	for range 20 {
		all = append(all, start(t, gate, "node", dir, "larry"))
	}
	gate.Close()
	open.Close() // EOF releases all the processes together
	results := make(map[string]int)
	for _, p := range all {
		results[p.readLine(t)]++
	}
	if results["published"] != 1 || results["taken"] != 19 {
		t.Errorf("20 processes: %v, want one published and 19 taken", results)
	}
	if got := listedNames(t, dir); got != "larry" {
		t.Errorf("listed: %s", got)
	}
}

func TestNameHasOneHolder(t *testing.T) {
	dir := testkit.ShortDir(t)
	var holder sync.Mutex
	runTogether(8, func(int) {
		for won := 0; won < 25; {
			c, err := ReserveName(dir, id("larry"))
			if errors.Is(err, ErrNameTaken) {
				continue
			}
			if err != nil {
				t.Error(err)
				return
			}
			if !holder.TryLock() {
				t.Error("two processes have the name")
				return
			}
			won++
			holder.Unlock()
			if err := c.Release(); err != nil {
				t.Error(err)
				return
			}
		}
	})
}

// runTogether releases n goroutines at the same moment and waits for them all.
func runTogether(n int, run func(i int)) {
	var group sync.WaitGroup
	gate := make(chan struct{})
	for i := range n {
		group.Go(func() { <-gate; run(i) })
	}
	close(gate)
	group.Wait()
}

// If the directory is removed, another process can reserve the same name. The old reservation must then leave that
// process's files alone.
func TestClaimInRemovedDirectory(t *testing.T) {
	dir := filepath.Join(testkit.ShortDir(t), "run")
	old := publish(t, dir, id("larry"), "127.0.0.1:1")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	publish(t, dir, id("larry"), "127.0.0.1:2")
	if err := old.Publish("127.0.0.1:1", 1); err == nil {
		t.Error("published though another process has the name")
	}
	if err := old.Release(); err != nil {
		t.Error(err)
	}
	got, err := List(dir)
	if err != nil || len(got) != 1 || got[0].Addr != "127.0.0.1:2" {
		t.Errorf("List: %v, %v, want the new holder", got, err)
	}
}
