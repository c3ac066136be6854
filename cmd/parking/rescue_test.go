package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
)

const loadAdvice = "to bring the lot back, type: "

func (h *testHost) rescuedLots() []string {
	files, _ := filepath.Glob(filepath.Join(h.dir, "state dir", "parking", "lots", "*"))
	return files
}

// newRescueHost returns a host whose state directory has a space in its path, which the printed command must survive.
func newRescueHost(t *testing.T) *testHost {
	h := newHost(t)
	h.env = append(h.env, "XDG_STATE_HOME="+filepath.Join(h.dir, "state dir"))
	return h
}

// Every node saves its copy when it quits, but only the last one mentions it.
func TestLastQuitPrintsLoadCommand(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			h := newRescueHost(t)
			larry := h.open(24, "--sname", "larry", "--ledger", ledger)
			larry.expectPrompt("larry")
			gary := h.open(24, "--sname", "gary", "--ledger", ledger)
			gary.expectPrompt("gary")
			h.run("attach", "larry", "-c", "await gates 1 node", "-c", "track_entry ONE 1", "-c", "await converged 2 nodes")

			larry.send("quit\r")
			larry.expectExit(0)

			if strings.Contains(larry.text(), loadAdvice) {
				t.Errorf("larry quit while gary was running: got %q, want no advice to load", larry.text())
			}
			if files := h.rescuedLots(); len(files) != 1 {
				t.Errorf("after larry quit: got the files %q, want one", files)
			}

			h.run("attach", "gary", "-c", "await members 1")
			gary.send("\x04")
			command := gary.expect(loadAdvice + `(load [^\n]+)\n`)[1]
			gary.expectExit(0)

			if files := h.rescuedLots(); len(files) != 1 {
				t.Errorf("after both quit with equal copies: got the files %q, want one", files)
			}
			if got := h.run("-c", command); !strings.Contains(got, "1 vehicle loaded") {
				t.Errorf("running %s: got %q, want 1 vehicle loaded", command, got)
			}
		})
	}
}

// A frozen member is still listed as alive, but the hand-over to it fails.
func TestQuitBesideFrozenMember(t *testing.T) {
	h := newRescueHost(t)
	h.serve("gary", "--profile", "lan").awaitReady()
	larry := h.open(24, "--sname", "larry", "--profile", "lan", "--cookie", secret)
	larry.expectPrompt("larry")
	h.run("attach", "larry", "-c", "await members 2")
	h.signal("gary", syscall.SIGSTOP)
	h.run("attach", "larry", "-c", "track_entry ONE 1")

	larry.send("quit\r")

	larry.expect("larry has saved its 1 vehicle; " + loadAdvice)
	larry.expectExit(0)
}

// A pod has no writable state directory. Its rolling restart must stay quiet, but its last node must report the loss.
func TestOnlyLastServiceReportsUnwritableState(t *testing.T) {
	h := newHost(t, "XDG_STATE_HOME=/dev/null")
	larry := h.serve("larry", "--profile", "laptop").awaitReady()
	gary := h.serve("gary", "--profile", "laptop").awaitReady()
	h.run("attach", "larry", "-c", "await members 2", "-c", "track_entry ONE 1", "-c", "await converged")
	complaint := regexp.MustCompile("WARN.*could not save it")

	larry.terminate()
	h.run("attach", "gary", "-c", "await members 1")
	gary.terminate()

	if complaint.MatchString(larry.Log.String()) {
		t.Errorf("larry left while gary was running: got the log %q, want no warning", larry.Log.String())
	}
	if !gary.Log.Poll(testkit.Patience, complaint.MatchString) {
		t.Errorf("gary left last: got the log %q, want a warning", gary.Log.String())
	}
}
