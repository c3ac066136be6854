package fault_test

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"parking/node/lab/fault"
)

// A node that loses its network just after dialling misses a partition, and sends its push/pull request once it's back. The
// other side accepted that stream before the fault, but mustn't answer it: the reply would carry changes across the cut.
func TestStreamFromBeforeCutIsVetted(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary := nodes[0], nodes[1]
		gossipPort, err := l.network.Host("10.0.0.1", 7946)
		l.wantNoError(err)
		noName := func(string) string { return "" }
		guarded := gary.guard.Wrap(fault.Wrap(gossipPort, "gary", gary.table, noName, rand.New(rand.NewPCG(1, 2))))
		defer guarded.Shutdown()
		dialled, err := larry.host.DialTimeout(gossipPort.Addr(), time.Second)
		l.wantNoError(err)
		defer dialled.Close()
		accepted := <-guarded.StreamCh()
		defer accepted.Close()

		l.network.Cut(larry.host, gary.host)
		unreached, err := gary.Partition(t.Context(), [][]string{{"gary"}}, "isolate gary")
		l.wantNoError(err)
		l.want("nodes that missed the partition", unreached, "[larry]")
		l.network.Heal(larry.host, gary.host)
		const pushPull = 6
		_, err = dialled.Write([]byte{pushPull})
		l.wantNoError(err)

		if n, err := accepted.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("reading larry's request across the cut: got %d bytes and the error %v, want ECONNRESET", n, err)
		}
	})
}
