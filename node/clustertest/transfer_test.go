package clustertest

import (
	"net"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
	"parking/node/member"
	"parking/node/testkit"
)

// If the change log no longer reaches back far enough, a joiner must get the full state instead, without emitting an
// event per vehicle.
func TestJoinerReceivesFullState(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry")
		const stay = 3000
		if err := larry.SetSpaces(t.Context(), 2*crdt.DefaultLog); err != nil {
			t.Fatal(err)
		}
		for first := 0; first < crdt.DefaultLog; first += 1000 { // about twice as many changes as the log holds
			var moves []lot.Movement
			for i := range 1000 {
				moves = append(moves, lot.Movement{Plate: plate(first + i), Gate: 1})
				if first >= stay {
					moves = append(moves, lot.Movement{Plate: plate(first + i), Gate: 1, Out: true})
				}
			}
			if _, err := larry.Track(t.Context(), moves...); err != nil {
				t.Fatal(err)
			}
		}
		begin := time.Now()
		gary := l.start("gary")
		t.Logf("ready after %v of virtual time", time.Since(begin))
		if n := gary.Spaces().Taken; n != stay {
			t.Errorf("the joiner is ready with %d vehicles, want %d", n, stay)
		}
		l.settled(2 * time.Second)
		if got := gary.received(node.VehicleCame, node.VehicleLeft); len(got) > 0 {
			t.Errorf("%d single events about a full state", len(got))
		}
		if got, _ := l.gatesPerNode(); got["larry"] != 4 {
			t.Errorf("gates run on %v: a joiner takes none", got)
		}
		if _, err := gary.TrackEntry(t.Context(), "AFTER", 1); err != nil {
			t.Error(err)
		}
		l.settled(2 * time.Second)
	})
}

// A joiner must be sent the full state only once, although several members could send it.
func TestJoinerReceivesStateOnce(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry", "curly")
		moves := make([]lot.Movement, 1000)
		const stay = 140_000 // more than the log holds
		for n := 0; n < stay; n += len(moves) {
			for i := range moves {
				moves[i] = lot.Movement{Plate: plate(n + i), Gate: 1}
			}
			if _, err := nodes[0].Track(t.Context(), moves...); err != nil {
				t.Fatal(err)
			}
		}
		l.settled(30 * time.Second)
		sent := func() (bytes uint64) {
			for _, n := range nodes {
				bytes += n.Status().Sent.Streams
			}
			return bytes
		}
		before := sent()
		moe := l.start("moe")
		l.settled(5 * time.Second)
		each := float64(sent()-before) / stay
		t.Logf("%.1f bytes for each vehicle", each)
		if each > 20 {
			t.Errorf("%.1f bytes were sent for each vehicle, so the state was sent more than once", each)
		}
		if n := moe.Spaces().Taken; n != stay {
			t.Errorf("%d vehicles, want %d", n, stay)
		}
	})
}

// A joiner must get the full state even if a peer that may be sending it crashes or is cut off.
func TestSenderFailsDuringTransfer(t *testing.T) {
	inLabs(t, 8, func(t *testing.T, l *lab) {
		took := l.largeLot(largeLotSize)
		harry := l.launch("harry", slowNetwork)
		time.Sleep(time.Duration(l.rand.Int64N(int64(took))))
		if l.rand.IntN(2) == 0 {
			l.crash("larry")
		} else {
			l.cut([]string{"larry"}, []string{"harry"})
			time.AfterFunc(3*time.Second, func() { l.heal([]string{"larry"}, []string{"harry"}) })
		}
		l.await(harry)
		t.Logf("settled after %v", l.settled(20*time.Second))
		if n := harry.Spaces().Taken; n != largeLotSize {
			t.Errorf("%d vehicles, want %d", n, largeLotSize)
		}
	})
}

