package main

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"parking/node/dns/dnstest"
)

// If the node is still looking for peers, attach must say why it is waiting, and run the command once the node is ready.
func TestAttachToJoiningNode(t *testing.T) {
	h := newHost(t)
	names := dnstest.Start(t)
	names.SetMode(dnstest.Silent)
	larry := h.serve("larry", "--discover", "dns:lot.test", "--dns-server", names.Addr)
	larry.awaitProbe("/readyz", func(_ int, words string) bool { return strings.HasPrefix(words, "looking for others") })
	cmd := exec.Command("parking", "attach", "larry", "-c", "spaces")
	cmd.Env = h.env
	remarks, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	cmd.Stdout = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(remarks).ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "larry is not ready: looking for others") || !strings.HasSuffix(line, "; waiting for up to 30s\n") {
		t.Errorf("attach says %q, %v", line, err)
	}
	names.Set("lot.test. A 127.0.0.1")
	names.SetMode(dnstest.Answer)
	if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), "100 spaces") {
		t.Errorf("spaces answers %q, %v", out.String(), err)
	}
}

func TestAttachedPrompt(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	one, two := h.open(24, "attach"), h.open(24, "attach", "larry")
	for _, w := range []*window{one, two} {
		w.expect(`^attached to larry 127\.0\.0\.1:\d+   cluster parking$`)
		w.expectPrompt("larry")
	}
	one.send("await members 9 1h\r")
	one.expect("1h\n")
	two.send("set spaces 50\r")
	two.expect("^ok   spaces 50, for all nodes$")
	one.send("\x03")
	one.expect("^error: interrupted$")
	one.expectPrompt("larry")
	h.run("--sname", "gary", "-c", "track_entry X 1", "-c", "await converged")
	for _, w := range []*window{larry, one, two} {
		w.expect("> X came by gate 1 +gary$")
	}
	one.send("quit\r")
	one.expectExit(0)
	third := h.open(24, "attach", "larry")
	third.expectPrompt("larry")
	third.send("kill-node\r")
	third.expect("^ok   larry dies$")
	third.expectExit(0)
	if n := strings.Count(third.text(), "larry> "); n != strings.Count(strings.Split(third.text(), "ok   larry dies")[0], "larry> ") {
		t.Errorf("there is a prompt after kill-node:\n%s", third.text())
	}
	larry.expectExit(137)
	two.expect("^error: larry is gone$")
	two.expectExit(1)
}

func TestScriptFitsFaultsToTerminal(t *testing.T) {
	const first, second = "workshop-eu-central-1-parking-00", "workshop-eu-central-1-parking-01"
	h := newHost(t)
	h.open(24, "--sname", first).expectPrompt(first)
	h.open(24, "--sname", second).expectPrompt(second)
	h.run("attach", first, "-c", "await members 2", "-c", "isolate "+first)

	w := h.open(24, "attach", first, "-c", "faults")
	piped := h.run("attach", first, "-c", "faults")

	w.expect(`^ SIDE +` + first + `\n SIDE +` + second + `$`)
	w.expectExit(0)
	if got := strings.Count(piped, "\n"); got != 2 {
		t.Errorf("piping faults: got %d lines, want a heading and one row:\n%s", got, piped)
	}
}
