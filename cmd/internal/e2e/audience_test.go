//go:build long

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parking/node/lab/watch"
	"parking/node/testkit"
)

// A pageDemo is a demo run with --ui, plus an HTTP client that stands in for the browser.
type pageDemo struct {
	*demoProcess
	address string
	browser *http.Client
	notes   *bufio.Scanner   // reads stderr
	events  <-chan pageEvent // nil until the page is open
}

type pageEvent = watch.Event

// startPageDemo starts "parking demo --ui" with empty stdin, and waits for it to print the page's URL.
func startPageDemo(t *testing.T, args ...string) *pageDemo {
	t.Helper()
	return startPageDemoWith(t, nil, args...)
}

func startPageDemoWith(t *testing.T, stdin io.Reader, args ...string) *pageDemo {
	t.Helper()
	d := &pageDemo{demoProcess: newDemo(t, append(args, "--ui")...)}
	d.Stdin = stdin
	d.start(t)
	return d
}

func (d *pageDemo) start(t *testing.T) {
	t.Helper()
	stderr, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stderr.Close() })
	d.Stderr, d.notes = out, bufio.NewScanner(stderr)
	d.run(t)
	out.Close()
	d.address = strings.TrimPrefix(d.awaitNote(t, "live page "), "live page ")
	_, key, _ := strings.Cut(d.address, "?key=")
	d.browser = testkit.BearerClient(key)
}

// awaitNote returns the next line of stderr that has the given prefix.
func (d *pageDemo) awaitNote(t *testing.T, begin string) string {
	t.Helper()
	slow := time.AfterFunc(30*time.Second, func() { _ = d.Process.Kill() })
	defer slow.Stop()
	for d.notes.Scan() {
		if strings.HasPrefix(d.notes.Text(), begin) {
			return d.notes.Text()
		}
	}
	t.Fatalf("stderr ends without %q", begin)
	return ""
}

// open fetches the page as a browser would, and streams its events to d.events.
func (d *pageDemo) open(t *testing.T) {
	t.Helper()
	page, err := d.browser.Get(d.address)
	if err != nil {
		t.Fatal(err)
	}
	page.Body.Close()
	base, _, _ := strings.Cut(d.address, "?")
	events := make(chan pageEvent, 10_000)
	d.events = events
	go func() {
		defer close(events)
		stream, err := d.browser.Get(base + "/events")
		if err != nil {
			return
		}
		defer stream.Body.Close()
		for lines := bufio.NewReader(stream.Body); ; {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				return
			}
			var e pageEvent
			if data, isData := bytes.CutPrefix(line, []byte("data: ")); isData && json.Unmarshal(data, &e) == nil {
				events <- e
			}
		}
	}()
}

// awaitLife waits until the page reports one of the given lifecycle changes for node, such as watch.TurnDied.
func (d *pageDemo) awaitLife(t *testing.T, node string, turns ...string) {
	t.Helper()
	late := time.After(30 * time.Second)
	for {
		select {
		case e, ok := <-d.events:
			if !ok {
				t.Fatalf("the events end before %s has %v", node, turns)
			}
			if e.Kind == watch.KindLife && e.Node == node && strings.Contains(strings.Join(turns, " "), e.Turn) {
				return
			}
		case <-late:
			t.Fatalf("the page does not show that %s has %v", node, turns)
		}
	}
}

// exec runs line at the given node's prompt on the page, and checks that the answer has the wanted prefix.
func (d *pageDemo) exec(t *testing.T, node, line, want string) {
	t.Helper()
	if got := d.post(t, "/command", map[string]any{"node": node, "line": line}); !strings.HasPrefix(got, want) {
		t.Errorf("%s> %s answers %q; want %q", node, line, got, want)
	}
}

func (d *pageDemo) post(t *testing.T, path string, document map[string]any) string {
	t.Helper()
	request, err := json.Marshal(document)
	if err != nil {
		t.Fatal(err)
	}
	base, _, _ := strings.Cut(d.address, "?")
	reply, err := d.browser.Post(base+path, "application/json", bytes.NewReader(request))
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	var got struct{ Answer string }
	if err := json.NewDecoder(reply.Body).Decode(&got); err != nil {
		t.Fatal(err)
	}
	return got.Answer
}