// A node joins while writes arrive faster than the change log can retain them. By the time it is ready, it must have
// everything written before it started. It must then catch up and be able to take over gates.
func TestJoinUnderLoad(t *testing.T) {
	testkit.NeedsLong(t, "writes seven times as many changes as the log holds")
	inLabs(t, 2, func(t *testing.T, l *lab) {
		larry := l.start("larry")
		if err := larry.SetSpaces(t.Context(), 1_000_000); err != nil {
			t.Fatal(err)
		}
		written := 0
		write := func(n int) {
			moves := make([]lot.Movement, n)
			for i := range moves {
				moves[i] = lot.Movement{Plate: plate(written + i), Gate: 1}
			}
			if _, err := larry.Track(t.Context(), moves...); err != nil {
				t.Fatal(err)
			}
			written += n
		}
		const before = crdt.DefaultLog + 1000
		write(before)
		sent := larry.Status().Sent.Streams
		l.Net.SetDelay(20 * time.Millisecond) // slow down the state transfer
		gary := l.launch("gary")
		stopPolling := l.pollReadiness(gary)
		for larry.Status().Sent.Streams < sent+5*before {
			time.Sleep(time.Millisecond)
		}
		for range 6 { // the transfer has begun, so it misses these writes
			write(before)
			time.Sleep(40 * time.Millisecond)
		}
		l.await(gary)
		if n := gary.Spaces().Taken; n < before {
			t.Errorf("gary is ready with %d vehicles of the %d that were there before it", n, before)
		}
		l.settled(10 * time.Second)
		if n := gary.Spaces().Taken; n != written {
			t.Errorf("%d vehicles, want %d", n, written)
		}
		if got := stopPolling(); !strings.HasSuffix(got, "joining, catching up from larry, ready") {
			t.Errorf("gary reported: %s", got)
		}
		l.crash("larry")
		l.eventually(5*time.Second, "gary runs the gates", func() bool {
			got, _ := l.gatesPerNode()
			return got["gary"] == 4
		})
	})
}

// A state transfer must be atomic: a joiner that keeps crashing partway through must only ever show no vehicles or all
// of them, and must get them all in the end.
func TestJoinerCrashesDuringTransfer(t *testing.T) {
	inLabs(t, 12, func(t *testing.T, l *lab) {
		took := l.largeLot(largeLotSize)
		port := 8000
		for range 3 {
			harry := l.launchAt(port, "harry", slowNetwork)
			at := time.Duration(l.rand.Int64N(int64(took)))
			for begin := time.Now(); time.Since(begin) < at; time.Sleep(50 * time.Microsecond) {
				if n := harry.Spaces().Taken; n != 0 && n != largeLotSize {
					t.Fatalf("the joiner shows %d vehicles of %d after %v", n, largeLotSize, time.Since(begin))
				}
			}
			l.crash("harry")
			t.Logf("died after %v of %v with %d vehicles", at, took, harry.Spaces().Taken)
			if l.rand.IntN(2) == 0 { // sometimes skip the wait, so that harry may restart before the crash is noticed
				time.Sleep(time.Duration(l.rand.Int64N(int64(time.Second))))
			}
			port += l.rand.IntN(2)
		}
		harry := l.await(l.launchAt(port, "harry", slowNetwork))
		if n := harry.Spaces().Taken; n != largeLotSize {
			t.Errorf("the joiner is ready with %d vehicles, want %d", n, largeLotSize)
		}
		t.Logf("settled after %v", l.settled(20*time.Second))
		if n := harry.Spaces().Taken; n != largeLotSize {
			t.Errorf("%d vehicles, want %d", n, largeLotSize)
		}
	})
}

// largeLotSize is enough vehicles for a state transfer to take more than one message.
const largeLotSize = 30000

// largeLot starts larry and gary, and parks the given number of vehicles. It adds enough other entries and exits that a
// joiner is sent the full state instead of a delta (see crdt.Document.Since). It returns how long gary took to join.
func (l *lab) largeLot(stay int) time.Duration {
	l.t.Helper()
	l.disturbGossip(1, 0, 0) // drop all gossip, or Serf would replay recent events to joiners
	larry := l.start("larry")
	if err := larry.SetSpaces(l.t.Context(), 2*stay); err != nil {
		l.t.Fatal(err)
	}
	for n := range stay {
		moves := []lot.Movement{{Plate: plate(n), Gate: 1}}
		if n < stay/2+1024 {
			moves = append(moves, lot.Movement{Plate: "GUEST", Gate: 1}, lot.Movement{Plate: "GUEST", Gate: 1, Out: true})
		}
		if _, err := larry.Track(l.t.Context(), moves...); err != nil {
			l.t.Fatal(err)
		}
	}
	begin := time.Now()
	l.start("gary", slowNetwork)
	took := time.Since(begin)
	l.settled(5 * time.Second)
	return took
}

// slowNetwork throttles reads on a node's outgoing connections, so that a test can interrupt a transfer.
func slowNetwork(c *node.Config) { c.Network = slowTransport{c.Network} }

type slowTransport struct{ member.Transport }

func (b slowTransport) DialAddressTimeout(to member.Address, timeout time.Duration) (net.Conn, error) {
	c, err := b.Transport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return slowConn{c}, nil
}

type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 4096)])
	time.Sleep(time.Duration(n) * 20 * time.Nanosecond) // 50 MB/s
	return n, err
}
