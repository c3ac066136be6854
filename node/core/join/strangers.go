package join

import (
	"errors"
	"maps"
	"sync"
	"time"

	"parking/node/core/credential"
)

// strangers has the addresses of former members at which a node with another cookie has answered. That node logs each
// call as a refused connection, so the pause between two calls doubles up to maxRetry. The zero value has no address.
type strangers struct {
	mu     sync.Mutex
	pauses map[string]pause
}

type pause struct {
	length time.Duration
	end    time.Time
}

// isPaused reports whether it is too early to call an address again.
func (s *strangers) isPaused(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.pauses[addr].end)
}

// record stores the result of a call.
func (s *strangers) record(addr string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.pauses, func(_ string, p pause) bool { return time.Since(p.end) > maxRetry })
	if !errors.Is(err, credential.ErrCookie) {
		delete(s.pauses, addr)
		return
	}
	if s.pauses == nil {
		s.pauses = make(map[string]pause)
	}
	length := min(2*max(s.pauses[addr].length, recallInterval), maxRetry)
	s.pauses[addr] = pause{length, time.Now().Add(length)}
}

// forget ends all pauses.
func (s *strangers) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.pauses)
}
