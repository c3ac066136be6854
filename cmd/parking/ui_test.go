package main

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"

	"github.com/creack/pty"
)

// A visitor is a fake browser on a node's live page.
type visitor struct {
	t    *testing.T
	http *http.Client
	base string // the page's URL without the key
	key  string
}

func (h *testHost) visit(name string) *visitor {
	h.t.Helper()
	return openPage(h.t, strings.TrimSpace(h.run("ui", name)))
}

func openPage(t *testing.T, address string) *visitor {
	t.Helper()
	base, key, _ := strings.Cut(address, "?key=")
	v := &visitor{t: t, http: testkit.BearerClient(key), base: base, key: key}
	v.get("?key=" + key)
	return v
}

// get returns the body of v.base+path, and fails the test unless the status is 200.
func (v *visitor) get(path string) (body string) {
	v.t.Helper()
	r, err := v.http.Get(v.base + path)
	if err != nil {
		v.t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		v.t.Fatalf("%s answers %s: %s %v", path, r.Status, b, err)
	}
	return string(b)
}

// follow reads the event stream until it closes. It runs the callback after the first line, and again on return so that
// an early failure doesn't leave the caller waiting.
func (v *visitor) follow(begun func()) {
	defer begun()
	r, err := v.http.Get(v.base + "/events")
	if err != nil {
		v.t.Error(err)
		return
	}
	defer r.Body.Close()
	stream := bufio.NewReader(r.Body)
	if first, err := stream.ReadString('\n'); err != nil {
		v.t.Errorf("the stream begins with %q: %v", first, err)
	}
	begun()
	_, _ = io.Copy(io.Discard, stream)
}

func (v *visitor) exec(node, line string) (answer string, ok bool) {
	v.t.Helper()
	body, _ := json.Marshal(map[string]string{"node": node, "line": line})
	r, err := v.http.Post(v.base+"/command", "application/json", strings.NewReader(string(body)))
	if err != nil && strings.Contains(line, "kill-node ") {
		return err.Error(), false // the command may have killed the node serving the page
	}
	if err != nil {
		v.t.Fatal(err)
	}
	defer r.Body.Close()
	var reply struct {
		OK     bool
		Answer string
	}
	if err := json.NewDecoder(r.Body).Decode(&reply); err != nil {
		v.t.Fatal(err)
	}
	return reply.Answer, reply.OK
}

// Under "parking serve", the live page must honour --no-faults. The page's key must stay out of the log, and the
// metrics port must not serve the page.
func TestPageOfService(t *testing.T) {
	h := newHost(t)
	larry := h.serve("larry", "--ui", "127.0.0.1:0", "--no-faults", "--log-level", "debug").awaitReady()
	browser := h.visit("larry")
	var info struct {
		Node                  string
		Faults, CannotRestart bool
	}
	if err := json.Unmarshal([]byte(browser.get("/info")), &info); err != nil || info.Node != "larry" || info.Faults || !info.CannotRestart {
		t.Errorf("the page knows %+v: %v", info, err)
	}
	if answer, ok := browser.exec("larry", "spaces"); !ok || !strings.HasPrefix(answer, "100 spaces") {
		t.Errorf("spaces: %s", answer)
	}
	for _, line := range []string{"kill-node", "isolate larry", "pause larry", "clock larry +5m"} {
		if answer, ok := browser.exec("larry", line); ok || !strings.Contains(answer, "--no-faults") {
			t.Errorf("%s with --no-faults: %s", line, answer)
		}
	}
	// The page may be on a projector, so typing "ui" there must not reveal the key.
	if answer, ok := browser.exec("larry", "ui"); ok || strings.Contains(answer, browser.key) || !strings.Contains(answer, "terminal") {
		t.Errorf("ui: %s", answer)
	}
	for _, path := range []string{"/ui", "/ui/", "/ui/info", "/ui/events"} {
		if code, _ := larry.probe(path + "?key=" + browser.key); code != http.StatusNotFound {
			t.Errorf("the port for metrics answers %s with %d", path, code)
		}
	}
	if strings.Contains(larry.Log.String(), browser.key) {
		t.Errorf("the log contains the key:\n%s", larry.Log.String())
	}
}

// Browsers refuse 0.0.0.0, so a node that listens on all interfaces must print a specific address.
func TestPageOnAllAddresses(t *testing.T) {
	h := newHost(t)
	h.serve("larry", "--ui", "0.0.0.0:0", "--bind", "0.0.0.0:0").awaitReady()
	address := h.run("ui", "larry")
	host, _, _ := strings.Cut(strings.TrimPrefix(address, "http://"), "/")
	if at, err := netip.ParseAddrPort(host); err != nil || at.Addr().IsUnspecified() {
		t.Errorf("the address of the page is %s", address)
	}
}

