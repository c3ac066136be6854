package fault_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/fault"
	"parking/node/lab/simnet"
	"parking/node/member"
)

// A pair holds two simulated hosts, larry and gary. Only larry's transport applies faults.
type pair struct {
	larry  *fault.Transport
	gary   *simnet.Host
	faults *fault.Table
	t      *testing.T
}

// oneWay is the latency of a healthy link.
const oneWay = time.Millisecond

func inPair(t *testing.T, f func(*pair)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := simnet.New(1, oneWay)
		larry, _ := n.Host("10.0.0.1", 1)
		gary, _ := n.Host("10.0.0.1", 2)
		table := new(fault.Table)
		w := fault.Wrap(larry, "larry", table, func(addr string) string {
			if addr == gary.Addr() {
				return "gary"
			}
			return ""
		}, rand.New(rand.NewPCG(1, 1)))
		f(&pair{w, gary, table, t})
		for _, h := range []member.Transport{w, gary} {
			if err := h.Shutdown(); err != nil {
				t.Error(err)
			}
		}
	})
}

var (
	toGary  = fault.Link{From: "larry", To: "gary"}
	toLarry = fault.Link{From: "gary", To: "larry"}
)

func (p *pair) inject(e fault.Effect, on ...fault.Link) {
	links := make(map[fault.Link]fault.Effect)
	for _, l := range on {
		links[l] = e
	}
	p.faults.Add(fault.Fault{ID: rand.Uint64(), Links: links})
}

func (p *pair) heal() { p.faults.Remove(func(fault.Fault, fault.Link) bool { return true }) }

// sendPackets sends n packets from larry to gary and returns the latency of each one that arrives.
func (p *pair) sendPackets(n int) (after []time.Duration) {
	began := time.Now()
	for i := range n {
		a := member.Address{Addr: p.gary.Addr(), Name: "gary"}
		if i%2 == 1 {
			a.Name = "" // as during a join, when the name is unknown
		}
		if _, err := p.larry.WriteToAddress([]byte{byte(i)}, a); err != nil {
			p.t.Fatal(err)
		}
	}
	for {
		select {
		case m := <-p.gary.PacketCh():
			after = append(after, m.Timestamp.Sub(began))
		case <-time.After(2 * fault.MaxDelay):
			return after
		}
	}
}

func TestPackets(t *testing.T) {
	const n = 1000
	for _, c := range []struct {
		e           fault.Effect
		least, most int
		from, to    time.Duration
	}{
		{fault.Effect{}, n, n, oneWay, oneWay},
		{fault.Effect{Cut: true}, 0, 0, 0, 0},
		{fault.Effect{Drop: 1}, 0, 0, 0, 0},
		{fault.Effect{Drop: 0.3}, 650, 750, oneWay, oneWay},
		{fault.Effect{Dup: 0.1}, 1070, 1130, oneWay, oneWay},
		{fault.Effect{Delay: time.Second}, n, n, time.Second + oneWay, time.Second + oneWay},
		{fault.Effect{Delay: time.Second, Jitter: time.Second / 2}, n, n, time.Second / 2, 3*time.Second/2 + oneWay},
	} {
		t.Run(c.e.String(), func(t *testing.T) {
			inPair(t, func(p *pair) {
				p.inject(c.e, toGary)
				after := p.sendPackets(n)
				if len(after) < c.least || len(after) > c.most {
					t.Errorf("%d packets came, want %d to %d", len(after), c.least, c.most)
				}
				for _, d := range after {
					if d < c.from || d > c.to {
						t.Fatalf("a packet came after %v, want %v to %v", d, c.from, c.to)
					}
				}
				p.heal()
				if n := len(p.sendPackets(9)); n != 9 {
					t.Errorf("%d of 9 packets came after the heal", n)
				}
			})
		})
	}
}

type packetCounter struct {
	member.Transport
	sent atomic.Int64
}

func (c *packetCounter) WriteToAddress([]byte, member.Address) (time.Time, error) {
	c.sent.Add(1)
	return time.Now(), nil
}

func (c *packetCounter) Shutdown() error { return nil }

