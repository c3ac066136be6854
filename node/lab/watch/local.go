package watch

import (
	"context"
	"log/slog"
	"time"
)

// NewLocalHub returns a hub for nodes that run in this process. Their events are in order already, so the hub calls
// deliver with each event at once, and keeps no log. Call Follow for each node, and neither Run nor Read.
func NewLocalHub(deliver func(*Event)) *Hub {
	h := &Hub{Log: slog.New(slog.DiscardHandler)}
	h.reset(time.Time{})
	h.merger.isOpen = true
	h.merger.deliver = deliver
	h.WantDetails() // a run must not depend on what its viewer looks at
	return h
}

// Follow adds the events of a process to a local hub until ctx ends or the process has ended.
func (h *Hub) Follow(ctx context.Context, s Source) {
	h.awaitSnapshot(s.Host)
	h.follow(ctx, s)
}
