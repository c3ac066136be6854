package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
)

func TestListRemovesKilledNode(t *testing.T) {
	dir := testkit.ShortDir(t)
	publish(t, dir, id("moe"), "127.0.0.1:1")
	larry := start(t, nil, "node", dir, "larry")
	if got := larry.readLine(t); got != "published" {
		t.Fatal(got)
	}
	if got := listedNames(t, dir); got != "larry moe" {
		t.Fatalf("listed: %s", got)
	}
	larry.kill()
	if got := listedNames(t, dir); got != "moe" {
		t.Errorf("after the kill, listed: %s", got)
	}
	if got := fileExtensions(t, dir); got != ".port .json .lock" {
		t.Errorf("files: %s, want larry's port and moe's own", got)
	}
	if c := reserve(t, dir, id("larry")); c.Port() != 7946 {
		t.Errorf("the next process has saved port %d", c.Port())
	}
}

// A restarted node must clean up after its killed predecessor, even if nobody has called List in between.
func TestKilledNodeReturns(t *testing.T) {
	dir := testkit.ShortDir(t)
	for range 3 {
		larry := start(t, nil, "node", dir, "larry")
		if got := larry.readLine(t); got != "published" { // fails if the previous process's socket is still there
			t.Fatal(got)
		}
		larry.kill()
	}
	c := reserve(t, dir, id("larry"))
	if c.Port() != 7946 {
		t.Errorf("the saved port is %d", c.Port())
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed before they publish: %s", got)
	}
}

func TestNodeKilledBeforePublish(t *testing.T) {
	dir := testkit.ShortDir(t)
	larry := start(t, nil, "claim", dir, "larry")
	if got := larry.readLine(t); got != "claimed" {
		t.Fatal(got)
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed: %s", got)
	}
	if got := fileExtensions(t, dir); got != ".lock" {
		t.Errorf("files while it starts: %q, want its lock", got)
	}
	larry.kill()
	// Simulate a node that was killed before writing its PID to its lock file.
	if err := os.WriteFile(pathsOf(dir, id("moe").fileStem()).lock, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	listedNames(t, dir)
	if got := fileExtensions(t, dir); got != "" {
		t.Errorf("left behind: %s", got)
	}
}

// List must never miss a live node while others start, stop and are killed.
func TestLiveNodesStayListed(t *testing.T) {
	dir := testkit.ShortDir(t)
	var live []string
	for i := range 5 {
		name := fmt.Sprintf("live-%d", i)
		publish(t, dir, id(name), "127.0.0.1:1")
		live = append(live, name)
	}
	var storm []process
	for i := range 5 {
		storm = append(storm, start(t, nil, "storm", dir, fmt.Sprintf("storm-%d", i)))
	}
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		for _, p := range storm { // kill each process once it has completed a loop
			if line, err := p.out.ReadString('\n'); line != "once more\n" {
				t.Errorf("storm process: %q, %v", line, err)
			}
			p.kill()
		}
	}()
	runTogether(6, func(i int) {
		for n := 0; n < 20 || !done.Load(); n++ {
			if i < 3 {
				c, err := ReserveName(dir, id(fmt.Sprintf("guest-%d", i)))
				if err != nil {
					t.Error(err)
					return
				}
				if err := c.Publish("127.0.0.1:2", 1); err != nil {
					t.Error(err)
				}
				if got := listedNames(t, dir); !strings.Contains(got, fmt.Sprintf("guest-%d", i)) {
					t.Errorf("guest %d is missing in its own list: %s", i, got)
				}
				if err := c.Release(); err != nil {
					t.Error(err)
				}
				continue
			}
			got, err := List(dir)
			if err != nil {
				t.Error(err)
				return
			}
			for _, name := range live {
				if !slices.ContainsFunc(got, func(e LiveNode) bool { return e.Name == name }) {
					t.Errorf("%s is missing: %v", name, got)
				}
			}
		}
	})
	if got := listedNames(t, dir); got != strings.Join(live, " ") {
		t.Errorf("in the end, listed: %s", got)
	}
}

