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

	"parking/node/member"
	"parking/node/wait"
)

const (
	// TCP's minimum retransmission timeouts for data and for a SYN. They double with each further loss (RFC 6298).
	retransmitTimeout = 200 * time.Millisecond
	synTimeout        = time.Second
	// maxDelayedPackets bounds memory use. Excess packets are dropped, as by a full buffer.
	maxDelayedPackets = 1 << 14
)

// A Transport applies a [Table]'s faults to the packets that a node sends and the streams that it dials. Both endpoints
// therefore need to know of a fault; until they do, a [Guard] enforces cuts on inbound traffic.
//
// The effect matches a packet filter's (a test in scripts compares the two), except that a one-way cut stalls both
// directions of a stream immediately. Real TCP keeps delivering the other way for a while, so an RPC might still execute.
// Either way, the caller never learns the result.
type Transport struct {
	member.Transport
	self   string
	table  *Table
	nameAt func(addr string) string
	ctx    context.Context // cancelled by Shutdown; parent of every conn's context
	stop   context.CancelCauseFunc

	mu             sync.Mutex
	rand           *rand.Rand
	delayedPackets int
	running        sync.WaitGroup
}

// Witness is an optional interface through which the wrapped transport observes packets that are dropped on sending.
type Witness interface {
	Dropped(packet []byte, to member.Address)
}

// delayWitness is an optional interface that tells the wrapped transport when delayed data was originally sent. Delayed
// is called just before the data is written to the transport or one of its streams.
type delayWitness interface {
	Delayed(data []byte, sent time.Time)
}

// Wrap returns a Transport for the node self that applies t's faults to inner. nameAt maps an address to a node name, or
// to "" if it is unknown. The Transport takes ownership of r.
func Wrap(inner member.Transport, self string, t *Table, nameAt func(addr string) string, r *rand.Rand) *Transport {
	w := &Transport{Transport: inner, self: self, table: t, nameAt: nameAt, rand: r}
	w.ctx, w.stop = context.WithCancelCause(context.Background())
	return w
}

// effects returns the combined effects on the links to and from a. If either link is cut, cut is a channel that is closed
// when the table next changes; otherwise it is nil.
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

// awaitHeal blocks while either direction is cut. It returns false if ctx is done first.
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

// WriteTo is like [Transport.WriteToAddress] but looks up the node's name from addr.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, member.Address{Addr: addr})
}

// WriteToAddress sends a packet, which faults may drop, duplicate or delay. A delay doesn't block the caller.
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

// sendDelayed sends b in the background after d, unless the link is cut by then.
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

// hold sleeps for d. Whenever the faults change, it caps the remaining time at a freshly computed delay, so that a heal
// takes effect at once. It returns false if ctx is done first.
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

func (t *Transport) happens(probability float64) bool {
	if probability == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rand.Float64() < probability
}

// delay draws a latency uniformly from Delay ± Jitter.
func (t *Transport) delay(e Effect) time.Duration {
	if e.Jitter == 0 {
		return e.Delay
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return e.Delay - e.Jitter + time.Duration(t.rand.Int64N(int64(2*e.Jitter)+1))
}

// streamDelay draws a latency for stream data. Each simulated loss adds a retransmission timeout, with exponential backoff.
func (t *Transport) streamDelay(e Effect, timeout time.Duration) time.Duration {
	d := t.delay(e)
	for d < MaxDelay && t.happens(e.Drop) {
		d += timeout
		timeout *= 2
	}
	return min(d, 2*MaxDelay)
}

// DialTimeout is like [Transport.DialAddressTimeout] but looks up the node's name from addr.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(member.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream after a simulated handshake round trip. A cut is a black hole: the dial isn't refused,
// but hangs until the cut heals or the timeout expires.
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

// Shutdown resets the streams that this node dialled, discards delayed packets, and shuts down the wrapped transport.
func (t *Transport) Shutdown() error {
	t.mu.Lock() // so that no goroutine starts after Wait has begun
	t.stop(syscall.ECONNRESET)
	t.mu.Unlock()
	t.running.Wait()
	return t.Transport.Shutdown()
}
