package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/node/testkit"
	"parking/repl/settings"
)

func (h *testHost) expectRefusal(name, line, want string) {
	h.t.Helper()
	w := h.open(24, "attach", name, "-c", line)
	w.expect(want)
	w.expectExit(1)
}

var pidPattern = regexp.MustCompile(`"pid": ?([0-9]+)`)

// Under "parking lab", "restart" must replace another node's process with one that rejoins the cluster, whether that
// node is running, paused or dead.
func TestRestartInLab(t *testing.T) {
	h := newTmuxHost(t, "PARKING_SPACES=7")
	w := h.open(40, "lab", "larry", "gary", "--gates", "2", "--ack", "0")
	w.expect("first node|joined")
	h.run("attach", "larry", "-c", "await members 2 10s")
	life := h.run("attach", "gary", "--format", "json", "-c", "status")
	again := func(why string) {
		t.Helper()
		if out := h.run("attach", "larry", "-c", "restart gary"); !strings.Contains(out, "gary starts again") {
			t.Errorf("%s: restart answered %q", why, out)
		}
		// "restart" returns before the new process is up, and larry may still list the old one as alive, so check the
		// runtime directory first.
		awaitNodes(t, filepath.Join(h.dir, "run"), 2)
		h.run("attach", "larry", "-c", "await members 2 10s")
		h.run("attach", "gary", "-c", "await members 2 10s")
		last := life
		if life = h.run("attach", "gary", "--format", "json", "-c", "status"); mustAtoi(t, pidPattern.FindStringSubmatch(life)[1]) == mustAtoi(t, pidPattern.FindStringSubmatch(last)[1]) {
			t.Errorf("%s: gary is still the same process", why)
		}
		if out := h.run("attach", "gary", "-c", "spaces"); !strings.HasPrefix(out, "7 spaces") {
			t.Errorf("%s: gary answers %q", why, out)
		}
	}
	again("running")
	h.run("attach", "larry", "-c", "pause gary")
	again("paused")
	h.run("attach", "larry", "-c", "kill-node gary")
	h.awaitPane("lab.1", "gary exited with code 137")
	again("killed")
	h.expectRefusal("larry", "restart larry", `larry does not restart itself; type "restart larry" at another node`)
	h.expectRefusal("larry", "restart bob", "bob was not started by the lab of larry")
}

func TestRestartOutsideLab(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	gary := h.open(24, "--sname", "gary")
	gary.expectPrompt("gary")
	harry := h.open(24, "--sname", "harry", "--no-faults")
	harry.expectPrompt("harry")
	h.expectRefusal("larry", "restart gary", "gary was not started by the lab of larry; end it where it runs; this starts it in a terminal: ")
	h.expectRefusal("larry", "restart harry", "harry was started with --no-faults")
	h.expectRefusal("harry", "restart larry", "harry was started with --no-faults")
	h.expectRefusal("larry", "restart GARY", "GARY")
	for _, w := range []*window{harry, gary, larry} {
		w.send("quit\r")
		w.expectExit(0)
	}
}

// runPasted runs line as if pasted into another terminal: in a different directory, without the test's PARKING_ variables.
func (h *testHost) runPasted(line string) string {
	h.t.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = h.t.TempDir()
	for _, v := range h.env {
		if !strings.HasPrefix(v, settings.EnvPrefix) {
			cmd.Env = append(cmd.Env, v)
		}
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Errorf("running %q in a fresh shell: got %v, want success; output:\n%s", line, err, out)
	}
	return string(out)
}

// A node prints shell commands for starting another node. They must work when pasted, even if the first node has its
// own cookie, cluster, address or discovery setting.
func TestPrintedStartCommandsWork(t *testing.T) {
	for name, flags := range map[string][]string{
		"a typed cookie":  {"--cookie", "it's"},
		"a cookie file":   {"--cookie-file", filepath.Join(t.TempDir(), "a cookie"), "--cluster", "lots"},
		"no discovery":    {"--discover", "none"},
		"another address": {"--bind", "127.0.0.2:0"},
		"the defaults":    nil,
	} {
		t.Run(name, func(t *testing.T) {
			if name == "another address" {
				testkit.NeedsAddresses(t, "127.0.0.2")
			}
			h := newHost(t)
			larry := h.open(24, append([]string{"--sname", "larry"}, flags...)...)
			hint := larry.expect(`(?s)To add a node, run:\s+(.*?)\s*\n.*larry> `)
			h.runPasted(strings.Join(strings.Fields(hint[1]), " ") + " -c 'await members 2 5s'")

			cmd := exec.Command("parking", "attach", "larry", "-c", "restart harry")
			cmd.Env = h.env
			answer, _ := cmd.CombinedOutput()
			line := regexp.MustCompile(`lab of larry; this starts it in a terminal(?: with the cookie of larry for SECRET)?: (.*)\n`).FindSubmatch(answer)
			if line == nil {
				t.Fatalf("restart harry answers %s", answer)
			}
			h.runPasted(strings.Replace(string(line[1]), "SECRET", `"it's"`, 1) + " -c 'await members 2 5s'")

			larry.send("restart harry\r")
			shown := larry.expect(`([^\r\n]*parking --sname harry[^\r\n]*)\r?\n[^\r\n]*error: `)
			h.runPasted(shown[1] + " -c 'await members 2 5s'")
			larry.send("quit\r")
			larry.expectExit(0)
		})
	}
}

// The suggested start command must also work if the cookie came from the environment or has been rotated.
func TestPrintedStartCommandsHaveCookie(t *testing.T) {
	h := newHost(t, "PARKING_COOKIE=old")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	paste := func(note, set, cookie string) {
		t.Helper()
		larry.send("restart harry\r")
		shown := larry.expect(`([^\r\n]*parking --sname harry[^\r\n]*)\r?\n(?s:[^>]*) starts it in a\s+terminal\s+` + note)
		h.runPasted(set + strings.Replace(shown[1], "SECRET", cookie, 1) + " -c 'await members 2 5s'")
	}
	paste(`where\s+PARKING_COOKIE\s+is\s+set`, "PARKING_COOKIE=old; ", "")

	file := filepath.Join(t.TempDir(), "new")
	if err := os.WriteFile(file, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	larry.send("cookie rotate " + file + "\r")
	larry.expect("is in use")
	larry.expectPrompt("larry")
	paste(`with\s+the\s+new\s+cookie\s+for\s+SECRET`, "", "new")
	h.expectRefusal("larry", "restart larry", `larry does not restart itself; type "quit", and start it again as before`)
	larry.send("quit\r")
	larry.expectExit(0)
}
