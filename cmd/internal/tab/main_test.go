package tab

import (
	"os"
	"runtime/debug"
	"testing"

	"parking/node/core/credential"
)

// Like node/clustertest, these tests save CPU time by collecting garbage less often and skipping post-quantum key exchange.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	credential.SkipPostQuantum = true
	os.Exit(m.Run())
}
