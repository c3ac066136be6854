package testkit

import (
	"testing"
	"time"
)

// Patience is how long a test waits for something that must happen. It is long because the machine may be busy.
const Patience = time.Minute

// Poll calls holds every 5 ms and reports whether it returned true within limit. It works in virtual time too.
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

// Await fails the test unless holds returns true within [Patience]. Use [Poll] to give a more detailed failure message.
func Await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Poll(Patience, holds) {
		t.Fatalf("not within %v: %s", Patience, what)
	}
}