// Once maxDelayedPackets packets are in flight, further ones must be dropped. Delivered packets must stop counting
// towards that limit, or a delayed link would eventually drop everything.
func TestManyLatePackets(t *testing.T) {
	const maxLate = 1 << 14
	synctest.Test(t, func(t *testing.T) {
		sent, table := new(packetCounter), new(fault.Table)
		larry := fault.Wrap(sent, "larry", table, func(string) string { return "gary" }, rand.New(rand.NewPCG(1, 1)))
		table.Add(fault.Fault{ID: 1, Links: map[fault.Link]fault.Effect{toGary: {Delay: time.Second}}})
		for round, count := range []int{maxLate + 1, maxLate} {
			for range count {
				if _, err := larry.WriteTo([]byte("late"), "10.0.0.1:2"); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Sleep(time.Second)
			if got, want := int(sent.sent.Swap(0)), min(count, maxLate); got != want {
				t.Errorf("round %d: %d of %d packets left, want %d", round, got, count, want)
			}
		}
		if err := larry.Shutdown(); err != nil {
			t.Error(err)
		}
	})
}

// Shutdown must fail pending dials and reads immediately, and discard delayed packets.
func TestShutdownWhileBusy(t *testing.T) {
	inPair(t, func(p *pair) {
		near, _ := p.stream()
		p.inject(fault.Effect{Delay: time.Second}, toGary, toLarry)
		if _, err := p.larry.WriteTo([]byte("late"), p.gary.Addr()); err != nil {
			t.Error(err)
		}
		write(t, near, "late")
		results := make(chan error, 4)
		for range 2 {
			go func() {
				_, err := near.Read(make([]byte, 1))
				results <- err
			}()
			go func() {
				_, err := p.larry.DialTimeout(p.gary.Addr(), time.Minute)
				results <- err
			}()
		}
		synctest.Wait()
		began := time.Now()
		if err := p.larry.Shutdown(); err != nil {
			t.Error(err)
		}
		for range cap(results) {
			if err := <-results; err == nil {
				t.Error("a dial or a read has succeeded after the end")
			}
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("the end took %v", took)
		}
		if _, err := near.Write([]byte("more")); err == nil {
			t.Error("written after the end")
		}
		select {
		case <-p.gary.PacketCh():
			t.Error("a packet has left after the end")
		case <-time.After(time.Minute):
		}
	})
}

// A cut from gary to larry must not affect packets going the other way.
func TestPacketsOneWay(t *testing.T) {
	inPair(t, func(p *pair) {
		p.inject(fault.Effect{Cut: true}, toLarry)
		if n := len(p.sendPackets(9)); n != 9 {
			t.Errorf("%d of 9 packets came", n)
		}
	})
}

// stream dials gary from larry. near is larry's end, and far is gary's.
func (p *pair) stream() (near, far net.Conn) {
	p.t.Helper()
	near, err := p.larry.DialAddressTimeout(member.Address{Addr: p.gary.Addr(), Name: "gary"}, time.Second)
	if err != nil {
		p.t.Fatal(err)
	}
	return near, <-p.gary.StreamCh()
}

func read(c net.Conn, d time.Duration) (string, error) {
	_ = c.SetReadDeadline(time.Now().Add(d))
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	b := make([]byte, 100)
	n, err := c.Read(b)
	return string(b[:n]), err
}

func write(t *testing.T, c net.Conn, s string) {
	t.Helper()
	if n, err := c.Write([]byte(s)); n != len(s) || err != nil {
		t.Fatalf("wrote %d of %q: %v", n, s, err)
	}
}

func wantRead(t *testing.T, c net.Conn, d time.Duration, want string) {
	t.Helper()
	if got, err := read(c, d); got != want || err != nil {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}
}

func wantNothing(t *testing.T, c net.Conn, d time.Duration) {
	t.Helper()
	began := time.Now()
	if got, err := read(c, d); got != "" || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != d {
		t.Errorf("read %q, %v after %v; want nothing for %v", got, err, time.Since(began), d)
	}
}

// A cut in either direction must block streams both ways and make dials time out. After the heal, a stream must be
// reset if larry wrote to it during the cut. Otherwise it must resume, and deliver what gary wrote meanwhile.
func TestCutStreams(t *testing.T) {
	for _, cut := range [][]fault.Link{{toGary}, {toLarry}, {toGary, toLarry}} {
		for _, busy := range []bool{false, true} {
			t.Run(fmt.Sprint(cut, busy), func(t *testing.T) {
				inPair(t, func(p *pair) {
					near, far := p.stream()
					write(t, near, "a")
					wantRead(t, far, time.Second, "a")
					heard := make(chan string, 1)
					if !busy { // start the cut during a pending read
						go func() {
							got, err := read(near, time.Hour)
							heard <- fmt.Sprint(got, err)
						}()
						synctest.Wait()
					}
					p.inject(fault.Effect{Cut: true}, cut...)
					write(t, far, "b")
					if busy {
						write(t, near, "c")
						wantNothing(t, near, time.Minute)
					}
					wantNothing(t, far, time.Minute)
					began := time.Now()
					_, err := p.larry.DialTimeout(p.gary.Addr(), time.Second)
					if ne, ok := errors.AsType[net.Error](err); !ok || !ne.Timeout() || time.Since(began) != time.Second {
						t.Errorf("a dial ended with %v after %v", err, time.Since(began))
					}
					p.heal()
					if busy {
						if _, err := read(near, time.Second); !errors.Is(err, syscall.ECONNRESET) {
							t.Errorf("the stream goes on without the lost bytes: %v", err)
						}
						if _, err := read(far, time.Second); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
							t.Errorf("the far endpoint: %v", err)
						}
						return
					}
					if got := <-heard; got != "b<nil>" {
						t.Errorf("after the heal came %s", got)
					}
					write(t, near, "d")
					wantRead(t, far, time.Second, "d")
				})
			})
		}
	}
}

