package replica

import (
	"fmt"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

func BenchmarkMerge(b *testing.B) {
	from := crdt.New(crdt.NewReplica("larry", 1), 1)
	start := time.Unix(1_800_000_000, 0)
	var ms []crdt.Mutation
	for i := range 1 << 15 {
		p := lot.Plate(fmt.Sprint(i))
		ms = append(ms, from.Enter(start, p, 1), from.Exit(start, p, 1))
	}
	b.ReportAllocs()
	for b.Loop() {
		gary := lot.Host{Node: "gary", Incarnation: 2}
		bus := event.NewBus(gary)
		bus.SetReady()
		l := New(gary, crdt.DefaultLog, time.Now, bus)
		if err := l.Merge(ms, Delivery{Via: event.Pull}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(ms)), "ns/mutation")
}
