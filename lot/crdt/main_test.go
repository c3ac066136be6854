package crdt

import (
	"testing"

	"parking/node/testkit"
)

func TestMain(m *testing.M) {
	testkit.SeedRapid()
	m.Run()
}
