package peer

import (
	"errors"
	"maps"
	"sync"
	"time"

	"parking/node/core/credential"
)

const (
	minBackoff = 4 * time.Second
	maxBackoff = 30 * time.Second
)

// Strangers backs off exponentially from addresses where a former member has been replaced by a node with a different
// cookie, because that node logs every attempt as a refused connection. The zero value is ready to use.
type Strangers struct {
	mu       sync.Mutex
	backoffs map[string]backoff
}

type backoff struct {
	delay time.Duration
	until time.Time
}

// IsPaused reports whether it is too soon to dial addr again.
func (s *Strangers) IsPaused(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.backoffs[addr].until)
}

// Record notes the outcome of an RPC to addr. A cookie mismatch starts or doubles the backoff, and any other outcome
// clears it.
func (s *Strangers) Record(addr string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.backoffs, func(_ string, b backoff) bool { return time.Since(b.until) > maxBackoff })
	if !errors.Is(err, credential.ErrCookie) {
		delete(s.backoffs, addr)
		return
	}
	if s.backoffs == nil {
		s.backoffs = make(map[string]backoff)
	}
	delay := min(max(2*s.backoffs[addr].delay, minBackoff), maxBackoff)
	s.backoffs[addr] = backoff{delay, time.Now().Add(delay)}
}

// Forget clears all backoffs.
func (s *Strangers) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.backoffs)
}
