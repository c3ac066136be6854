package gates

import (
	"testing"

	"parking/node/lab/testkit"
)

func TestMain(m *testing.M) {
	testkit.SeedRapid()
	m.Run()
}
