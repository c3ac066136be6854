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

// maxCommand is the maximum size of a request with a command, in bytes.
const maxCommand = 64 << 10

// serveCommand runs a command on the selected node, or on the node in its prefix.
func (s *Server) serveCommand(w http.ResponseWriter, r *http.Request) {
	var req struct{ Node, Line string }
	if !readRequest(w, r, &req, `invalid request: expected {"node": NAME, "line": COMMAND} in UTF-8`) {
		return
	}
	reply := repl.ExecFromPage(r.Context(), req.Node, req.Line, s.Cluster().ExecOn)
	s.extendWriteDeadline(w)
	writeJSON(w, http.StatusOK, reply)
}

// readRequest reads the JSON document of a request. If it is wrong, readRequest answers with the usage and returns false.
func readRequest(w http.ResponseWriter, r *http.Request, document any, usage string) bool {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCommand))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		writeError(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("the command is too long; the limit is %d bytes", maxCommand))
		return false
	}
	if err != nil {
		return false // the browser has gone
	}
	// Refuse invalid UTF-8. The JSON decoder would replace it, and the node would record another plate than the user
	// meant.
	if !utf8.Valid(body) || json.Unmarshal(body, document) != nil {
		writeError(w, http.StatusBadRequest, usage)
		return false
	}
	return true
}

// extendWriteDeadline lets the browser receive an answer until writeTimeout from now. The HTTP server's own time limit
// begins with the request, so it can be over before a slow command has its answer.
func (s *Server) extendWriteDeadline(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(s.writeTimeout))
}

func writeError(w http.ResponseWriter, status int, why string) {
	writeJSON(w, status, repl.PageReply{Answer: why, Code: lot.Usage})
}

// serveStory answers with a scripted session that repeats what has happened in the cluster. The browser saves the
// answer as a file.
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
