package peer

import (
	"errors"
	"maps"
	"sync"
	"time"

	"parking/node/core/credential"
)

const minPause, maxPause = 4 * time.Second, 30 * time.Second

// Strangers has the addresses of former members at which a node with another cookie has answered. That node logs each
// call as a refused connection, so the pause between two calls doubles up to maxPause. The zero value has no address.
type Strangers struct {
	mu     sync.Mutex
	pauses map[string]pause
}

type pause struct {
	length time.Duration
	end    time.Time
}

// IsPaused reports whether it is too early to call an address again.
func (s *Strangers) IsPaused(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.pauses[addr].end)
}

// Record stores the result of a call.
func (s *Strangers) Record(addr string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.pauses, func(_ string, p pause) bool { return time.Since(p.end) > maxPause })
	if !errors.Is(err, credential.ErrCookie) {
		delete(s.pauses, addr)
		return
	}
	if s.pauses == nil {
		s.pauses = make(map[string]pause)
	}
	length := min(max(2*s.pauses[addr].length, minPause), maxPause)
	s.pauses[addr] = pause{length, time.Now().Add(length)}
}

// Forget ends all pauses.
func (s *Strangers) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.pauses)
}
