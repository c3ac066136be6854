package main

import (
	"strings"
	"testing"
)

// Without --data, the last node to leave must warn that the lot is gone. A node that leaves earlier must not.
func TestLastServiceLogsLoss(t *testing.T) {
	h := newHost(t)
	larry := h.serve("larry", "--profile", "laptop").awaitReady()
	gary := h.serve("gary", "--profile", "laptop").awaitReady()
	h.open(24, "attach", "larry", "-c", "await members 2", "-c", "track_entry W1 1", "-c", "await converged").expectExit(0)
	larry.terminate()
	if strings.Contains(larry.Log.String(), "is gone") {
		t.Error("larry says that the lot is gone, although gary has it")
	}
	h.open(24, "attach", "gary", "-c", "await members 1").expectExit(0)
	gary.terminate()
	const want = "gary was the last node, so the lot with 1 vehicle is gone; --data DIR or save FILE keeps a lot, " +
		"and gary cannot know whether another node has saved this one"
	if level := gary.awaitLog(want, "level"); level != "WARN" {
		t.Errorf("the level is %s", level)
	}
}
