package crdt

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/wire"
)

func benchSizes() []int {
	if testing.Short() {
		return []int{1_000, 100_000}
	}
	return []int{1_000, 100_000, 1_000_000}
}

// filledDocument returns a document with n vehicles, and the mutations that added them.
func filledDocument(self Replica, n int) (*Document, []Mutation) {
	d := New(self, DefaultLog)
	ms := make([]Mutation, n)
	for i := range ms {
		ms[i] = d.Enter(benchTime, benchPlate(i), lot.GateID(1+i%4))
	}
	return d, ms
}

var benchTime = time.Date(2026, 3, 1, 8, 0, 0, 0, time.UTC)

func benchPlate(i int) lot.Plate { return lot.Plate(fmt.Sprintf("AA%06d", i)) }

func forEachSize(b *testing.B, run func(b *testing.B, n int)) {
	for _, n := range benchSizes() {
		b.Run(fmt.Sprintf("vehicles=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			run(b, n)
		})
	}
}

func opsPerSecond(b *testing.B, ops int) {
	b.ReportMetric(float64(ops)/b.Elapsed().Seconds(), "ops/s")
}

// BenchmarkMutate alternates exits and entries, so that the size of the lot stays constant.
func BenchmarkMutate(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, _ := filledDocument(NewReplica("curly", 1), n)
		plates := make([]lot.Plate, n)
		for i := range plates {
			plates[i] = benchPlate(i)
		}
		i := 0
		for b.Loop() {
			if p := plates[(i/2)%n]; i%2 == 0 {
				d.Exit(benchTime, p, 1)
			} else {
				d.Enter(benchTime, p, 1)
			}
			i++
		}
		opsPerSecond(b, b.N)
	})
}

// BenchmarkJoin is like BenchmarkMutate, but the mutations come from another replica.
func BenchmarkJoin(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		origin, ms := filledDocument(NewReplica("curly", 1), n)
		const batch = 1 << 16
		d := New(NewReplica("larry", 2), DefaultLog)
		for _, m := range ms {
			d.Join(m)
		}
		i := batch
		for b.Loop() {
			if i == batch {
				b.StopTimer()
				ms = ms[:0]
				for i = 0; i < batch; i += 2 {
					p := benchPlate(len(ms) / 2 % n)
					ms = append(ms, origin.Exit(benchTime, p, 1), origin.Enter(benchTime, p, 1))
				}
				i = 0
				b.StartTimer()
			}
			d.Join(ms[i])
			i++
		}
		opsPerSecond(b, b.N)
	})
}

func BenchmarkJoinKnown(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, ms := filledDocument(NewReplica("curly", 1), n)
		i := 0
		for b.Loop() {
			d.Join(ms[i%n])
			i++
		}
		opsPerSecond(b, b.N)
	})
}

// BenchmarkJoinState merges two documents that have half their vehicles in common.
func BenchmarkJoinState(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		common, _ := filledDocument(NewReplica("moe", 3), n/2)
		theirs := New(NewReplica("larry", 2), DefaultLog)
		theirs.JoinState(common.State())
		for i := range n / 2 {
			theirs.Enter(benchTime, benchPlate(n+i), 1)
		}
		s := theirs.State()
		for b.Loop() {
			b.StopTimer()
			d := New(NewReplica("curly", 1), DefaultLog)
			d.JoinState(common.State())
			for i := range n / 2 {
				d.Enter(benchTime, benchPlate(2*n+i), 1)
			}
			b.StartTimer()
			d.JoinState(s)
		}
	})
}

// BenchmarkSince computes the delta for a peer that is 100 mutations behind.
func BenchmarkSince(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, _ := filledDocument(NewReplica("curly", 1), n)
		v := d.Version()
		for i := range 100 {
			d.Enter(benchTime, benchPlate(n+i), 1)
		}
		for b.Loop() {
			if ms, _ := d.Since(v); len(ms) != 100 {
				b.Fatal("not what lacked")
			}
		}
	})
}

// BenchmarkState measures how long a call to State holds up writers.
func BenchmarkState(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, _ := filledDocument(NewReplica("curly", 1), n)
		for b.Loop() {
			d.State()
		}
	})
}

func BenchmarkEncode(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, _ := filledDocument(NewReplica("curly", 1), n)
		size := 0
		for b.Loop() {
			size = 0
			for c := range d.State().Chunks {
				data, err := proto.Marshal(c)
				if err != nil {
					b.Fatal(err)
				}
				size += len(data)
			}
		}
		b.ReportMetric(float64(size)/float64(n), "B/vehicle")
	})
}

func BenchmarkDecode(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		from, _ := filledDocument(NewReplica("curly", 1), n)
		var chunks [][]byte
		for c := range from.State().Chunks {
			data, err := proto.Marshal(c)
			if err != nil {
				b.Fatal(err)
			}
			chunks = append(chunks, data)
		}
		for b.Loop() {
			var st Stager
			for _, data := range chunks {
				var c wire.StateChunk
				if err := proto.Unmarshal(data, &c); err != nil {
					b.Fatal(err)
				}
				if err := st.Add(&c); err != nil {
					b.Fatal(err)
				}
			}
			New(NewReplica("larry", 2), DefaultLog).JoinState(st.State())
		}
		opsPerSecond(b, b.N*n)
	})
}

func BenchmarkPack(b *testing.B) {
	_, ms := filledDocument(NewReplica("curly", 1), 1_000)
	b.ReportAllocs()
	size := 0
	for b.Loop() {
		size = 0
		for _, d := range Pack(1300, ms) {
			size += len(d)
		}
	}
	opsPerSecond(b, b.N*len(ms))
	b.ReportMetric(float64(size)/float64(len(ms)), "B/change")
}

func BenchmarkUnpack(b *testing.B) {
	_, ms := filledDocument(NewReplica("curly", 1), 1_000)
	delta := Encode(ms)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Decode(delta); err != nil {
			b.Fatal(err)
		}
	}
	opsPerSecond(b, b.N*len(ms))
}

// BenchmarkFill fills an empty lot and reports the heap used per vehicle. The log is limited to one mutation so that it
// doesn't affect the result.
func BenchmarkFill(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		plates := make([]lot.Plate, n)
		for i := range plates {
			plates[i] = benchPlate(i)
		}
		fill := func() *Document {
			d := New(NewReplica("curly", 1), 1)
			for i, p := range plates {
				d.Enter(benchTime, p, lot.GateID(1+i%4))
			}
			return d
		}
		heap := func() uint64 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			return m.HeapAlloc
		}
		before := heap()
		d := fill()
		each := float64(heap()-before) / float64(n)
		runtime.KeepAlive(d)
		for b.Loop() {
			fill()
		}
		opsPerSecond(b, b.N*n)
		b.ReportMetric(each, "B/vehicle")
	})
}

func BenchmarkRead(b *testing.B) {
	forEachSize(b, func(b *testing.B, n int) {
		d, _ := filledDocument(NewReplica("curly", 1), n)
		for b.Loop() {
			for range d.Snapshot().Vehicles("") {
			}
		}
	})
}