func (d *pageDemo) awaitSlide(t *testing.T, what string, isWanted func(watch.Slide) bool) watch.Slide {
	t.Helper()
	late := time.After(30 * time.Second)
	for {
		select {
		case e, ok := <-d.events:
			if !ok {
				t.Fatalf("the events end before a slide that %s", what)
			}
			if e.Slide != nil && isWanted(*e.Slide) {
				return *e.Slide
			}
		case <-late:
			t.Fatalf("the page has no slide that %s", what)
		}
	}
}

// A session must be playable from its page alone, with no input at the terminal, and must carry on past a failed step.
func TestShowOnPage(t *testing.T) {
	t.Parallel()
	stdin, keyboard, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer keyboard.Close()
	d := startPageDemoWith(t, stdin, "--stay", "--step", sessionFile(t, `# A talk.

# The first node starts.
start larry
larry> track_entry A 1
   nothing of this kind
larry> await members 1
larry> spaces
`))
	d.open(t)
	// The track_entry step fails. An "await" normally plays without a pause, but after a failure the session waits so
	// that viewers can read the error.
	for _, want := range []string{`track_entry A 1`, "await members 1", "spaces"} {
		s := d.awaitSlide(t, "waits before "+want, func(s watch.Slide) bool { return s.Waits && s.Command == want })
		hasFailed := want == "await members 1" || want == "spaces"
		if s.Session != "A talk." || !strings.Contains(s.Text, "The first node starts.") || hasFailed != (s.Failures == 1) || hasFailed != (s.Last != nil && s.Last.Failure != "") {
			t.Errorf("before %s, the page shows %+v", want, s)
		}
		d.post(t, "/next", map[string]any{"slide": s.Number})
	}
	d.awaitSlide(t, "shows the end", func(s watch.Slide) bool { return s.Outcome != "" && s.Failures == 1 })
	keyboard.Close() // EOF closes the --stay prompt, so the demo exits
	d.awaitExit(t, 1)
}

// A demo must not start its session until the page is open. Once the session ends, the page must let users stop and
// restart nodes, and must keep working even when every node is down.
func TestPageOfDemo(t *testing.T) {
	t.Parallel()
	d := startPageDemo(t, "--pace", "0", sessionFile(t, `start larry gary harry
gary> await vehicle "FROM PAGE" 25s
kill larry
`))
	// Unauthorized requests must not count as opening the page, which would start the session.
	for range 3 {
		if reply, err := http.Get(strings.Split(d.address, "?")[0] + "/events"); err != nil || reply.StatusCode != http.StatusUnauthorized {
			t.Fatal(reply, err)
		} else {
			reply.Body.Close()
		}
	}
	if begun, err := filepath.Glob(filepath.Join(d.tempDir, "parking-*", "*.log")); err != nil || len(begun) > 0 {
		t.Errorf("the session has begun before the page is open: %v, %v", begun, err)
	}
	d.open(t)
	for _, name := range []string{"larry", "gary", "harry"} {
		d.awaitLife(t, name, watch.TurnStarted)
	}
	d.exec(t, "larry", "restart gary", "you can't start or stop nodes while the session is playing; when it ends, type: restart gary")
	d.exec(t, "harry", `track_entry "FROM PAGE" 1`, "ok   99 of 100 spaces free")
	d.awaitLife(t, "larry", watch.TurnDied)

	d.awaitNote(t, "Press Ctrl-C to stop the live page and its nodes.")
	d.exec(t, "larry", "spaces", `larry is down; type "restart larry" to bring it back`)
	d.exec(t, "gary", "restart gary", `gary can't restart itself; type "restart gary" at another node`)
	d.exec(t, "harry", "pause gary", "ok ")
	d.exec(t, "harry", "await members 1", "ok ") // wait, because gary keeps answering briefly after "pause"
	d.exec(t, "gary", "spaces", `gary is not responding; if it is paused, type "resume gary"`)
	d.exec(t, "gary", "resume gary", "ok   gary is running again")
	d.exec(t, "harry", "restart gary", "ok   gary starts again")
	d.awaitLife(t, "gary", watch.TurnStarted)
	d.exec(t, "gary", "kill-node", "ok   gary dies")
	d.awaitLife(t, "gary", watch.TurnDied)
	d.exec(t, "harry", "quit", "ok   harry has left")
	d.awaitLife(t, "harry", watch.TurnDied, watch.TurnLeft)
	d.exec(t, "larry", "restart larry", "ok   larry starts again")
	d.awaitLife(t, "larry", watch.TurnStarted)
	d.exec(t, "larry", "spaces", "100 spaces: 0 taken, 100 free")

	if err := d.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	d.awaitExit(t, 130)
	d.wantLastPicture(t)
}

