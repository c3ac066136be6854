package peer

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

func callAtOnce(ctx context.Context, link *Link, count int) []error {
	errs := make([]error, count)
	var calls sync.WaitGroup
	for i := range errs {
		calls.Go(func() { errs[i] = call(ctx, link) })
	}
	calls.Wait()
	return errs
}

// Concurrent calls must share a single dial and its outcome.
func TestCallsShareOneDial(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
		defer link.Close()
		for _, err := range callAtOnce(t.Context(), link, 10) {
			if !errors.Is(err, ErrDial) {
				t.Errorf("without a process, a call gets %v", err)
			}
		}
		s.start(certify(t, "k", "gary", 1))
		impatient, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		if err := call(impatient, link); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a call that ends during the dial gets %v", err)
		}
		if err := errors.Join(callAtOnce(t.Context(), link, 10)...); err != nil {
			t.Error(err)
		}
		if dials := s.network.Dials(); dials != 2 {
			t.Errorf("%d dials, want one that failed and one that succeeded", dials)
		}
	})
}

// When slow calls use up a connection's streams, further calls must open another connection instead of queueing.
func TestFullConnection(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		const slow, count = time.Second, 400 // the HTTP/2 server allows 250 streams per connection
		s.digest = func(context.Context) error { time.Sleep(slow); return nil }
		s.start(certify(t, "k", "gary", 1))
		link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
		defer link.Close()
		for range 2 {
			begin := time.Now()
			if err := errors.Join(callAtOnce(t.Context(), link, count)...); err != nil || time.Since(begin) >= 2*slow {
				t.Errorf("the calls took %v: %v", time.Since(begin), err)
			}
		}
		if open := s.countOpen(larry); open < 2 || open > 4 {
			t.Errorf("%d connections are open for %d calls", open, count)
		}
	})
}
