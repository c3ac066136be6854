package e2e

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/node"
	"parking/repl/lab/session"
	browsertab "parking/repl/lab/tab"
)

// needsProcesses matches the steps that simulated nodes cannot play as processes do.
var needsProcesses = regexp.MustCompile(`(?m)^\W*\w+> (pause|cookie|save|load)\b|^start .*--cookie`)

// inVirtualTime runs f in a bubble of testing/synctest, where a busy computer changes no timeout.
func inVirtualTime(t *testing.T, f func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // the last probes and delayed packets wait for timers
		f(t)
	})
}

// simulate plays a script with the nodes of a browser tab.
func simulate(t *testing.T, script *session.Script, opt session.Options, ledger string) error {
	nodes, stop, err := browsertab.Simulate(ledger)
	if err != nil {
		return err
	}
	defer stop()
	return session.Play(t.Context(), opt, script, nodes, ledger).Err
}

// wantSimulatedPass plays a session in virtual time, under crdt unless it asks for raft. It returns the player's notes.
func wantSimulatedPass(t *testing.T, path string) (notes string) {
	script, err := parse(path)
	if err != nil {
		t.Fatal(err)
	}
	inVirtualTime(t, func(t *testing.T) {
		var transcript strings.Builder
		opt := session.DefaultOptions()
		opt.Show, opt.Note = (&session.Screen{Out: &transcript}).Show, func(line string) { notes += line + "\n" }
		if err := simulate(t, script, opt, cmp.Or(script.Ledger, node.Ledger)); err != nil {
			t.Errorf("%v\nThe transcript is\n%s", err, &transcript)
		}
	})
	return notes
}