// List briefly takes a dead node's lock. A new process that reserves the same name at that moment must still succeed,
// and List must not remove that process's files.
func TestClaimDuringList(t *testing.T) {
	dir := testkit.ShortDir(t)
	var done atomic.Bool
	runTogether(4, func(i int) {
		if i > 0 {
			for !done.Load() {
				listedNames(t, dir)
			}
			return
		}
		defer done.Store(true)
		for n := range 50 {
			writeDeadNode(t, dir, "larry", 7946)
			c, err := ReserveName(dir, id("larry"))
			if err == nil {
				err = c.Publish("127.0.0.1:1", uint64(n))
			}
			if err == nil && listedNames(t, dir) != "larry" {
				err = errors.New("not listed")
			}
			if err == nil {
				err = c.Release()
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	})
}

// Of any two nodes that start concurrently, at least one must see the other.
func TestSimultaneousStarts(t *testing.T) {
	dir := testkit.ShortDir(t)
	const n = 12
	var seen [n]string
	runTogether(n, func(i int) {
		c, err := ReserveName(dir, id(fmt.Sprintf("node-%02d", i)))
		if err == nil {
			t.Cleanup(func() { c.Release() })
			err = c.Publish("127.0.0.1:1", 1)
		}
		if err != nil {
			t.Error(err)
		}
		seen[i] = listedNames(t, dir)
	})
	for i := range n {
		for j := range i {
			if !strings.Contains(seen[i], fmt.Sprintf("node-%02d", j)) && !strings.Contains(seen[j], fmt.Sprintf("node-%02d", i)) {
				t.Errorf("nodes %d and %d missed each other", i, j)
			}
		}
	}
}

// writeDeadNode writes the files that a killed node could leave behind, including a partial temporary file.
func writeDeadNode(t *testing.T, dir, name string, port int) paths {
	t.Helper()
	p := pathsOf(dir, id(name).fileStem())
	data, err := json.Marshal(LiveNode{ID: id(name), Addr: fmt.Sprintf("127.0.0.1:%d", port), PID: 1})
	if err != nil {
		t.Fatal(err)
	}
	for path, data := range map[string][]byte{p.entry: data, p.lock: []byte("1\n"), p.temp: data[:9]} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

func TestManyDeadNodes(t *testing.T) {
	dir := testkit.ShortDir(t)
	for i := range 300 {
		writeDeadNode(t, dir, fmt.Sprintf("n%d", i), 1000+i)
	}
	publish(t, dir, id("larry"), "127.0.0.1:1")
	for range 300/maxPruned + 1 {
		if got := listedNames(t, dir); got != "larry" {
			t.Errorf("listed: %.80s", got)
		}
	}
	if got := fileExtensions(t, dir); strings.Count(got, ".port") != maxPorts || strings.Count(got, " ") != maxPorts+1 {
		t.Errorf("%d files left, %d of them ports; want %d ports, and two of larry's", strings.Count(got, " ")+1, strings.Count(got, ".port"), maxPorts)
	}
}

func TestPortIsKeptForOneDay(t *testing.T) {
	dir := testkit.ShortDir(t)
	for name, age := range map[string]time.Duration{"larry": 23 * time.Hour, "moe": 25 * time.Hour} {
		p := writeDeadNode(t, dir, name, 7946)
		listedNames(t, dir)
		at := time.Now().Add(-age)
		if err := os.Chtimes(p.port, at, at); err != nil {
			t.Fatal(err)
		}
	}
	listedNames(t, dir)
	if port := reserve(t, dir, id("larry")).Port(); port != 7946 {
		t.Errorf("larry's port after 23 hours is %d", port)
	}
	if port := reserve(t, dir, id("moe")).Port(); port != 0 {
		t.Errorf("moe's port after 25 hours is %d", port)
	}
}

// List must neither remove nor block on other programs' files, and must still find the live nodes.
func TestListLeavesForeignFilesAlone(t *testing.T) {
	dir := testkit.ShortDir(t)
	outside := filepath.Join(t.TempDir(), "precious")
	other := writeDeadNode(t, testkit.ShortDir(t), "other", 1)
	otherEntry, err := os.ReadFile(other.entry)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		path := filepath.Join(dir, name)
		if filepath.IsAbs(name) {
			path = name
		}
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	write(outside, "precious", 0o600)
	write("notes.json", "{}", 0o600)
	write("report-20240101.json", "not JSON", 0o600)
	write("truncated-00000001.json", `{"name":"trunc`, 0o600)
	write("huge-00000002.json", strings.Repeat("[", 1<<20), 0o600)
	write("unreadable-00000003.json", "{}", 0)
	write("misplaced-00000004.json", string(otherEntry), 0o600)
	write("yarn-00000005.lock", "lockfileVersion: 9", 0o600)
	write("yarn-00000005.tmp", "a draft", 0o600)
	write("draft-00000008.tmp", "a draft", 0o600)
	write("port-00000006.port", "http", 0o600)
	write("socket-00000007.sock", "not a socket", 0o600)
	for _, ext := range []string{"json", "lock", "sock", "port", "tmp"} {
		at := func(stem string) string { return filepath.Join(dir, stem+"."+ext) }
		for _, err := range []error{
			syscall.Mkfifo(at("pipe-0000000a"), 0o600),
			os.Mkdir(at("dir-0000000b"), 0o700),
			os.Symlink(outside, at("link-0000000c")),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	before := fileExtensions(t, dir)
	for range 2 {
		if got := listedNames(t, dir); got != "" {
			t.Errorf("listed: %s", got)
		}
	}
	if after := fileExtensions(t, dir); after != before {
		t.Errorf("files before:\n%s\nafter:\n%s", before, after)
	}
	publish(t, dir, id("larry"), "127.0.0.1:1")
	if got := listedNames(t, dir); got != "larry" {
		t.Errorf("listed: %s", got)
	}
	if got, _ := os.ReadFile(outside); string(got) != "precious" {
		t.Errorf("a file elsewhere was changed to %q", got)
	}
}

// A node must replace a malformed entry or lock file. If its port file or temporary file is a symlink, it must replace
// the link without following it.
func TestClaimReplacesMalformedFiles(t *testing.T) {
	dir := testkit.ShortDir(t)
	p := pathsOf(dir, id("larry").fileStem())
	outside := filepath.Join(t.TempDir(), "precious")
	for _, err := range []error{
		os.WriteFile(outside, []byte("precious"), 0o600),
		os.WriteFile(p.entry, []byte(`{"name":`), 0o600),
		os.WriteFile(p.lock, []byte("junk, and much longer than a process number"), 0o600),
		os.Symlink(outside, p.port),
		os.Symlink(outside, p.temp),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	c := publish(t, dir, id("larry"), "127.0.0.1:1")
	if c.Port() != 0 {
		t.Errorf("port %d", c.Port())
	}
	if got := listedNames(t, dir); got != "larry" {
		t.Errorf("listed: %s", got)
	}
	if err := c.Release(); err != nil {
		t.Error(err)
	}
	if got := reserve(t, dir, id("larry")).Port(); got != 1 {
		t.Errorf("the next process has saved port %d", got)
	}
	if got, _ := os.ReadFile(outside); string(got) != "precious" {
		t.Errorf("a file elsewhere was changed to %q", got)
	}
}

func BenchmarkList(b *testing.B) {
	dir := testkit.ShortDir(b)
	for i := range 30 {
		publish(b, dir, id(fmt.Sprintf("n%d", i)), "127.0.0.1:1")
	}
	for b.Loop() {
		if got, err := List(dir); err != nil || len(got) != 30 {
			b.Fatal(len(got), err)
		}
	}
}
