package fault

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"parking/node/core/wait"
	"parking/node/lab/simnet"
	"parking/node/member"
)

// maxPipeSize limits the bytes that are on their way in one direction of a slow stream. Writers wait while the pipe is
// full, as they do with the buffer of a socket.
const maxPipeSize = 4 << 20

// A conn applies the faults of a link to a stream that this node has dialled. If the link delays packets, the bytes of
// the stream arrive late. If the link loses packets, the bytes also arrive late, because TCP sends lost bytes again.
// While either direction is cut, nothing arrives. If this node writes to the stream during a cut, the stream breaks at
// the end of the cut, because those bytes are gone. A stream without such writes continues after the cut.
//
// Without faults, a conn reads and writes directly. After the first delay or cut, each direction goes through a pipe,
// which holds the bytes back.
type conn struct {
	net.Conn
	transport    *Transport
	to           member.Address
	out, in      *simnet.Pipe
	sending      atomic.Bool // set when writes begin to use a pipe instead of the network
	receiving    atomic.Bool // set when reads begin to use a pipe instead of the network
	following    atomic.Bool // set when either direction begins to use a pipe
	hasLostBytes atomic.Bool // this node has written during a cut, so bytes are missing in the stream

	ctx    context.Context         // ends with the stream; context.Cause returns the error for readers and writers
	cancel context.CancelCauseFunc // ends the stream at once
}

// newConn wraps the stream inner, which this node has dialled to the node at address a.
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

// followHeals makes the bytes in the pipes wait only for the faults that remain after a heal. Otherwise all later bytes
// would wait behind them.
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

// startOnce sets started and runs f in a goroutine, unless started was set before or the node has shut down.
func (c *conn) startOnce(started *atomic.Bool, f func()) {
	t := c.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil && !started.Swap(true) {
		t.running.Go(f)
	}
}

// blocked returns nil if readers can read now. While a cut stops the stream, it returns a channel that closes when
// readers should try again.
func (c *conn) blocked() <-chan struct{} {
	if c.hasLostBytes.Load() {
		return make(chan struct{}) // nothing arrives any more, so readers wait until the pipe closes
	}
	_, _, cut := c.transport.effects(c.to)
	return cut
}

// resetAfterCut waits until both directions are healed, and then resets the connection. It does not wait for the next
// write, because a reader may be waiting for an answer to the lost bytes.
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

// writeLoop writes the bytes from the pipe to the network when their delay has passed.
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
	if c.isDirect() {
		n, err := c.Conn.Read(b)
		if c.isDirect() {
			return n, err
		}
		c.queueReceived(b[:n], err) // a fault has begun during the read
	}
	c.startOnce(&c.receiving, c.readLoop)
	c.followHeals()
	return c.in.Read(b)
}

// isDirect reports whether Read reads from the network, and not from the pipe.
func (c *conn) isDirect() bool {
	_, in, _ := c.transport.effects(c.to)
	return !c.receiving.Load() && !in.delaysStreams() && c.blocked() == nil && c.ctx.Err() == nil
}

// queueReceived puts the result of a network read into the pipe. It reports false at the end of the stream.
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

// readLoop reads from the network into the pipe until the end of the stream. It removes the deadline of the
// connection, because the pipe applies the deadlines of readers.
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

// Close implements net.Conn. After Close, the conn still sends the written bytes that a fault delays.
func (c *conn) Close() error {
	if !c.sending.Load() {
		c.cancel(net.ErrClosed)
		return nil
	}
	c.receiving.Store(true) // from now on, Read returns the error of the pipe
	c.in.Close(net.ErrClosed)
	_ = c.Conn.SetReadDeadline(time.Unix(1, 0)) // wakes a Read that is waiting for the network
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
