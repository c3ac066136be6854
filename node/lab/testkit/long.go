package testkit

import "testing"

// NeedsLong skips a test that is slow or races a real clock, unless go test runs with -tags long. why gives the reason.
func NeedsLong(t testing.TB, why string) {
	t.Helper()
	if !Long {
		t.Skipf("%s; run it with -tags long", why)
	}
}
