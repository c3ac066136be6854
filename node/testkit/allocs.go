package testkit

import "testing"

// CheckAllocs fails the test if f, which handles the given number of changes per call, averages more than limit
// allocations per change, counted across all goroutines. Unlike timings, allocation counts don't depend on the machine.
// It skips the test under -race.
func CheckAllocs(t *testing.T, limit float64, changes int, f func()) {
	t.Helper()
	if Race {
		t.Skip("the race detector allocates, too")
	}
	got := testing.AllocsPerRun(AllocRuns-1, f) / float64(changes) // AllocsPerRun adds a warm-up call
	t.Logf("%.2f allocations for each change", got)
	if got > limit {
		t.Errorf("want %v at most; go test -memprofile FILE -memprofilerate 1 shows where they happen", limit)
	}
}

// AllocRuns is the number of times [CheckAllocs] calls f.
const AllocRuns = 20
