package page

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"time"
)

const (
	// maxStreams limits concurrent event streams, and therefore open pages.
	maxStreams = 100
	// writeTimeout is how long a browser may take to accept a response or a batch of events before it is disconnected.
	writeTimeout = 10 * time.Second
	// heartbeatInterval is how often an idle stream sends a heartbeat, which lets the page detect a dead connection.
	heartbeatInterval = time.Second
	// IdleTimeout is how long the page counts as in use after the last browser disconnects. Browsers throttle timers in
	// background tabs, so a reconnect can take up to a minute.
	IdleTimeout = 2 * time.Minute
)

// pageField matches a node's login URL in a snapshot, and captures everything before the query that holds the key.
var pageField = regexp.MustCompile(`("page":"[^"?]*)\?[^"]*"`)

// writeHeartbeat sends the server's time. It uses a named event because SSE clients drop comments. Those that don't know
// the name ignore it.
func writeHeartbeat(w io.Writer) error {
	_, err := fmt.Fprintf(w, "event: heartbeat\ndata: {\"kind\":\"heartbeat\",\"at\":%d}\n\n", time.Now().UnixMilli())
	return err
}

// streamEvents streams the cluster's events as server-sent events. A slow reader is disconnected, and can resume from
// the last ID it received.
func (s *Server) streamEvents(w http.ResponseWriter, r *http.Request) {
	session := s.Info().Session
	if shown := r.URL.Query().Get("session"); shown != "" && shown != session {
		http.Error(w, "this page shows an earlier session; reload it", http.StatusGone)
		return
	}
	select {
	case s.streams <- struct{}{}:
		s.opened.Send()
		defer func() {
			s.MarkUsed()
			<-s.streams
		}()
	default:
		http.Error(w, fmt.Sprintf("%d pages are already open; close one", maxStreams), http.StatusServiceUnavailable)
		return
	}
	// A standard SSE client sends the last ID in a header, while the page uses the query. With neither, the stream starts
	// with a snapshot.
	lastID := cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("after"))
	after, _ := strconv.ParseUint(lastID, 10, 64)
	hub := s.Cluster().Hub()
	out := http.NewResponseController(w)
	read := hub.Read
	if r.URL.Query().Has("after") {
		read = hub.ReadWithPast // replay what the page has missed
	}
	if r.URL.Query().Has("details") {
		release := hub.WantDetails()
		defer release()
	}
	leave := hub.Join()
	defer leave()
	hasKey := s.hasKey(r)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // disable nginx's response buffering
	err := writeHeartbeat(w)                  // confirms the connection right away
	for err == nil && out.Flush() == nil {
		reading, stop := context.WithTimeout(r.Context(), heartbeatInterval)
		lines, _ := read(reading, after) // fails only when the context is done
		stop()
		if r.Context().Err() != nil || s.Info().Session != session {
			return
		}
		// A pass can be revoked in mid-stream.
		if !hasKey && !s.hasPass(r) {
			return
		}
		s.extendWriteDeadline(w)
		if len(lines) == 0 {
			err = writeHeartbeat(w)
		}
		for _, l := range lines {
			if !hasKey {
				// Redact the nodes' keys. A viewer who saw one would still have access after the pass was revoked.
				l.JSON = pageField.ReplaceAll(l.JSON, []byte(`$1"`))
			}
			if _, err = fmt.Fprintf(w, "id: %d\ndata: %s\n\n", l.ID, l.JSON); err != nil {
				return
			}
			after = l.ID
		}
	}
}
