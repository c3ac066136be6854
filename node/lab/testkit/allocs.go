package testkit

import "testing"

// CheckAllocs calls f repeatedly, and fails the test if the process allocates more than limit times for each of the
// changes that one call handles. Unlike a time, this count does not depend on the machine. The race detector changes it,
// so the test is then skipped.
func CheckAllocs(t *testing.T, limit float64, changes int, f func()) {
	t.Helper()
	if Race {
		t.Skip("the race detector allocates, too")
	}
	got := testing.AllocsPerRun(AllocRuns-1, f) / float64(changes) // AllocsPerRun adds a call to warm up
	t.Logf("%.2f allocations for each change", got)
	if got > limit {
		t.Errorf("want %v at most; go test -memprofile FILE -memprofilerate 1 shows where they happen", limit)
	}
}

// AllocRuns is how often CheckAllocs calls its function.
const AllocRuns = 20
