package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// forward starts a TCP proxy to the given address, like a container's published port, and returns the proxy's address.
func forward(t *testing.T, to string) string {
	t.Helper()
	l := listen(t)
	pipe := func(from, to net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go pipe(in, out)
			go pipe(out, in)
		}
	}()
	return l.Addr().String()
}

// Students must all be able to use the same command line, without --sname. One --join address must therefore work both
// for the first node, which listens on that address, and for later ones.
func TestNamelessNodeJoinsOwnAddress(t *testing.T) {
	h, port := newHost(t), freePort(t)
	own := "127.0.0.1:" + port
	forms := []string{own, "localhost:" + port, "0.0.0.0:" + port, "[::ffff:127.0.0.1]:" + port, forward(t, own)}
	for _, addr := range forms {
		first := h.open(24, "--bind", own, "--join", addr)
		first.expectPrompt("larry")
		first.send("quit\r")
		first.expectExit(0)
	}
	h.open(24, "--bind", own, "--join", own).expectPrompt("larry")
	for _, addr := range forms {
		if out := h.run("--discover", "none", "--join", addr, "-c", "members"); !strings.Contains(out, "larry") {
			t.Errorf("listing the members with --join %s: got %q, want larry among them", addr, out)
		}
	}
}

// A node without --sname must report unusable flags up front, not after waiting for --join to respond.
func TestNamelessNodeChecksFlagsBeforeWaiting(t *testing.T) {
	h, busy := newHost(t), listen(t).Addr().String()
	file := filepath.Join(h.dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for flag, c := range map[string]struct{ value, want string }{
		"--data":    {filepath.Join(file, "lots"), "not a directory"},
		"--bind":    {busy, "in use; choose another port for --bind"},
		"--ui":      {busy, "in use; choose another port, or pass --ui off"},
		"--metrics": {busy, "in use; choose another port, or pass --metrics off"},
	} {
		n := h.open(24, "--join", "127.0.0.1:1", flag, c.value)
		n.expect(regexp.QuoteMeta(c.want))
		n.expectExit(1)
	}
	link, free := filepath.Join(h.dir, "link"), "127.0.0.1:"+freePort(t)
	if err := os.Symlink("missing", link); err != nil {
		t.Fatal(err)
	}
	h.open(24, "--join", "127.0.0.1:1", "--data", link).expectExit(1)
	h.open(24, "--join", "127.0.0.1:1", "--ui", free, "--metrics", free).expectExit(1)
	lots := filepath.Join(h.dir, "lots")
	h.open(24, "--join", "127.0.0.1:1", "--data", lots).expect(`trying again \(press Ctrl-C to cancel\)`)
	if entries, _ := os.ReadDir(lots); len(entries) > 0 {
		t.Errorf("a node without a name has created %v", entries)
	}
}
