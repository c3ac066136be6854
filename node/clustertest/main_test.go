//go:debug tlsmlkem=0

package clustertest

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"parking/node/lab/testkit"
)

// These tests start thousands of nodes. Two settings save a third of the CPU time. The program
// collects garbage less often, unless GOGC is set. The go:debug line at the top of this file
// removes post-quantum key exchange from TLS handshakes.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}

// needsRealNetwork skips a test under scripts/replay, because WebAssembly has no sockets and no network interfaces.
func needsRealNetwork(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "js" {
		t.Skip("the test needs a real network")
	}
}

// needsLongWithoutRace skips a test that is slow, and far too slow with the race detector.
func needsLongWithoutRace(t *testing.T, why string) {
	t.Helper()
	testkit.NeedsLong(t, why)
	skipUnderRace(t, why)
}

// skipUnderRace skips a test that is far too slow with the race detector.
func skipUnderRace(t *testing.T, why string) {
	t.Helper()
	if testkit.Race {
		t.Skipf("%s; run it without -race", why)
	}
}
