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
	// laneProtocol is the ALPN name that selects a lane.
	laneProtocol = "parking-lane/1"
	// laneTimeout bounds reading a message once it has begun to arrive, and writing its ack. Idle lanes don't time out.
	laneTimeout = 5 * time.Second
	// maxLaneBuffer is the capacity, in bytes, of the largest buffer that a lane keeps for reuse.
	maxLaneBuffer = 1 << 18
	// laneAck is the byte that acknowledges a message. To reject a message, the receiver closes the lane.
	laneAck = 1
)

// ErrTooLarge is returned by [Lane.Send] for a message that exceeds 4 MiB when encoded.
var ErrTooLarge = errors.New("peer: a message is too large")

// A Lane is a dedicated connection for pushing changes or Raft messages to one peer. Each frame is a four-byte
// big-endian length followed by a [wire.PushRequest]. The peer acknowledges messages in order, except those marked
// Unconfirmed.
//
// Lanes bypass HTTP/2 because an RPC wakes about six goroutines, which takes longer than all the other work for a
// single change.
//
// Carry and Send must not be called concurrently.
type Lane struct {
	conn net.Conn
	buf  []byte
	stop func() bool // unregisters the close on context cancellation
}

// Lane dials a new [Lane] to the peer. timeout is the dial timeout, which is extended on slow links. The lane is closed
// when ctx is done or the Link is closed.
func (l *Link) Lane(ctx context.Context, timeout time.Duration) (*Lane, error) {
	c, err := l.dialTLS(ctx, laneProtocol, timeout)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	return &Lane{conn: c, stop: stop}, nil
}

// Carry sends m and waits for its ack, allowing timeout for each. After an error, the caller must close the lane.
func (l *Lane) Carry(m *wire.PushRequest, timeout time.Duration) error {
	if err := l.Send(m, timeout); err != nil {
		return err
	}
	return l.AwaitAnswer(timeout)
}

// Send sends m without waiting for an ack. Unless m is marked Unconfirmed, the caller must match it with a call to
// [Lane.AwaitAnswer], which may run in another goroutine while more messages are sent.
func (l *Lane) Send(m *wire.PushRequest, timeout time.Duration) error {
	frame := append(l.buf[:0], 0, 0, 0, 0) // leave room for the length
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

// AwaitAnswer waits up to timeout for the next ack, which means that the peer has handled the oldest outstanding
// message.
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

// Close closes the connection, interrupting any blocked calls.
func (l *Lane) Close() {
	l.stop()
	_ = l.conn.Close()
}

// errMalformed distinguishes a protocol violation from a broken connection.
var errMalformed = errors.New("a malformed message on a lane")

type laneReceiver struct {
	conn net.Conn
	r    *bufio.Reader
	body bytes.Buffer
}

// serve delivers and acknowledges messages until the sender closes the lane or an error occurs. The caller must close
// the connection.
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
	// The length is untrusted, so grow the buffer only as data arrives.
	if _, err := io.CopyN(&l.body, l.r, int64(n)); err != nil {
		return nil, fmt.Errorf("a message that breaks off: %w", err)
	}
	m := &wire.PushRequest{}
	if err := proto.Unmarshal(l.body.Bytes(), m); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return m, nil
}
