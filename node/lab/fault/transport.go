package fault

import (
	"context"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"parking/node/core/wait"
	"parking/node/member"
)

const (
	// TCP waits at least this long before it sends lost bytes again (retransmitTimeout), and before it tries again to
	// connect (synTimeout). Each further wait is twice as long (RFC 6298).
	retransmitTimeout = 200 * time.Millisecond
	synTimeout        = time.Second
	// maxDelayedPackets limits the late packets in memory. Further packets get lost, as in a full buffer.
	maxDelayedPackets = 1 << 14
)

// A Transport applies the faults of a Table to the packets that a node sends and the streams that it dials. So the
// two endpoints of a link must store its faults; until they do, a [Guard] enforces cuts on what arrives. Without
// faults, a Transport uses the wrapped transport directly.
//
// For the nodes, these faults have the same effect as packet filters on their hosts; a test in scripts
// compares the two. There is one difference. If one direction of a link is cut, a Transport stops streams in
// both directions at once. With a packet filter, TCP still delivers in the other direction for some time. So
// the called node may still carry out a call. In both cases the caller does not learn the result.
type Transport struct {
	member.Transport
	self   string
	table  *Table
	nameAt func(addr string) string
	ctx    context.Context // ends with Shutdown, which also breaks all streams
	stop   context.CancelCauseFunc

	mu             sync.Mutex
	rand           *rand.Rand
	delayedPackets int // the number of late packets in memory
	running        sync.WaitGroup
}

// A Witness is a wrapped transport that wants to know which packets the faults drop.
type Witness interface {
	Dropped(packet []byte, to member.Address)
}

// A delayWitness is a wrapped transport that wants to know when delayed data was originally sent. Delayed is called just
// before the data is written to the transport or one of its streams.
type delayWitness interface {
	Delayed(data []byte, sent time.Time)
}

// Wrap returns a Transport that applies the faults in t to the traffic of inner. self is the name of this
// node. nameAt returns the name of the node at an address, or "" if it is unknown. The Transport owns r,
// which decides which packets get lost.
func Wrap(inner member.Transport, self string, t *Table, nameAt func(addr string) string, r *rand.Rand) *Transport {
	w := &Transport{Transport: inner, self: self, table: t, nameAt: nameAt, rand: r}
	w.ctx, w.stop = context.WithCancelCause(context.Background())
	return w
}

// effects returns the effects of all faults on the links to and from the node at an address. If a fault stops one of
// the links, cut is a channel that closes when the faults change. Otherwise cut is nil.
func (t *Transport) effects(a member.Address) (out, in Effect, cut <-chan struct{}) {
	changed := t.table.changed.Next()
	faults := t.table.Faults()
	if len(faults) == 0 {
		return out, in, nil
	}
	name := a.Name
	if name == "" {
		name = t.nameAt(a.Addr)
	}
	out = combinedEffect(faults, Link{From: t.self, To: name})
	in = combinedEffect(faults, Link{From: name, To: t.self})
	if out.Stops() || in.Stops() {
		cut = changed
	}
	return out, in, cut
}

// awaitHeal blocks while either link to the node at an address is cut. It returns false if ctx ends first.
func (t *Transport) awaitHeal(ctx context.Context, a member.Address) bool {
	for {
		_, _, cut := t.effects(a)
		if cut == nil {
			return true
		}
		if !wait.Until(ctx, cut) {
			return false
		}
	}
}

// WriteTo does the same as WriteToAddress, for a caller that knows only the address of the node.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, member.Address{Addr: addr})
}

// WriteToAddress implements member.Transport. The faults of the link can delay, double or drop the packet.
// WriteToAddress blocks only while the wrapped transport blocks.
func (t *Transport) WriteToAddress(b []byte, a member.Address) (time.Time, error) {
	e, _, _ := t.effects(a)
	if e == (Effect{}) {
		return t.Transport.WriteToAddress(b, a)
	}
	now := time.Now()
	if e.Stops() || t.happens(e.Drop) {
		if w, ok := t.Transport.(Witness); ok {
			w.Dropped(b, a)
		}
		return now, nil
	}
	copies := 1
	if t.happens(e.Dup) {
		copies = 2
	}
	for range copies {
		if d := t.delay(e); d > 0 {
			t.sendDelayed(slices.Clone(b), a, d)
		} else if _, err := t.Transport.WriteToAddress(b, a); err != nil {
			return now, err
		}
	}
	return now, nil
}

