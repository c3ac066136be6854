package main

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"parking/node/lab/testkit"
)

// Quitting the last node must warn that the lot will be lost, and give the user time to press Ctrl-C and save the lot.
func TestQuitAtLastNode(t *testing.T) {
	for name, keys := range map[string]string{"quit": "quit\r", "Ctrl-D": "\x04"} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, "TEST_QUIT_DELAY=1")
			larry := h.open(24, "--sname", "larry")
			larry.expectPrompt("larry")
			larry.send("track_entry X 1\r")
			larry.expect("^ok   99 of 100 spaces free$")
			larry.expectPrompt("larry")
			larry.send(keys)
			larry.expect(`^larry is the last node\. The lot \(1 vehicle\) will be lost when it exits in 3s\.$`)
			larry.expect(`^To keep the lot, press Ctrl-C and type "save lot\.json"\.$`)
			larry.send("\x03")
			larry.expectPrompt("larry")
			larry.send("save " + t.TempDir() + "/lot.json\r")
			larry.expect("^ok   1 vehicle saved")
			larry.expectPrompt("larry")
			larry.send(keys)
			larry.expectExit(0)
		})
	}
}

func TestSignalAfterCancelledQuit(t *testing.T) {
	h := newHost(t, "TEST_QUIT_DELAY=1")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	h.run("attach", "larry", "-c", "track_entry X 1")
	larry.send("quit\r")
	larry.expect("^To keep the lot")
	larry.send("\x03")
	larry.expectPrompt("larry")
	h.signal("larry", syscall.SIGTERM)
	larry.expect("larry was the last node, so the lot with 1 vehicle is gone")
	larry.expectExit(128 + int(syscall.SIGTERM))
}

// A node that quits during a partition must warn of possible data loss, even though it still lists the other side as alive.
func TestQuitBehindCut(t *testing.T) {
	testkit.NeedsLong(t, "waits for the timeouts of a leave")
	h := newHost(t)
	h.open(24, "--sname", "larry", "--profile", "lan").expectPrompt("larry")
	gary := h.open(24, "--sname", "gary", "--profile", "lan")
	gary.expectPrompt("gary")
	gary.send("partition larry | gary\r")
	gary.expect("^ok   partitioned")
	gary.expectPrompt("gary")
	gary.send("track_entry X 1\r")
	gary.expect("^ok   99 of 100 spaces free$")
	gary.expectPrompt("gary")
	gary.send("quit\r")
	gary.expect("no other node has confirmed its latest changes|is the last node|was the last node")
	gary.expectExit(0)
}

// During a partition, gary sees larry as failed whether or not larry is running. When gary quits, it must warn that it
// is the last node only if larry's copy of the lot is really gone.
func TestQuitAloneBehindCut(t *testing.T) {
	testkit.NeedsLong(t, "waits until a node counts as failed")
	for _, ledger := range []string{"crdt", "raft"} {
		for _, fate := range []string{"runs", "killed", "restarted", "replaced"} {
			t.Run(ledger+"/"+fate, func(t *testing.T) {
				h, flags, port := newHost(t), []string{"--profile", "laptop", "--ledger", ledger}, "--bind=:"+freePort(t)
				larry := h.serve("larry", append(flags, port)...)
				gary := h.open(24, append(flags, "--sname", "gary", "--cookie", secret)...)
				gary.expectPrompt("gary")
				larry.awaitReady()
				h.open(24, "attach", "larry", "-c", "await members 2", "-c", "track_entry X 1", "-c", "await converged",
					"-c", "partition larry | gary --keep").expectExit(0)
				h.open(24, "attach", "gary", "-c", "await members 1").expectExit(0)
				if fate != "runs" {
					h.open(24, "attach", "gary", "-c", "kill-node larry").expectExit(0)
					testkit.Await(t, "larry's end", larry.HasEnded)
				}
				if fate == "restarted" {
					h.serve("larry", flags...).awaitLog("ready", "addr")
					h.open(24, "attach", "larry", "-c", "members").expectExit(0)
				}
				if fate == "replaced" {
					h.serve("larry", port, "--cookie", "another").awaitReady()
				}
				gary.send("quit\r")
				gary.expectExit(0)
				if got := strings.Count(gary.text(), "the last node"); (got == 0) != (fate == "runs") || got > 1 {
					t.Errorf("gary has warned %d times:\n%s", got, gary.text())
				}
			})
		}
	}
}

// Under Raft, a restarted voter keeps its name but loses its log. If gary quits while cut off from two such voters, it
// must warn that it is the last node. It must not warn if another voter still holds the lot.
func TestQuitBehindCutWithLostVoters(t *testing.T) {
	testkit.NeedsLong(t, "waits until a node counts as failed")
	for name, lost := range map[string][]string{"one killed": {"harry"}, "two restarted": {"harry", "larry"}} {
		t.Run(name, func(t *testing.T) {
			h, flags := newHost(t), []string{"--profile", "laptop", "--ledger", "raft"}
			others := map[string]*service{"larry": h.serve("larry", flags...), "harry": h.serve("harry", flags...)}
			gary := h.open(24, append(flags, "--sname", "gary", "--cookie", secret)...)
			gary.expectPrompt("gary")
			for _, s := range others {
				s.awaitReady()
			}
			atGary := func(command string) { h.open(24, "attach", "gary", "-c", command).expectExit(0) }
			testkit.Await(t, "three voters", func() bool {
				return strings.Contains(h.run("attach", "gary", "-c", "status"), "gary harry larry")
			})
			atGary("track_entry X 1")
			h.open(24, "attach", "larry", "-c", "await vehicle X").expectExit(0)
			for _, name := range lost {
				others[name].Kill()
			}
			atGary(fmt.Sprint("await members ", 3-len(lost)))
			if len(lost) == 2 {
				for _, name := range lost {
					h.serve(name, flags...)
				}
				atGary("await members 3")
			}
			atGary("isolate gary")
			atGary("await members 1")
			gary.send("quit\r")
			gary.expectExit(0)
			if strings.Contains(gary.text(), "the last node") != (len(lost) == 2) {
				t.Errorf("gary says:\n%s", gary.text())
			}
		})
	}
}

// A member frozen by SIGSTOP is still listed as alive, but can't be relied on to keep the lot. Its only peer must warn
// exactly once that it is the last node, whether it quits or gets SIGTERM.
func TestQuitBesideFrozenMember(t *testing.T) {
	for how, want := range map[string]string{
		"quit":   `larry is the last node\. The lot \(1 vehicle\) will be lost when it exits`,
		"signal": "larry was the last node, so the lot with 1 vehicle is gone, unless .*gary",
	} {
		t.Run(how, func(t *testing.T) {
			testkit.NeedsLong(t, "waits for the timeouts of a leave")
			h := newHost(t)
			h.serve("gary", "--profile", "lan").awaitReady()
			larry := h.open(24, "--sname", "larry", "--profile", "lan", "--cookie", secret)
			larry.expectPrompt("larry")
			h.run("attach", "larry", "-c", "await members 2", "-c", "track_entry X 1", "-c", "await converged")
			h.signal("gary", syscall.SIGSTOP)
			code := 0
			if how == "quit" {
				larry.send("quit\r")
			} else {
				h.signal("larry", syscall.SIGTERM)
				code = 128 + int(syscall.SIGTERM)
			}
			larry.expect(want)
			larry.expectExit(code)
			if count := strings.Count(larry.text(), "the last node"); count != 1 {
				t.Errorf("larry has warned %d times:\n%s", count, larry.text())
			}
		})
	}
}
