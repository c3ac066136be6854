package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
	"parking/repl/rundir"
)

func (h *testHost) start(name string, flags ...string) *window {
	h.t.Helper()
	w := h.open(60, append([]string{"--sname", name}, flags...)...)
	w.expectPrompt(name)
	return w
}

func (w *window) expectAnswer(line, pattern string) {
	w.t.Helper()
	w.send(line + "\r")
	w.expect(pattern)
}

// expectFailure runs parking and expects exit code 1 with an error matching pattern. It returns the submatches.
func (h *testHost) expectFailure(pattern string, args ...string) []string {
	h.t.Helper()
	w := h.open(24, args...)
	match := w.expect("^parking: " + pattern)
	w.expectExit(1)
	return match
}

// A "NAME>" prefix must reach nodes of the same lot, even across a partition. It must never reach a node of another
// lot, even one with the right name.
func TestPrefixStaysInItsLot(t *testing.T) {
	h := newHost(t, "PARKING_UI=off")
	gary, harry := h.start("gary", "--cookie", "first"), h.start("harry", "--cookie", "first")
	larry, twin := h.start("larry", "--cookie", "second"), h.start("harry", "--cookie", "second")
	attached := h.open(60, "attach", "gary")
	attached.expectPrompt("gary")
	for _, line := range []string{"larry> track_entry STRAY 1", "larry> kill-node", "larry>"} {
		gary.expectAnswer(line, "^error: the larry on this computer is not a member of this lot; ")
		attached.expectAnswer(line, "^error: the larry on this computer is not a member of this lot; ")
	}
	gary.expectAnswer("partition gary | harry", "^ok ")
	gary.expectAnswer("harry> track_entry ONE 1", "^ok +99 of 100")
	attached.expectAnswer("harry> track_entry TWO 1", "^ok +98 of 100")
	larry.expectAnswer("harry> track_entry OTHER 1", "^ok +99 of 100")
	harry.expectAnswer("spaces", "^100 spaces: 2 taken")
	twin.expectAnswer("spaces", "^100 spaces: 1 taken")
	h.expectFailure("several nodes in cluster parking are named harry but have different cookies; ", "attach", "harry")
}

// A "NAME>" prefix must reach a member that missed a cookie rotation, even from a node that never had the old cookie.
func TestPrefixAfterMissedRotation(t *testing.T) {
	h := newHost(t, "PARKING_UI=off")
	file := h.write("new.cookie", "the next cookie\n")
	if err := os.Chmod(file, 0o600); err != nil {
		t.Fatal(err)
	}
	gary, harry := h.start("gary", "--cookie", "first"), h.start("harry", "--cookie", "first")
	gary.expectAnswer("partition gary | harry", "^ok ")
	gary.expectAnswer("await members 1", "^ok ")
	gary.expectAnswer("cookie rotate "+file, "gary +rotated")
	gary.expectAnswer("harry> status", "^ node +harry$")
	harry.expectAnswer("gary> status", "^ node +gary$")
	h.start("moe", "--cookie-file", file).expectAnswer("harry> status", "^ node +harry$")
}

// With discovery off, nodes can share a cookie without sharing a lot, so a "NAME>" prefix must not rely on the cookie alone.
func TestPrefixWithoutDiscovery(t *testing.T) {
	h := newHost(t, "PARKING_UI=off", "PARKING_DISCOVER=none")
	larry := h.start("larry")
	larry.send("members\r")
	gary := h.start("gary", "--join", larry.expect(`^ larry +(127\S+) `)[1])
	gary.expectAnswer("isolate larry", "^ok ")
	larry.send("kill-node\r")
	larry.expectExit(137)
	h.start("larry") // restarts without peers, but is still in gary's member list
	gary.expectAnswer("larry> status", "^ node +larry$")
	if story := h.run("story"); !strings.Contains(story, "start larry") {
		t.Errorf("the story of one lot is %q", story)
	}
	moe := h.start("moe")
	gary.expectAnswer("moe> status", "^error: the moe on this computer is not a member of this lot; ")
	moe.expectAnswer("gary> status", "^error: the gary on this computer is not a member of this lot; ")
	h.expectFailure("several lots are running on this machine; ", "story")

	gary.expectAnswer("larry> kill-node", "^ok ")
	testkit.Await(t, "larry's exit", func() bool { return len(rundir.Peek(filepath.Join(h.dir, "run"))) == 2 })
	h.start("larry", "--ledger", "raft") // a different lot, at the address that gary still has for larry
	gary.expectAnswer("larry> status", "^error: the larry on this computer is not a member of this lot; ")
}

// If no node is named, "parking ui" and "parking story" must fail rather than choose between several lots. "parking ui"
// must ignore lots that have no live page.
func TestSubCommandsDoNotGuessTheLot(t *testing.T) {
	h := newHost(t)
	h.start("larry", "--cookie", "first", "--ui", "127.0.0.1:0")
	h.start("gary", "--cookie", "second", "--ui", "off")
	if got, want := h.run("ui"), h.run("ui", "larry"); got != want {
		t.Errorf("ui prints %q, but the only page is at %q", got, want)
	}
	h.expectFailure("several lots are running on this machine; .* attach NAME -c story$", "story")
	h.start("harry", "--cookie", "second", "--ui", "127.0.0.1:0")
	h.expectFailure("several lots are running on this machine; .* ui NAME$", "ui")
}

// A demo's nodes have their own runtime directory. "parking attach" must explain how to reach them, and the advice must work.
func TestAttachFindsDemo(t *testing.T) {
	h := newHost(t)
	h.env = append(h.env, "PARKING_RUNTIME_DIR=", "XDG_RUNTIME_DIR="+h.dir, "TMPDIR="+h.dir)
	h.expectFailure(`no node named nobody is running on this machine \(looked in `+h.dir+"/parking; ", "attach", "nobody")
	demo, _ := h.demo("larry> await members 2")
	demo.expect("You are now at larry's prompt")
	demo.expectAnswer("ui", `^error: larry has no live page; to get one, run "parking demo" with --ui$`)
	advice := h.expectFailure(`gary is running, but .* of a demo; .* run: (PARKING_RUNTIME_DIR=`+h.dir+`\S+) parking attach gary$`, "attach", "gary")
	if _, err := os.Stat(filepath.Join(h.dir, "parking")); err == nil {
		t.Error("attach has created the runtime directory")
	}
	h.env = append(h.env[:len(h.env):len(h.env)], advice[1])
	h.run("attach", "gary", "-c", "await members 2")
}