// wantLastPicture checks that no remaining event shows a node dying or leaving. The demo stops its nodes when it exits,
// but the page should go on showing the cluster as it was.
func (d *pageDemo) wantLastPicture(t *testing.T) {
	t.Helper()
	for e := range d.events {
		if e.Kind == watch.KindLife && e.Turn != watch.TurnStarted {
			t.Errorf("the last picture of the page shows that %s has %s", e.Node, e.Turn)
		}
	}
}

// "parking compare --ui" plays a session once per ledger, at the same URL. The first run's event stream must end rather
// than carry on into the second.
func TestComparisonOnPage(t *testing.T) {
	t.Parallel()
	d := &pageDemo{demoProcess: newDemo(t, sessionFile(t, "start larry gary harry\nlarry> track_entry A 1\n"), "--ui")}
	d.Args[1] = "compare"
	d.start(t)
	for _, ledger := range []string{"crdt", "raft"} {
		d.open(t)
		d.awaitSlide(t, "names the ledger", func(s watch.Slide) bool { return s.Heading == "With --ledger "+ledger })
		d.awaitSlide(t, "shows the end with "+ledger, func(s watch.Slide) bool { return s.Outcome != "" })
		if ledger == "crdt" {
			for range d.events { // wait for the first run's stream to close
			}
		}
	}
	s := d.awaitSlide(t, "compares the ledgers", func(s watch.Slide) bool { return s.Heading == "Both ledgers" })
	if !strings.Contains(s.Text, "<td>vehicles let in or out</td>\n<td>1</td>\n<td>1</td>") {
		t.Errorf("the page compares\n%s", s.Text)
	}
	if err := d.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	d.awaitExit(t, 130)
}

func TestPageKeepsLastPicture(t *testing.T) {
	t.Parallel()
	d := startPageDemo(t, "--pace", "0", "--stay", sessionFile(t, "start larry gary\n")) // with empty stdin, --stay exits right away
	d.open(t)
	d.awaitExit(t, 0)
	d.wantLastPicture(t)
}

// Ctrl-C at each of these stages must make "parking demo --ui" stop its nodes, remove its temporary files and exit with
// status 130. The "status" steps print the PIDs that awaitExit checks.
func TestInterruptWithPage(t *testing.T) {
	for name, await := range map[string]func(*testing.T, *pageDemo){
		"before the page is open": func(*testing.T, *pageDemo) {},
		"during a start":          func(t *testing.T, d *pageDemo) { d.open(t); d.readUntil(t, "harry") },
		"during a step":           func(t *testing.T, d *pageDemo) { d.open(t); d.readUntil(t, "25s") },
		"after a failed step": func(t *testing.T, d *pageDemo) {
			d.open(t)
			d.awaitLife(t, "gary", watch.TurnStarted)
			d.exec(t, "gary", "kill-node larry", "ok ")
			d.awaitNote(t, "Press Ctrl-C to stop the live page and its nodes")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startPageDemo(t, "--pace", "0", sessionFile(t, "start larry gary harry\nlarry> status\ngary> status\nlarry> await vehicle NONE 25s\n"))
			await(t, d)
			if err := d.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			d.awaitExit(t, 130)
		})
	}
}

