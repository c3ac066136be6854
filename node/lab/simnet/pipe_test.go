package simnet_test

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/simnet"
)

// A pipe must deliver each write at its scheduled time, but never out of order. Its buffer is bounded, and reading must
// free the space.
func TestPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 10
		p := simnet.NewPipe(size, func() <-chan struct{} { return nil })
		for round := range 20 {
			began := time.Now()
			for i, delay := range []time.Duration{2, 1, 4, 3, 5} {
				if _, err := p.Write([]byte{byte(i), byte(round)}, began.Add(delay*time.Second)); err != nil {
					t.Fatal(err)
				}
			}
			p.SetWriteDeadline(time.Now())
			if _, err := p.Write([]byte("more"), began); err == nil {
				t.Errorf("round %d: a full pipe takes more", round)
			}
			p.SetWriteDeadline(time.Time{})
			for i, want := range []time.Duration{2, 2, 4, 4, 5} {
				var b [3]byte
				n, err := p.Read(b[:])
				at := time.Since(began)
				if err != nil {
					t.Errorf("round %d: reading part %d: got %v after %v, want no error", round, i, err, at)
					continue
				}
				if part := []byte{byte(i), byte(round)}; !bytes.Equal(b[:n], part) {
					t.Errorf("round %d: reading part %d: got the bytes %v, want %v", round, i, b[:n], part)
				}
				if at != want*time.Second {
					t.Errorf("round %d: part %d arrived after %v, want %v", round, i, at, want*time.Second)
				}
			}
		}
		p.End(fmt.Errorf("the end"), time.Now().Add(time.Second))
		for range 2 {
			if _, err := p.Read(make([]byte, 1)); err == nil || err.Error() != "the end" {
				t.Errorf("after the end: %v", err)
			}
		}
	})
}
