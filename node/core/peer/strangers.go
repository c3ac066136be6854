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

// Strangers has the addresses of former members at which a node with another cookie has answered. That node logs each
// call as a refused connection, so the pause between two calls doubles up to maxBackoff. The zero value has no address.
type Strangers struct {
	mu       sync.Mutex
	backoffs map[string]backoff
}

type backoff struct {
	delay time.Duration
	until time.Time
}

// IsPaused reports whether it is too early to call an address again.
func (s *Strangers) IsPaused(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.backoffs[addr].until)
}

// Record stores the result of a call.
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

// Forget ends all pauses.
func (s *Strangers) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.backoffs)
}