// If a stream lost bytes during a cut, a pending Read must fail when the cut heals.
func TestReadFailsAfterCut(t *testing.T) {
	inPair(t, func(p *pair) {
		c, err := p.larry.DialTimeout(p.gary.Addr(), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		ended := make(chan error, 1)
		go func() {
			_, err := c.Read(make([]byte, 1))
			ended <- err
		}()
		synctest.Wait()
		p.inject(fault.Effect{Cut: true}, toGary)
		for range 2 {
			if _, err := c.Write([]byte("lost")); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Hour)
		p.heal()
		synctest.Wait()
		select {
		case err := <-ended:
			if err == nil {
				t.Error("something was read")
			}
		default:
			t.Error("the reader still waits")
		}
	})
}

// A dial started during a cut must succeed if the cut heals in time.
func TestDialAcrossAHeal(t *testing.T) {
	inPair(t, func(p *pair) {
		p.inject(fault.Effect{Cut: true}, toGary)
		time.AfterFunc(time.Second, p.heal)
		if _, err := p.larry.DialTimeout(p.gary.Addr(), 2*time.Second); err != nil {
			t.Error(err)
		}
	})
}

// Delays must apply in both directions and preserve order. Writes must be pipelined, so that their delays don't add up.
func TestSlowStreams(t *testing.T) {
	inPair(t, func(p *pair) {
		near, far := p.stream()
		p.inject(fault.Effect{Delay: 300 * time.Millisecond, Jitter: 200 * time.Millisecond}, toGary)
		p.inject(fault.Effect{Delay: time.Second}, toLarry)
		var want bytes.Buffer
		began := time.Now()
		for i := range 100 {
			write(t, near, fmt.Sprint(i, " "))
			fmt.Fprint(&want, i, " ")
		}
		got := make([]byte, want.Len())
		switch n, err := io.ReadFull(far, got); {
		case err != nil:
			t.Errorf("reading 100 delayed writes: got %v after %q, want all %d bytes", err, got[:n], len(got))
		case string(got) != want.String():
			t.Errorf("reading 100 delayed writes: got %q, want them in order: %q", got, want.String())
		}
		if d := time.Since(began); d < 400*time.Millisecond || d > 502*time.Millisecond {
			t.Errorf("a hundred writes took %v", d)
		}
		began = time.Now()
		write(t, far, "x")
		wantNothing(t, near, 500*time.Millisecond)
		wantRead(t, near, time.Minute, "x")
		if d := time.Since(began); d < time.Second || d > time.Second+2*oneWay {
			t.Errorf("a write from gary to larry took %v", d)
		}
		p.heal()
		began = time.Now()
		write(t, near, "y")
		wantRead(t, far, time.Minute, "y")
		write(t, far, "z")
		wantRead(t, near, time.Minute, "z")
		if d := time.Since(began); d > 2*oneWay {
			t.Errorf("after the heal, a write and its answer took %v", d)
		}
	})
}

// Packet loss on a stream must only delay data, never lose it.
func TestLossOnStreams(t *testing.T) {
	inPair(t, func(p *pair) {
		near, far := p.stream()
		p.inject(fault.Effect{Drop: 0.5}, toGary)
		late := 0
		for i := range 100 {
			began := time.Now()
			write(t, near, fmt.Sprint(i))
			wantRead(t, far, time.Hour, fmt.Sprint(i))
			if time.Since(began) >= 200*time.Millisecond {
				late++
			}
		}
		if late < 30 || late > 70 {
			t.Errorf("%d of 100 were late, want half", late)
		}
	})
}

// Closing a delayed stream must still deliver the bytes in flight, followed by EOF.
func TestCloseOfSlowStream(t *testing.T) {
	inPair(t, func(p *pair) {
		near, far := p.stream()
		p.inject(fault.Effect{Delay: time.Second}, toGary)
		write(t, near, "bye")
		if err := near.Close(); err != nil {
			t.Error(err)
		}
		if _, err := near.Write([]byte("more")); err == nil {
			t.Error("written after Close")
		}
		if _, err := read(near, time.Minute); err == nil {
			t.Error("read after Close")
		}
		wantNothing(t, far, 500*time.Millisecond)
		wantRead(t, far, time.Second, "bye")
		if _, err := read(far, time.Second); !errors.Is(err, io.EOF) {
			t.Errorf("then came %v", err)
		}
	})
}

// A delayed stream's buffer must be bounded. Once it is full, writes block until their deadline.
func TestSlowStreamIsLimited(t *testing.T) {
	inPair(t, func(p *pair) {
		near, _ := p.stream()
		p.inject(fault.Effect{Delay: time.Second}, toGary)
		part := make([]byte, 1<<20)
		_ = near.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		wrote := 0
		var err error
		for err == nil && wrote < 100 {
			_, err = near.Write(part)
			wrote++
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || wrote > 6 {
			t.Errorf("%d MB were written, then %v", wrote, err)
		}
		_ = near.SetWriteDeadline(time.Time{})
		began := time.Now()
		if _, err := near.Write(part); err != nil || time.Since(began) > time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// Healing a delay must speed up the packets, bytes and dials already in flight. They must wait only as long as the
// remaining faults require.
func TestHealHastensWhatIsLate(t *testing.T) {
	for _, remains := range []time.Duration{0, 100 * time.Millisecond} {
		inPair(t, func(p *pair) {
			near, far := p.stream()
			if remains > 0 {
				p.inject(fault.Effect{Delay: remains}, toGary, toLarry)
			}
			p.inject(fault.Effect{Delay: 20 * time.Second}, toGary, toLarry)
			time.AfterFunc(time.Second, func() {
				p.faults.Remove(func(f fault.Fault, l fault.Link) bool { return f.Links[l].Delay > remains })
			})
			gary := member.Address{Addr: p.gary.Addr(), Name: "gary"}
			write(t, near, "there")
			write(t, far, "back")
			began := time.Now()
			var all sync.WaitGroup
			for what, await := range map[string]func(){
				"the bytes to gary":  func() { wantRead(t, far, time.Minute, "there") },
				"the bytes to larry": func() { wantRead(t, near, time.Minute, "back") },
				"the packet": func() {
					p.larry.WriteToAddress([]byte{1}, gary)
					<-p.gary.PacketCh()
				},
				"the dial": func() {
					if _, err := p.larry.DialAddressTimeout(gary, time.Minute); err != nil {
						t.Error(err)
					}
				},
			} {
				all.Go(func() {
					await()
					if d := time.Since(began) - time.Second; d < remains || d > 2*remains+oneWay {
						t.Errorf("%s came %v after the heal, which left a delay of %v", what, d, remains)
					}
				})
			}
			all.Wait()
		})
	}
}
