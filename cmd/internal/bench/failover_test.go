package bench

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// After a failover, the nodes may agree on the gates' owners before or after the last gate starts. The total recovery
// time must run until both have happened.
func TestFailoverLatencies(t *testing.T) {
	const (
		answered = "leave until another node answers an entry"
		total    = "leave until every gate runs again"
		gates    = "leave until the gates alone have moved"
	)
	begin := time.Now()
	at := func(ms time.Duration) time.Time { return begin.Add(ms * time.Millisecond) }
	for _, tt := range []struct {
		name       string
		gatesMoved time.Time
		wantMillis map[string]int64
	}{
		{"gates move before the nodes agree", at(30), map[string]int64{answered: 10, total: 40, gates: 30}},
		{"a gate starts after the nodes agree", at(45), map[string]int64{answered: 10, total: 45, gates: 45}},
		{"no gate moves", at(-500), map[string]int64{answered: 10, total: 40}},
		{"gates aren't timed separately", time.Time{}, map[string]int64{answered: 10, total: 40}},
	} {
		run := &trial{Result: &Result{}}

		run.addFailover("leave", begin, recovery{answered: at(10), agreed: at(40), gatesMoved: tt.gatesMoved})

		got := make(map[string]int64)
		for _, d := range run.Latencies {
			got[d.Name] = d.currentRun[0].Milliseconds()
		}
		if diff := cmp.Diff(tt.wantMillis, got); diff != "" {
			t.Errorf("recording a leave when %s: latencies in ms mismatch (-want +got):\n%s", tt.name, diff)
		}
	}
}
