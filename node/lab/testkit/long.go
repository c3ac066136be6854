package testkit

import "testing"

// NeedsLong skips a slow test unless go test runs with -tags long. why says what makes the test slow.
func NeedsLong(t testing.TB, why string) {
	t.Helper()
	if !Long {
		t.Skipf("%s; run it with -tags long", why)
	}
}
