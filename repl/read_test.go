package repl

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"parking/lot"
)

// heapMeter is a writer that discards its input and samples the heap size every 512 KiB.
type heapMeter struct {
	written int
	most    uint64 // peak heap size
}

func (h *heapMeter) Write(b []byte) (int, error) {
	if h.written += len(b); h.written > 1<<19 {
		h.written = 0
		h.most = max(h.most, heapSize())
	}
	return len(b), nil
}

func heapSize() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// "read" must stream its answer rather than build it in memory. The test measures the whole heap, so it can't run in
// parallel.
func TestReadHoldsOneRowAtATime(t *testing.T) {
	withLoneCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		const vehicles, batch = 40_000, 1000
		for i := 0; i < vehicles; i += batch {
			var moves []lot.Movement
			for j := range batch {
				moves = append(moves, lot.Movement{Plate: lot.Plate(fmt.Sprint("P", i+j)), Gate: 1})
			}
			if _, err := larry.node.Track(t.Context(), moves...); err != nil {
				t.Fatal(err)
			}
		}
		for _, format := range []Format{Table, JSON} {
			var out heapMeter
			before := heapSize()
			if err := larry.Exec(t.Context(), Parse("read"), Options{Format: format}, &out, io.Discard); err != nil {
				t.Fatal(err)
			}
			if each := (int64(out.most) - int64(before)) / vehicles; out.most == 0 || each > 60 {
				t.Errorf("%s: %d bytes for each vehicle", format, each)
			}
		}

		// The streamed JSON must be identical to encoding the whole answer in one go.
		for _, args := range [][]string{nil, {"--limit", "0"}, {"P1*", "--limit", "2000"}, {"P39999"}, {"NOPE"}} {
			which, err := parseVehicleFilter(Parse("read " + strings.Join(args, " ")))
			if err != nil {
				t.Fatal(err)
			}
			r := larry.node.Read()
			var all []object
			for _, v := range which.vehicles(r) {
				if len(all) < which.limit {
					all = append(all, object{
						{"plate", v.Plate}, {"gate", v.Gate}, {"node", v.Node}, {"since", formatTimestamp(v.Since)}, {"conflicts", v.Conflicts},
					})
				}
			}
			var parts bytes.Buffer
			out := bufio.NewWriter(&parts)
			writeReading(out, "larry", r, which)
			out.Flush()
			whole := readingDocument("larry", r)
			whole[len(whole)-1].value = all
			if want := encode(t, whole); parts.String() != want+"\n" {
				t.Errorf("read %v: the document begins with %.300s", args, &parts)
			}
		}
	})
}
