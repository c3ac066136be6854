package watch

import (
	"context"
	"log/slog"
	"time"
)

// NewLocalHub returns a hub for in-process nodes. Their events need no reordering, so it keeps no log and passes each
// one straight to deliver, with the hub locked. Use [Hub.Follow] instead of Run and Read.
func NewLocalHub(deliver func(*Event)) *Hub {
	h := &Hub{Log: slog.New(slog.DiscardHandler)}
	h.reset(time.Time{})
	h.merger.isOpen = true
	h.merger.deliver = deliver
	h.WantDetails() // always on, so that the viewer's choice of subject can't affect the run
	return h
}

// Follow streams s into a hub from [NewLocalHub] until ctx is done or the process exits.
func (h *Hub) Follow(ctx context.Context, s Source) {
	h.awaitSnapshot(s.Host)
	h.follow(ctx, s)
}
