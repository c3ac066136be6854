package telemetry

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
)

// BenchmarkInstruments measures the overhead that metrics add to local changes and to merges. It alternates rounds with
// and without metrics, and reports the fastest of each to filter out noise from other processes.
func BenchmarkInstruments(b *testing.B) {
	for _, group := range []int{1, 256} {
		from := crdt.New(crdt.NewReplica("larry", 1), 1)
		var deltas [][]byte
		var plates []lot.Plate
		for i := range roundSize {
			plates = append(plates, lot.Plate(fmt.Sprint(i)))
		}
		for some := range slices.Chunk(plates, group) {
			var ms []crdt.Mutation
			for _, p := range some {
				ms = append(ms, from.Enter(time.Now(), p, 1))
			}
			deltas = append(deltas, crdt.Encode(ms))
		}
		compareCost(b, fmt.Sprint("joined in groups of ", group), true, func(s *replica.Store) {
			for _, d := range deltas {
				ms, err := crdt.Decode(d)
				if err == nil {
					err = s.Merge(ms, replica.Delivery{Via: event.Gossip, Bytes: len(d)})
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
		compareCost(b, fmt.Sprint("made in groups of ", group), false, func(s *replica.Store) {
			for some := range slices.Chunk(plates, group) {
				s.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
					now := time.Now()
					for _, p := range some {
						ms = append(ms, d.Enter(now, p, 1))
					}
					return ms
				})
			}
		})
	}
}

const roundSize = 1 << 11

// compareCost benchmarks f with and without metrics. Pass true for remote if f merges another node's changes.
func compareCost(b *testing.B, name string, remote bool, f func(*replica.Store)) {
	b.Run(name, func(b *testing.B) {
		off, on := new(event.Bus), new(event.Bus)
		countEvents(on, promauto.With(nil))
		fastest := map[*event.Bus]time.Duration{off: time.Hour, on: time.Hour}
		for b.Loop() {
			for _, bus := range []*event.Bus{off, on} {
				s := replica.New(lot.Host{Node: "gary", Incarnation: 2}, crdt.DefaultLog, time.Now, bus)
				if remote {
					bus.SetReady()
				}
				begin := time.Now()
				f(s)
				fastest[bus] = min(fastest[bus], time.Since(begin))
			}
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(fastest[off].Nanoseconds())/roundSize, "ns/change-without")
		b.ReportMetric(float64(fastest[on].Nanoseconds())/roundSize, "ns/change-with")
	})
}

// BenchmarkEvents measures the cost of updating the metrics for one received message.
func BenchmarkEvents(b *testing.B) {
	bus := new(event.Bus)
	countEvents(bus, promauto.With(nil))
	changes := []lot.Change{{Kind: lot.Entered, At: time.Now()}}
	b.ReportAllocs()
	for b.Loop() {
		bus.Applied.Emit(event.Applied{Via: event.Gossip, Changes: changes})
		bus.Merged.Emit(event.Merged{Via: event.Gossip, Bytes: 60, New: 1})
	}
}

// BenchmarkLibraries measures the cost of recording memberlist's and Serf's metrics for one packet.
func BenchmarkLibraries(b *testing.B) {
	s := newSink(promauto.With(nil))
	b.ReportAllocs()
	for b.Loop() {
		s.IncrCounterWithLabels([]string{"memberlist", "udp", "sent"}, 1400, nil)
		s.AddSampleWithLabels([]string{"serf", "msgs", "sent"}, 1300, nil)
	}
}

func TestEventsDoNotAllocate(t *testing.T) {
	changes := []lot.Change{{Kind: lot.Entered, At: time.Now()}}
	for _, with := range []bool{false, true} {
		bus := new(event.Bus)
		bus.SetReady()
		if with {
			countEvents(bus, promauto.With(nil))
		}
		if n := testing.AllocsPerRun(100, func() {
			bus.Applied.Emit(event.Applied{Via: event.Own, Changes: changes})
			bus.Sent.Emit(event.Sent{Via: event.Fanout, Deltas: 1, Changes: 2, Bytes: 60})
			bus.Merged.Emit(event.Merged{Via: event.Gossip, Bytes: 60, New: 1})
			bus.Applied.Emit(event.Applied{Via: event.Gossip, Changes: changes})
			bus.Command.Emit(event.Command{Code: lot.Full, AtGate: true, GateTook: time.Millisecond})
			bus.Pulled.Emit(event.Pulled{Outcome: event.News, Took: time.Millisecond})
			bus.Rejected.Emit(event.Rejected{Why: event.Forged})
		}); n != 0 {
			t.Errorf("with metrics %v: %v allocations", with, n)
		}
	}
}
