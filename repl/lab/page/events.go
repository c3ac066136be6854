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
	// maxStreams is the maximum number of pages that receive events from a server at the same time.
	maxStreams = 100
	// If a browser takes longer than writeTimeout to receive an answer or new events, the server closes the connection.
	writeTimeout = 10 * time.Second
	// heartbeatInterval is the longest time in which a stream sends nothing. A page that hears nothing for longer knows
	// that its connection is dead, and connects again.
	heartbeatInterval = time.Second
	// idleTimeout is how long a page counts as used after its last browser has gone. A hidden page that has lost its
	// connection needs up to a minute to connect again, because browsers slow down its timers.
	idleTimeout = 2 * time.Minute
)

// pageField matches the address of a node's page in a snapshot. The group is the part before the key.
var pageField = regexp.MustCompile(`("page":"[^"?]*)\?[^"]*"`)

// writeHeartbeat sends the time of this host. It is a server-sent event with a name of its own, because scripts in a
// browser cannot see comments. Programs that do not know this name ignore the event.
func writeHeartbeat(w io.Writer) error {
	_, err := fmt.Fprintf(w, "event: heartbeat\ndata: {\"kind\":\"heartbeat\",\"at\":%d}\n\n", time.Now().UnixMilli())
	return err
}

// streamEvents sends the events of all nodes to a browser as server-sent events. A browser that reads too slowly
// loses its connection. It then connects again, and sends the number of the last event that it received.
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
	// When the browser reconnects on its own, it sends the number of the last event in a header. When the script of the
	// page reconnects, it sends the number in the address. Without a number, the stream begins with a snapshot.
	lastID := cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("after"))
	after, _ := strconv.ParseUint(lastID, 10, 64)
	hub := s.Cluster().Hub()
	out := http.NewResponseController(w)
	read := hub.Read
	if r.URL.Query().Has("after") {
		read = hub.ReadWithPast // the page wants to know what it has missed
	}
	if r.URL.Query().Has("details") {
		release := hub.WantDetails()
		defer release()
	}
	leave := hub.Join()
	defer leave()
	hasKey := s.hasKey(r)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx holds the events back
	err := writeHeartbeat(w)                  // tells the page that it is connected
	for err == nil && out.Flush() == nil {
		reading, stop := context.WithTimeout(r.Context(), heartbeatInterval)
		lines, _ := read(reading, after) // the only error is the end of the context
		stop()
		if r.Context().Err() != nil || s.Info().Session != session {
			return
		}
		if !hasKey && !s.hasPass(r) {
			return
		}
		s.extendWriteDeadline(w)
		if len(lines) == 0 {
			err = writeHeartbeat(w)
		}
		for _, l := range lines {
			if !hasKey {
				l.JSON = pageField.ReplaceAll(l.JSON, []byte(`$1"`))
			}
			if _, err = fmt.Fprintf(w, "id: %d\ndata: %s\n\n", l.ID, l.JSON); err != nil {
				return
			}
			after = l.ID
		}
	}
}
