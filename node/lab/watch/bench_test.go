package watch

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/testkit"
)

// Each iteration records one local change and merges one remote change. cpu-ns/op is the CPU time of the whole process,
// including the garbage collector and the tracer's goroutine. Unlike ns/op, it is barely affected by other load on the
// machine.
func BenchmarkChanges(b *testing.B) {
	for _, isWatched := range []bool{false, true} {
		b.Run(fmt.Sprintf("watched=%v", isWatched), func(b *testing.B) {
			n, other := newTestNode("larry"), newTestNode("gary")
			var arriving []crdt.Mutation
			other.Ledger.Connect(testkit.Pusher[crdt.Mutation]{OnPush: func(ms []crdt.Mutation) { arriving = ms }})
			ctx, cancel := context.WithCancel(b.Context())
			defer cancel()
			if isWatched {
				go n.Follow(ctx, true, func(events []*Event, _ time.Time) error {
					for _, e := range events {
						e.encode()
					}
					return nil
				})
				for !n.Bus.Leaving.HasListeners() {
					time.Sleep(time.Millisecond)
				}
			}
			b.ReportAllocs()
			begin := processorTime()
			for i := 0; b.Loop(); i++ {
				plate := lot.Plate(fmt.Sprint("CAR ", i/2%1000))
				r := lot.Request{Movements: []lot.Movement{{Plate: plate, Gate: 1, Out: i%2 == 1}}}
				for _, l := range []*replica.Store{n.Ledger, other.Ledger} {
					if _, err := l.Record(ctx, r); err != nil {
						b.Fatal(err)
					}
				}
				if err := n.Ledger.Merge(arriving, replica.Delivery{Via: event.Gossip, From: "gary"}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(processorTime()-begin)/float64(b.N), "cpu-ns/op")
		})
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