// runAtDesktop runs parking in a terminal with DISPLAY set and a fake browser. It returns the URL that parking prints and the
// browser's arguments. The terminal isn't parking's controlling terminal, so the browser gets no SIGHUP when parking exits.
func (h *testHost) runAtDesktop(args ...string) (printed, opened string) {
	h.t.Helper()
	master, terminal, err := pty.Open()
	testkit.Needs(h.t, "a pseudo-terminal", err)
	h.t.Cleanup(func() { terminal.Close(); master.Close() })
	for _, opener := range []string{"xdg-open", "open"} {
		script := "#!/bin/sh\necho \"browser: $*\" >" + terminal.Name() + "\n"
		testkit.WriteScript(h.t, filepath.Join(h.dir, opener), script)
	}
	cmd := exec.Command("parking", args...)
	cmd.Env = append(h.env, "DISPLAY=:0", "PATH="+h.dir+":"+os.Getenv("PATH"))
	cmd.Stdout, cmd.Stderr = terminal, terminal
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = cmd.Process.Signal(syscall.SIGTERM); _ = cmd.Wait() })
	var screen testkit.Output
	go func() { _, _ = io.Copy(&screen, master) }()
	addresses := regexp.MustCompile(`(?s)(http://\S+).*browser: (.*?)\r?\n`)
	if !screen.Poll(testkit.Patience, addresses.MatchString) {
		h.t.Fatalf("parking %s opens no browser:\n%s", args[0], screen.String())
	}
	found := addresses.FindStringSubmatch(screen.String())
	return found[1], found[2]
}

// The browser must be launched with a single-use URL, not the page's key, because any user can read its command line.
// Passing the key in a file wouldn't work for a snap-confined browser.
func TestBrowserGetsTicket(t *testing.T) {
	for _, args := range [][]string{{"ui", "larry"}, {"demo", "partition", "--ui"}} {
		t.Run(args[0], func(t *testing.T) {
			h := newHost(t)
			if args[0] == "ui" {
				h.serve("larry", "--ui", "127.0.0.1:0").awaitReady()
			}
			printed, opened := h.runAtDesktop(args...)
			base, key, _ := strings.Cut(printed, "?key=")
			if !strings.HasPrefix(opened, base) || strings.Contains(opened, key) {
				t.Fatalf("parking prints %s, and the browser gets %s", printed, opened)
			}
			first, err := http.Get(opened)
			if err != nil {
				t.Fatal(err)
			}
			defer first.Body.Close()
			pass := strings.TrimPrefix(first.Request.URL.Fragment, "key=")
			browser := &visitor{t: t, http: testkit.BearerClient(pass), base: base}
			browser.get("/info")
			again, err := http.Get(opened)
			if err != nil {
				t.Fatal(err)
			}
			defer again.Body.Close()
			if again.StatusCode != http.StatusGone {
				t.Errorf("the second use answers %s", again.Status)
			}
		})
	}
}

func TestNodeLeavesWithOpenPages(t *testing.T) {
	h := newHost(t)
	larry := h.serve("larry", "--ui", "127.0.0.1:0").awaitReady()
	browser := h.visit("larry")
	var begun, ended sync.WaitGroup
	for range 50 {
		begun.Add(1)
		ended.Go(func() { browser.follow(sync.OnceFunc(begun.Done)) })
	}
	begun.Wait()
	larry.terminate()
	ended.Wait()
}

// When the node serving an open page dies or leaves, another must take over, with the same address and key, even if
// the others had already lost contact with it. The original node must get the page back when it restarts.
func TestPageOutlivesItsNode(t *testing.T) {
	h := newHost(t)
	nodes := make(map[string]*service)
	for _, name := range []string{"larry", "gary", "harry"} {
		nodes[name] = h.serve(name, "--ui", "127.0.0.1:0").awaitReady()
	}
	browser := h.visit("larry")
	var info struct{ Node, Session string }
	read := func() { // refreshes info, or clears info.Node if nothing is listening
		r, err := browser.http.Get(browser.base + "/info")
		if err != nil {
			info.Node = ""
			return
		}
		defer r.Body.Close()
		if err := json.NewDecoder(r.Body).Decode(&info); err != nil {
			t.Fatalf("decoding the response to GET /info (status %s) as JSON: %v", r.Status, err)
		}
	}
	read()
	session := info.Session
	// show opens the event stream, and waits until the serving node has recorded the page in the runtime directory.
	show := func() {
		begun := make(chan struct{})
		go browser.follow(sync.OnceFunc(func() { close(begun) }))
		<-begun
		port := strings.TrimSuffix(strings.TrimPrefix(browser.base, "http://"), "/ui")
		for late := time.Now().Add(testkit.Patience); ; time.Sleep(5 * time.Millisecond) {
			if text, _ := os.ReadFile(filepath.Join(h.dir, "run", port+".page")); strings.Contains(string(text), `"name":"`+info.Node+`"`) {
				return
			}
			if time.Now().After(late) {
				t.Fatalf("%s writes no record of its open page", info.Node)
			}
		}
	}
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		show()
		former := info.Node
		if former == "larry" {
			for _, other := range []string{"gary", "harry"} {
				h.run("attach", other, "-c", "isolate larry", "-c", "await members 2")
			}
		}
		h.signal(former, signal)
		for late := time.Now().Add(testkit.Patience); info.Node == "" || info.Node == former; read() {
			if time.Now().After(late) {
				t.Fatalf("after %v for %s, nobody else serves its page", signal, former)
			}
		}
		<-nodes[former].Ended
		delete(nodes, former)
	}
	show()
	again := h.serve("larry", "--ui", strings.TrimSuffix(strings.TrimPrefix(browser.base, "http://"), "/ui")).awaitReady()
	if read(); info.Node != again.name || info.Session != session {
		t.Errorf("after %s has started again, %+v serves the page of the session %s", again.name, info, session)
	}
}
