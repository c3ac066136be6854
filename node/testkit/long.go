package testkit

import "testing"

// NeedsLong skips the test unless it was built with -tags long. Use it for slow or timing-sensitive tests.
func NeedsLong(t testing.TB, why string) {
	t.Helper()
	if !Long {
		t.Skipf("%s; run it with -tags long", why)
	}
}
