package member

import (
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

// arrivals records when this node first saw each member's current process. pushPullFilter uses it to recognize leaves
// that predate a restart.
type arrivals struct {
	window time.Duration // how long memberlist remembers a dead node

	mu     sync.Mutex
	byName map[string]arrival
}

type arrival struct {
	incarnation uint64
	at          time.Time
}

func (a *arrivals) observe(e serf.MemberEvent) {
	now := time.Now().Round(0) // wall time, because the monotonic clock stops while a laptop sleeps
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range e.Members {
		incarnation, _ := strconv.ParseUint(m.Tags["inc"], 16, 64)
		last, isKnown := a.byName[m.Name]
		switch {
		case e.Type == serf.EventMemberReap:
			delete(a.byName, m.Name)
		case !isKnown || last.incarnation != incarnation:
			a.byName[m.Name] = arrival{incarnation, now}
		}
	}
}

// isRecent reports whether m's process arrived within the window.
func (a *arrivals) isRecent(m Member) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, isKnown := a.byName[m.Name]
	if !isKnown || last.incarnation != m.Incarnation {
		return true // its event is still queued
	}
	return time.Since(last.at) < a.window
}
