package page

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
	"unicode/utf8"

	"parking/lot"
	"parking/repl"
)

// maxCommand limits the size of a request body, in bytes.
const maxCommand = 64 << 10

// serveCommand runs a line from the page's prompt. A node prefix in the line overrides the selected node.
func (s *Server) serveCommand(w http.ResponseWriter, r *http.Request) {
	var req struct{ Node, Line string }
	if !readRequest(w, r, &req, `invalid request: expected {"node": NAME, "line": COMMAND} in UTF-8`) {
		return
	}
	reply := repl.ExecFromPage(r.Context(), req.Node, req.Line, s.Cluster().ExecOn)
	s.extendWriteDeadline(w)
	writeJSON(w, http.StatusOK, reply)
}

// readRequest decodes a JSON body into document and reports whether it succeeded. It writes any error response itself,
// using usage as the message for a malformed body.
func readRequest(w http.ResponseWriter, r *http.Request, document any, usage string) bool {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCommand))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		writeError(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("the command is too long; the limit is %d bytes", maxCommand))
		return false
	}
	if err != nil {
		return false // the client has disconnected
	}
	// The JSON decoder would silently replace invalid UTF-8, and the node would record the wrong plate.
	if !utf8.Valid(body) || json.Unmarshal(body, document) != nil {
		writeError(w, http.StatusBadRequest, usage)
		return false
	}
	return true
}

// extendWriteDeadline restarts the write timeout. http.Server's own runs from the start of the request, so a slow
// command or an event stream would outlast it.
func (s *Server) extendWriteDeadline(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(s.writeTimeout))
}

func writeError(w http.ResponseWriter, status int, why string) {
	writeJSON(w, status, repl.PageReply{Answer: why, Code: lot.Usage})
}

// serveStory serves [Cluster.Story] as a download.
func (s *Server) serveStory(w http.ResponseWriter, r *http.Request) {
	text, err := s.Cluster().Story(r.Context())
	s.extendWriteDeadline(w)
	switch {
	case errors.Is(err, lot.Unreachable):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	case err != nil:
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="story.park"`)
	_, _ = io.WriteString(w, text)
}
