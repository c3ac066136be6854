package testkit

import (
	"testing"
	"time"
)

// Patience is how long a test waits for something that must happen. It is long because the machine may be busy.
const Patience = time.Minute

// Poll asks every 5 ms whether a condition holds, and reports whether it did within the limit. In a bubble of
// testing/synctest it waits in virtual time.
func Poll(limit time.Duration, holds func() bool) bool {
	begin := time.Now()
	for !holds() {
		if time.Since(begin) > limit {
			return false
		}
		time.Sleep(5 * time.Millisecond)
	}
	return true
}

// Await ends the test unless a condition holds within Patience. A test that can say more about a failure uses Poll.
func Await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Poll(Patience, holds) {
		t.Fatalf("not within %v: %s", Patience, what)
	}
}
