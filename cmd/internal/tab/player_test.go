package tab

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	"parking/node"
)

// These tests run the session player against real nodes in virtual time. They live here because package session can't
// start such nodes.

func playSimulated(t *testing.T, ledger string, lines ...string) (report session.Report) {
	t.Helper()
	script, err := session.Parse("x.park", strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		nodes, stop, err := Simulate(ledger)
		if err != nil {
			t.Fatal(err)
		}
		defer time.Sleep(time.Minute) // let memberlist's pending probes time out, or synctest panics
		defer stop()
		opt := session.DefaultOptions()
		opt.Show = session.ShowNothing
		report = session.Play(t.Context(), opt, script, nodes, ledger)
	})
	return report
}

// sourced writes command to a file, and returns a "source" line for it.
func sourced(t *testing.T, command string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "commands.txt")
	if err := os.WriteFile(path, []byte(command), 0o600); err != nil {
		t.Fatal(err)
	}
	return "source " + strconv.Quote(path)
}

func TestPlateDoesNotMatchItsDenial(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command, expected string
		passes            bool
	}{
		{`read "ABC 123"`, "ABC 123", false},
		{`read "ABC 123"`, `“ABC 123” ...`, false},
		{`read ABC*`, "ABC", false},
		{`read 100`, "100", false},
		{sourced(t, "read ABC"), "ABC", false},
		{`read "ABC 123"`, "ABC 123 is not in the lot", true},
		{`read "ABC 123"`, "0 of 100 taken\n   ...", true},
		{`read ABC*`, "no plate ... ABC", true},
		{`why ABC`, "ABC", true},
		{`track_exit ABC`, "ABC", true},
	} {
		r := playSimulated(t, node.Ledger, "start ann", "? ann> "+c.command, "   "+c.expected)
		if (r.Err == nil) != c.passes {
			t.Errorf("%s, expecting %s: got %v", c.command, c.expected, r.Err)
		}
	}
}

func TestAwaitExtendsStep(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"await members 2 2m", sourced(t, "await members 2 2m")} {
		if r := playSimulated(t, node.Ledger, "start ann", "! ann> "+command, "   timed out after 2m0s waiting for"); r.Err != nil {
			t.Errorf("playing %q: the script failed, want the step to last until await's own 2m timeout: %v", command, r.Err)
		}
	}
	r := playSimulated(t, node.Ledger, "start ann", "? ann> watch await members 1 1s")
	if r.Err == nil || !strings.HasSuffix(r.Err.Error(), "timed out after 30s") {
		t.Errorf("watch: got %v, want the plain time limit", r.Err)
	}
}

func TestStartWaitsForVote(t *testing.T) {
	t.Parallel()
	r := playSimulated(t, node.RaftLedger, "start ann ben", "ann> link ann<>ben delay 300ms", "start cid",
		"cid> status", `   .@keys.#(=="awaits")# = []`)
	if r.Err != nil {
		t.Error(r.Err)
	}
}

func TestStartDoesNotWaitInVain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		session string
		limit   time.Duration // in virtual time
	}{
		"alone":        {"start ann", time.Second},
		"cut off":      {"start ann ben cid\nann> isolate cid --keep\nrestart cid", 5 * time.Second},
		"vote is held": {"start ann ben cid --data d\nkill cid\nstart dan --data d", 15 * time.Second},
	} {
		if r := playSimulated(t, node.RaftLedger, c.session); r.Err != nil || r.Took > c.limit {
			t.Errorf("%s: got %v after %v", name, r.Err, r.Took)
		}
	}
}

func TestHistoryInSession(t *testing.T) {
	t.Parallel()
	r := playSimulated(t, node.Ledger, "start ann ben", "ann> spaces", "ben> gates", "ann> history", `   .lines = ["spaces", "history"]`)
	if r.Err != nil {
		t.Error(r.Err)
	}
}

func TestLoneRaftNodeGetsAdviceForSession(t *testing.T) {
	t.Parallel()
	r := playSimulated(t, node.RaftLedger, "start larry", "larry> track_entry A 1")
	if r.Err == nil || !strings.Contains(r.Err.Error(), `write "start gary"`) {
		t.Errorf("got %v", r.Err)
	}
}
