package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot/wire"
)

const (
	// laneProtocol is the ALPN name of connections that carry pushed changes.
	laneProtocol = "parking-lane/1"
	// laneTimeout limits the time to receive a message after its first byte, and the time to write the answer.
	laneTimeout = 5 * time.Second
	// maxLaneBuffer is the largest buffer, in bytes, that a lane reuses for the next message.
	maxLaneBuffer = 1 << 18
	// laneAck is the byte that acknowledges a message. A node that refuses a message closes the lane instead.
	laneAck = 1
)

// ErrTooLarge means that a message is too large to be sent.
var ErrTooLarge = errors.New("peer: a message is too large")

// A Lane sends new changes to one node, without waiting until that node asks for them. The node acknowledges each
// message, unless the message says that it needs no acknowledgement. Each message is a wire.PushRequest, preceded by
// its length in four big-endian bytes.
//
// A lane has its own connection and does not use HTTP/2, because an HTTP/2 call wakes about six goroutines. That takes
// longer than all other work for a single change. Only one goroutine at a time may call Carry or Send.
type Lane struct {
	conn net.Conn
	buf  []byte
	stop func() bool // after this call, the end of the context no longer closes conn
}

// Lane opens a connection to the other node for pushed changes. It fails if connecting takes longer than timeout. The
// lane closes when ctx ends or the link closes.
func (l *Link) Lane(ctx context.Context, timeout time.Duration) (*Lane, error) {
	c, err := l.dialTLS(ctx, laneProtocol, timeout)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	return &Lane{conn: c, stop: stop}, nil
}

// Carry sends a message and blocks until the other node has handled it. timeout limits the time to send the message,
// and then the time until the answer. After an error the caller must close the lane.
func (l *Lane) Carry(m *wire.PushRequest, timeout time.Duration) error {
	if err := l.Send(m, timeout); err != nil {
		return err
	}
	return l.AwaitAnswer(timeout)
}

// Send sends a message and does not wait for the answer. The caller must call AwaitAnswer once for each message that
// the other node acknowledges. Another goroutine may call AwaitAnswer while this one sends more messages.
func (l *Lane) Send(m *wire.PushRequest, timeout time.Duration) error {
	frame := append(l.buf[:0], 0, 0, 0, 0)
	frame, err := proto.MarshalOptions{}.MarshalAppend(frame, m)
	if err != nil {
		return err
	}
	l.buf = frame
	if cap(frame) > maxLaneBuffer {
		l.buf = nil
	}
	n := len(frame) - 4
	if n > maxMessage {
		return fmt.Errorf("%w: %d bytes, %d at most", ErrTooLarge, n, maxMessage)
	}
	binary.BigEndian.PutUint32(frame, uint32(n))
	if err := l.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err = l.conn.Write(frame)
	return err
}

// AwaitAnswer blocks until the other node has handled the oldest unanswered message, or timeout has passed.
func (l *Lane) AwaitAnswer(timeout time.Duration) error {
	if err := l.conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	var answer [1]byte
	if _, err := io.ReadFull(l.conn, answer[:]); err != nil {
		return fmt.Errorf("no answer on the lane: %w", err)
	}
	if answer[0] != laneAck {
		return fmt.Errorf("the answer %d on a lane", answer[0])
	}
	return nil
}

// Close ends the lane.
func (l *Lane) Close() {
	l.stop()
	_ = l.conn.Close()
}

// errMalformed is the error for a received message that violates the protocol.
var errMalformed = errors.New("a malformed message on a lane")

// A laneReceiver is the receiving end of a lane.
type laneReceiver struct {
	conn net.Conn
	r    *bufio.Reader
	body bytes.Buffer
}

// serve passes each message to a Receiver until the lane ends. After an error the caller must close the connection.
func (l *laneReceiver) serve(ctx context.Context, to Receiver) error {
	for {
		_ = l.conn.SetReadDeadline(time.Time{})
		if _, err := l.r.Peek(1); errors.Is(err, io.EOF) {
			return nil
		}
		_ = l.conn.SetReadDeadline(time.Now().Add(laneTimeout))
		m, err := l.next()
		if err == nil {
			err = to.Receive(ctx, m)
		}
		if err == nil && !m.GetUnconfirmed() {
			_ = l.conn.SetWriteDeadline(time.Now().Add(laneTimeout))
			_, err = l.conn.Write([]byte{laneAck})
		}
		if err != nil {
			return err
		}
	}
}

// next reads one message. It returns errMalformed if the message violates the protocol, and another error if the
// connection breaks.
func (l *laneReceiver) next() (*wire.PushRequest, error) {
	var head [4]byte
	if _, err := io.ReadFull(l.r, head[:]); err != nil {
		return nil, fmt.Errorf("a message that breaks off: %w", err)
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > maxMessage {
		return nil, fmt.Errorf("%w: %d bytes, %d at most", errMalformed, n, maxMessage)
	}
	l.body.Reset()
	if l.body.Cap() > maxLaneBuffer {
		l.body = bytes.Buffer{}
	}
	// Grow the buffer only as data arrives, because the sender may claim any length.
	if _, err := io.CopyN(&l.body, l.r, int64(n)); err != nil {
		return nil, fmt.Errorf("a message that breaks off: %w", err)
	}
	m := &wire.PushRequest{}
	if err := proto.Unmarshal(l.body.Bytes(), m); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return m, nil
}
