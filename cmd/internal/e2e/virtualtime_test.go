package e2e

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	browsertab "parking/cmd/internal/tab"
	"parking/node"
)

// needsProcesses matches session steps that behave differently on simulated nodes than on real processes.
var needsProcesses = regexp.MustCompile(`(?m)^\W*\w+> (pause|cookie|save|load)\b|^start .*--cookie`)

// inVirtualTime runs f in a synctest bubble, where a busy machine can't cause timeouts.
func inVirtualTime(t *testing.T, f func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		// Virtual time stops when this function returns, so let probes and delayed packets finish first.
		defer time.Sleep(time.Minute)
		f(t)
	})
}

// simulate plays script on the simulated nodes that the website uses. It must be called inside inVirtualTime.
func simulate(t *testing.T, script *session.Script, opt session.Options, ledger string) error {
	nodes, stop, err := browsertab.Simulate(ledger)
	if err != nil {
		return err
	}
	defer stop()
	return session.Play(t.Context(), opt, script, nodes, ledger).Err
}

// wantSimulatedPass fails the test unless the session at path passes in virtual time. It uses the CRDT ledger unless
// the session asks for another, and returns any notes that were printed.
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
