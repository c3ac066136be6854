package fault

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/wait"
)

// maxPipeSize bounds the bytes in flight in each direction. Like a socket buffer, a full pipe blocks the writer.
const maxPipeSize = 4 << 20

// A conn applies link faults to both directions of a stream that this node dialled. As in TCP, packet loss shows up as
// retransmission delay. A cut in either direction stalls the stream. It survives the cut if we wrote nothing meanwhile;
// otherwise those bytes are lost, and the stream is reset when the cut heals.
//
// I/O goes straight to the underlying connection until a fault has to hold data back. That direction then goes through
// a pipe for good.
type conn struct {
	net.Conn
	transport    *Transport
	to           member.Address
	out, in      *simnet.Pipe
	sending      atomic.Bool // writes go through out
	receiving    atomic.Bool // reads go through in
	following    atomic.Bool // followHeals has started its goroutine
	hasLostBytes atomic.Bool // data was discarded during a cut

	ctx    context.Context // done when the stream ends; its cause is the error for Read and Write
	cancel context.CancelCauseFunc
}

func (t *Transport) newConn(inner net.Conn, a member.Address) net.Conn {
	c := &conn{Conn: inner, transport: t, to: a}
	c.ctx, c.cancel = context.WithCancelCause(t.ctx)
	c.out = simnet.NewPipe(maxPipeSize, func() <-chan struct{} { return nil })
	c.in = simnet.NewPipe(maxPipeSize, c.blocked)
	context.AfterFunc(c.ctx, func() {
		c.in.Close(context.Cause(c.ctx))
		c.out.Close(context.Cause(c.ctx))
		_ = inner.Close()
	})
	return c
}

// followHeals starts a goroutine, once, that reschedules queued data whenever the faults change. Otherwise data delayed by
// a healed fault would hold up everything behind it.
func (c *conn) followHeals() {
	t := c.transport
	changed := t.table.changed.Next()
	c.startOnce(&c.following, func() {
		for wait.Until(c.ctx, changed) {
			changed = t.table.changed.Next()
			out, in, _ := t.effects(c.to)
			c.out.Hasten(time.Now().Add(t.streamDelay(out, retransmitTimeout)))
			c.in.Hasten(time.Now().Add(t.streamDelay(in, retransmitTimeout)))
		}
	})
}

// startOnce sets started and runs f in a goroutine, unless started is already set or the Transport has shut down.
func (c *conn) startOnce(started *atomic.Bool, f func()) {
	t := c.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil && !started.Swap(true) {
		t.running.Go(f)
	}
}

// blocked returns nil if reads may proceed, or else a channel that is closed when it's worth checking again.
func (c *conn) blocked() <-chan struct{} {
	if c.hasLostBytes.Load() {
		return make(chan struct{}) // block until the reset closes the pipe
	}
	_, _, cut := c.transport.effects(c.to)
	return cut
}

// resetAfterCut resets the connection as soon as the cut heals. Failing the next write wouldn't be enough, because a
// reader may be waiting for a response to the lost bytes.
func (c *conn) resetAfterCut() {
	if c.transport.awaitHeal(c.ctx, c.to) {
		c.cancel(syscall.ECONNRESET)
	}
}

func (c *conn) Write(b []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	out, _, cut := c.transport.effects(c.to)
	switch {
	case cut != nil || c.hasLostBytes.Load():
		c.startOnce(&c.hasLostBytes, c.resetAfterCut)
		return len(b), nil
	case !c.sending.Load() && !out.delaysStreams():
		return c.Conn.Write(b)
	}
	c.startOnce(&c.sending, c.writeLoop)
	c.followHeals()
	due := time.Now().Add(c.transport.streamDelay(out, retransmitTimeout))
	return c.out.Write(b, due)
}

// writeLoop copies data from c.out to the network as it comes due.
func (c *conn) writeLoop() {
	buf := make([]byte, 32<<10)
	for {
		n, err := c.out.Read(buf)
		_, _, cut := c.transport.effects(c.to)
		if n > 0 {
			if cut != nil || c.hasLostBytes.Load() {
				c.startOnce(&c.hasLostBytes, c.resetAfterCut)
			} else {
				c.transport.reportDelayed(buf[:n], c.out.WrittenAt())
				_, err = c.Conn.Write(buf[:n])
			}
		}
		if err != nil {
			c.cancel(err)
			return
		}
	}
}

func (c *conn) Read(b []byte) (int, error) {
	if c.canBypassPipe() {
		n, err := c.Conn.Read(b)
		if c.canBypassPipe() {
			return n, err
		}
		c.queueReceived(b[:n], err) // a fault was injected while we were blocked
	}
	c.startOnce(&c.receiving, c.readLoop)
	c.followHeals()
	return c.in.Read(b)
}

func (c *conn) canBypassPipe() bool {
	_, in, _ := c.transport.effects(c.to)
	return !c.receiving.Load() && !in.delaysStreams() && c.blocked() == nil && c.ctx.Err() == nil
}

// queueReceived queues the result of a network read with the inbound delay. It reports whether to keep reading.
func (c *conn) queueReceived(b []byte, err error) bool {
	_, in, _ := c.transport.effects(c.to)
	due := time.Now().Add(c.transport.streamDelay(in, retransmitTimeout))
	if len(b) > 0 {
		if _, err := c.in.Write(b, due); err != nil {
			return false
		}
	}
	if err == nil || os.IsTimeout(err) {
		return true
	}
	c.in.End(err, due)
	return false
}

// readLoop copies data from the network to c.in. It clears the socket's read deadline, which the pipe enforces instead.
func (c *conn) readLoop() {
	buf := make([]byte, 32<<10)
	for {
		_ = c.Conn.SetReadDeadline(time.Time{})
		n, err := c.Conn.Read(buf)
		if !c.queueReceived(buf[:n], err) {
			return
		}
	}
}

// Close fails reads immediately, but lets delayed writes drain in the background.
func (c *conn) Close() error {
	if !c.sending.Load() {
		c.cancel(net.ErrClosed)
		return nil
	}
	c.receiving.Store(true) // send later reads to the closed pipe
	c.in.Close(net.ErrClosed)
	_ = c.Conn.SetReadDeadline(time.Unix(1, 0)) // interrupt a Read that is blocked on the network
	c.out.End(net.ErrClosed, time.Now())
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.SetReadDeadline(t)
	if c.receiving.Load() {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.SetWriteDeadline(t)
	return c.Conn.SetWriteDeadline(t)
}
