//go:build long

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
)

// The live page depends on storage and streaming, which differ between browsers. The other tests use Chromium.
func TestPageInFirefox(t *testing.T) {
	t.Parallel()
	f := startFirefox(t)
	nodes := startPageNodes(t, "crdt", "larry", "gary")
	larry, gary := nodes[0], nodes[1]
	const shows = `document.querySelector('#served').innerText.includes('served by %s') && document.querySelector('#stage').innerText.includes(%q)`

	f.call("Navigate", map[string]any{"url": larry.address})
	larry.mustRun(`track_entry "BEFORE" 1`)
	f.await("logging in", fmt.Sprintf(shows, "larry", "BEFORE")+` && !location.href.includes('key')`)

	f.call("Refresh", map[string]any{})
	f.await("a reload", fmt.Sprintf(shows, "larry", "BEFORE"))

	gary.mustRun("kill-node larry")
	f.await("killing larry", fmt.Sprintf(shows, "gary", "BEFORE"))

	f.await("sending a command", `parking.prompt.run('gary', 'track_entry AFTER 1')`)
	f.await("the command", fmt.Sprintf(shows, "gary", "AFTER"))
}

// testLinkInFirefox checks that Firefox repeats a run exactly from a link that Chromium made.
func testLinkInFirefox(t *testing.T, dir string) {
	f := startFirefox(t)
	server, _ := serveSite(t, dir, false)
	p := openSite(t, startBrowser(t), server.URL+"/some/where/play.html")
	p.click("Buttons")
	p.click("Cut the network")
	p.awaitText("#last", "partitioned")
	p.click("Menu")
	p.click("Link")
	p.await("the page shows a link", `document.querySelector('#link textarea').value`)
	link := evaluate[string](p, `document.querySelector('#link textarea').value`)
	p.close()

	f.call("Navigate", map[string]any{"url": link})

	f.await("opening the link", `parking.stream.isOpening === false && parking.history.faults.size === 1 &&
		parking.stream.scenario.digest && parking.stream.state.digest === parking.stream.scenario.digest`)
}

// firefoxPreferences let Marionette choose a port, and keep Firefox off the network by resolving every name to loopback.
const firefoxPreferences = `user_pref("marionette.port", 0);
user_pref("network.proxy.type", 0);
user_pref("network.trr.mode", 5);
user_pref("network.dns.forceResolve", "127.0.0.1");
`

// A firefox drives the browser through its Marionette protocol, in which each message is JSON prefixed with its length.
type firefox struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

// startFirefox runs headless Firefox until the test ends. It skips the test if Firefox is missing.
func startFirefox(t *testing.T) *firefox {
	t.Helper()
	path, err := exec.LookPath("firefox-esr")
	if err != nil {
		path, err = exec.LookPath("firefox")
	}
	testkit.Needs(t, "Firefox (Debian: firefox-esr)", err)
	profile := t.TempDir()
	if err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(firefoxPreferences), 0o600); err != nil {
		t.Fatal(err)
	}
	var output testkit.Output
	cmd := exec.Command(path, "--headless", "--marionette", "--no-remote", "--profile", profile)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = time.Second // its crash reporter leaves the process group, and may keep the output open
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})

	f := &firefox{t: t}
	if !testkit.Poll(testkit.Patience, func() bool {
		port, _ := os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
		f.conn, err = net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
		return err == nil
	}) {
		t.Fatalf("connecting to Firefox: %v\n%s", err, output.String())
	}
	t.Cleanup(func() { f.conn.Close() })
	f.in = bufio.NewReader(f.conn)
	f.receive() // the greeting
	f.call("NewSession", map[string]any{})
	return f
}

func (f *firefox) receive() []byte {
	f.t.Helper()
	_ = f.conn.SetDeadline(time.Now().Add(testkit.Patience))
	var length int
	if _, err := fmt.Fscanf(f.in, "%d:", &length); err != nil {
		f.t.Fatalf("reading the length of a message from Firefox: %v", err)
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(f.in, message); err != nil {
		f.t.Fatalf("reading a message from Firefox: %v", err)
	}
	return message
}

// call runs a WebDriver command and returns its value.
func (f *firefox) call(command string, parameters map[string]any) any {
	f.t.Helper()
	request, _ := json.Marshal([]any{0, 1, "WebDriver:" + command, parameters})
	if _, err := fmt.Fprintf(f.conn, "%d:%s", len(request), request); err != nil {
		f.t.Fatalf("sending %s to Firefox: %v", command, err)
	}
	var kind, id, failure any
	var result struct{ Value any }
	reply := f.receive()
	if err := json.Unmarshal(reply, &[]any{&kind, &id, &failure, &result}); err != nil || failure != nil {
		f.t.Fatalf("%s %v: Firefox replied %s, want success", command, parameters, reply)
	}
	return result.Value
}

// await polls a JavaScript expression until it is truthy. after names the step that should have made it so.
func (f *firefox) await(after, expression string) {
	f.t.Helper()
	run := func(script string) any { return f.call("ExecuteScript", map[string]any{"script": script}) }
	if !testkit.Poll(testkit.Patience, func() bool { return run("try { return !!("+expression+"); } catch { return false; }") == true }) {
		f.t.Fatalf("after %s, Firefox shows:\n%s\nwant %s", after, run("return document.body.innerText"), expression)
	}
}
