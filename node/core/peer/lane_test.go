package peer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot/wire"
)

// newLane returns a Lane whose receiver calls the handle function for each message, and a channel that delivers the
// receiver's error when it exits.
func newLane(handle func(*wire.PushRequest) error) (*Lane, <-chan error) {
	near, far := net.Pipe()
	served := make(chan error, 1)
	go func() {
		end := laneReceiver{conn: far, r: bufio.NewReader(far)}
		served <- end.serve(context.Background(), &testServer{push: func(_ context.Context, m *wire.PushRequest) error { return handle(m) }})
		far.Close()
	}()
	return &Lane{conn: near, stop: func() bool { return true }}, served
}

// sized returns a message that encodes to exactly size bytes.
func sized(t *testing.T, size int) *wire.PushRequest {
	t.Helper()
	m := &wire.PushRequest{Delta: make([]byte, size)}
	m.Delta = m.Delta[:2*size-proto.Size(m)]
	if got := proto.Size(m); got != size {
		t.Fatalf("a message of %d bytes, want %d", got, size)
	}
	return m
}

// A Lane must carry messages of up to maxMessage bytes and reject larger ones. It must also survive long idle periods,
// and acknowledge every message not marked Unconfirmed.
func TestLaneCarriesMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var received []*wire.PushRequest
		l, served := newLane(func(m *wire.PushRequest) error {
			received = append(received, m)
			return nil
		})
		for i, size := range []int{10, maxLaneBuffer, 10, maxLaneBuffer + 1, 10, maxMessage, 10} {
			m := sized(t, size)
			m.Delta[0] = byte(i)
			if err := l.Carry(m, time.Second); err != nil {
				t.Fatalf("message %d of %d bytes: %v", i, size, err)
			}
			if len(received) != i+1 || !bytes.Equal(received[i].GetDelta(), m.GetDelta()) {
				t.Fatalf("message %d of %d bytes did not arrive unchanged", i, size)
			}
			if cap(l.buf) > 2*maxLaneBuffer {
				t.Errorf("after a message of %d bytes, the lane keeps %d", size, cap(l.buf))
			}
			time.Sleep(time.Hour)
		}
		if err := l.Carry(sized(t, maxMessage+1), time.Second); !errors.Is(err, ErrTooLarge) {
			t.Errorf("a message that is too large: %v", err)
		}
		for range 3 {
			if err := l.Send(&wire.PushRequest{Unconfirmed: true}, time.Second); err != nil {
				t.Error(err)
			}
		}
		if err := l.AwaitAnswer(time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the other node acknowledges an unconfirmed message: %v", err)
		}
		if err := l.Carry(&wire.PushRequest{}, time.Second); err != nil || len(received) != 11 {
			t.Errorf("after that, %d messages have arrived, %v", len(received), err)
		}
		l.Close()
		if err := <-served; err != nil {
			t.Errorf("the other end ends with %v", err)
		}
	})
}

// Carry must fail if the receiver refuses the message or doesn't acknowledge it in time.
func TestLaneReportsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refusal := errors.New("no")
		l, served := newLane(func(*wire.PushRequest) error { return refusal })
		if err := l.Carry(&wire.PushRequest{}, time.Second); err == nil {
			t.Error("a refused message counts as delivered")
		}
		if err := <-served; !errors.Is(err, refusal) {
			t.Errorf("the other end ends with %v", err)
		}
		if err := l.Carry(&wire.PushRequest{}, time.Second); err == nil {
			t.Error("a message on a broken lane counts as delivered")
		}
		l.Close()
		began := time.Now()
		l, served = newLane(func(*wire.PushRequest) error {
			time.Sleep(time.Minute)
			return nil
		})
		if err := l.Carry(&wire.PushRequest{}, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("a message without an answer: %v after %v", err, time.Since(began))
		}
		l.Close()
		<-served
	})
}
