package clustertest

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"parking/node/core/credential"
	"parking/node/testkit"
)

// These tests start thousands of nodes. Two settings save a third of the CPU time: less frequent garbage collection
// (unless GOGC is set), and no post-quantum key exchange in TLS.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	credential.SkipPostQuantum = true
	os.Exit(m.Run())
}

// needsRealNetwork skips the test under scripts/replay, because WebAssembly has no sockets or network interfaces.
func needsRealNetwork(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "js" {
		t.Skip("the test needs a real network")
	}
}

// needsLongWithoutRace skips a slow test unless the long tag is set and the race detector is off.
func needsLongWithoutRace(t *testing.T, why string) {
	t.Helper()
	testkit.NeedsLong(t, why)
	skipUnderRace(t, why)
}

func skipUnderRace(t *testing.T, why string) {
	t.Helper()
	if testkit.Race {
		t.Skipf("%s; run it without -race", why)
	}
}