// sendDelayed sends a packet after the delay d.
func (t *Transport) sendDelayed(b []byte, a member.Address, d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.delayedPackets == maxDelayedPackets || t.ctx.Err() != nil {
		return
	}
	t.delayedPackets++
	sent := time.Now()
	t.running.Go(func() {
		oneWay := func(out, _ Effect) time.Duration { return t.delay(out) }
		if t.hold(t.ctx, a, d, oneWay) {
			if e, _, _ := t.effects(a); !e.Stops() {
				t.reportDelayed(b, sent)
				_, _ = t.Transport.WriteToAddress(b, a)
			}
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.delayedPackets--
	})
}

func (t *Transport) reportDelayed(data []byte, sent time.Time) {
	if w, ok := t.Transport.(delayWitness); ok {
		w.Delayed(data, sent)
	}
}

// hold blocks for the delay d on the links to and from the node at an address. If the faults change meanwhile, it waits
// no longer than their new delay. It returns false if ctx ends first.
func (t *Transport) hold(ctx context.Context, a member.Address, d time.Duration, delay func(out, in Effect) time.Duration) bool {
	changed := t.table.changed.Next()
	for d > 0 {
		due := time.Now().Add(d)
		select {
		case <-ctx.Done():
			return false
		case <-time.After(d):
			return true
		case <-changed:
		}
		changed = t.table.changed.Next()
		out, in, _ := t.effects(a)
		d = min(time.Until(due), delay(out, in))
	}
	return true
}

// happens returns true at random, with the given probability.
func (t *Transport) happens(probability float64) bool {
	if probability == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rand.Float64() < probability
}

// delay returns the random delay of one packet.
func (t *Transport) delay(e Effect) time.Duration {
	if e.Jitter == 0 {
		return e.Delay
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return e.Delay - e.Jitter + time.Duration(t.rand.Int64N(int64(2*e.Jitter)+1))
}

// streamDelay returns the random delay of bytes on a stream. Each loss of the bytes makes the delay longer,
// because TCP sends them again after a timeout.
func (t *Transport) streamDelay(e Effect, timeout time.Duration) time.Duration {
	d := t.delay(e)
	for d < MaxDelay && t.happens(e.Drop) {
		d += timeout
		timeout *= 2
	}
	return min(d, 2*MaxDelay)
}

// DialTimeout does the same as DialAddressTimeout, for a caller that knows only the address of the node.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(member.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements member.Transport. While either direction is cut, it waits for the end of the cut, and
// fails only after the timeout, because a node behind a cut does not refuse connections.
func (t *Transport) DialAddressTimeout(a member.Address, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	if !t.awaitHeal(ctx, a) {
		return nil, errDialTimeout
	}
	out, in, _ := t.effects(a)
	roundTrip := func(out, in Effect) time.Duration {
		return t.streamDelay(out, synTimeout) + t.streamDelay(in, synTimeout)
	}
	if !t.hold(ctx, a, roundTrip(out, in), roundTrip) {
		return nil, errDialTimeout
	}
	if t.ctx.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: net.ErrClosed}
	}
	deadline, _ := ctx.Deadline()
	c, err := t.Transport.DialAddressTimeout(a, max(time.Until(deadline), time.Millisecond))
	if err != nil {
		return nil, err
	}
	return t.newConn(c, a), nil
}

var errDialTimeout = &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}

// Shutdown implements member.Transport. It also breaks the streams that this node has dialled.
func (t *Transport) Shutdown() error {
	t.mu.Lock() // so that no goroutine starts after Wait has begun
	t.stop(syscall.ECONNRESET)
	t.mu.Unlock()
	t.running.Wait()
	return t.Transport.Shutdown()
}