// With --step, Enter must advance the session. After the last step, input must go to the prompt that --stay opens. If
// that prompt's node dies, the prompt must move to another node.
func TestPromptAfterSession(t *testing.T) {
	t.Parallel()
	d, keyboard, await := startInTerminal(t, "--stay", "--step", "--no-color", sessionFile(t, "start larry gary\nlarry> spaces\n"))
	for _, dialogue := range []struct{ await, keys string }{
		{"start larry gary", "\r"},
		{"larry> spaces", "\r"},
		{`You are now at larry's prompt. Type "quit" to stop all nodes.`, ""},
		{"larry> ", "kill-node\r"},
		{`You are now at gary's prompt. Type "quit" to stop all nodes.`, ""},
		{"gary> ", "restart larry\r"},
		{"ok   larry starts again", "kill-node gary\r"},
		{`You are now at larry's prompt. Type "quit" to stop all nodes.`, ""},
		{"larry> ", "quit\r"},
	} {
		await(dialogue.await)
		if _, err := io.WriteString(keyboard, dialogue.keys); err != nil {
			t.Fatal(err)
		}
	}
	_, _ = io.Copy(io.Discard, keyboard.(*os.File))
	_ = d.Wait()
	if left, err := os.ReadDir(d.tempDir); d.ProcessState.ExitCode() != 0 || err != nil || len(left) > 0 {
		t.Errorf("the demo ended with %v and left %v, %v", d.ProcessState, left, err)
	}
}

// Without a terminal, --stay must read its commands from stdin.
func TestCommandsAfterSession(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		session, input string
		code           int
		stdout, stderr string
	}{
		"none":               {"start larry\n", "", 0, ", ok\n", ""},
		"some":               {"start larry\n", "spaces\nquit\n", 0, ", ok\n100 spaces: 0 taken, 100 free\n", ""},
		"a wrong one":        {"start larry\n", "track_exit X\n", 1, ", ok\n", "stdin:1: X is not in the lot"},
		"after a failure":    {"start larry\n! larry> spaces\n", "spaces\n", 1, ", failed\n100 spaces: 0 taken, 100 free\n", "the command did not fail"},
		"without a node":     {"start larry\nkill larry\n", "spaces\n", 0, ", ok\n", "all nodes have stopped\n"},
		"advice of raft":     {"start larry --ledger raft\n", "track_entry A 1\n", 1, ", ok\n", "note: to reach this demo from another terminal"},
		"advice of restart":  {"start larry\n", "restart moe\n", 1, ", ok\n", "note: to reach this demo from another terminal"},
		"advice as a step":   {"start larry --ledger raft\nlarry> track_entry A 1\n", "", 1, ", failed\n", `write "start gary" above this line`},
		"advice for no step": {"start larry\nlarry> help start\n", "", 1, ", failed\n", "the command failed\n"},
		"for the first left": {"start larry gary\nkill larry\n", "status\n", 0, " node          gary\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDemo(t, "--stay", sessionFile(t, c.session))
			d.Stdin = strings.NewReader(c.input)
			d.run(t)
			if got := d.awaitExit(t, c.code); !strings.Contains(got, c.stdout) || !strings.Contains(d.stderr.String(), c.stderr) {
				t.Errorf("the output is\n%s%s", got, d.stderr.String())
			}
		})
	}
}

func TestFlagsWithoutAudience(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--ui crash pause":             "--ui and --stay only work with a single session (got 2)",
		"--stay crash --record x.cast": "--record and --update can't be combined with --ui or --stay; use them in a separate run",
		"--ui README.md --update":      "--record and --update can't be combined with --ui or --stay; use them in a separate run",
	} {
		d := startDemo(t, strings.Fields(args)...)
		if got := d.awaitExit(t, 2); got != "" || !strings.HasPrefix(d.stderr.String(), "parking: "+want) {
			t.Errorf("demo %s prints\n%s%s", args, got, d.stderr.String())
		}
	}
}
