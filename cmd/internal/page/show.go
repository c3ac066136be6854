package page

import (
	"net/http"

	"parking/repl"
)

// Presenter is an optional interface for a [Cluster] that plays a session as a slide show.
type Presenter interface {
	// Next plays the step on the given slide. It does nothing if another viewer got there first. text is the viewer's
	// prediction, if the slide asks for one.
	Next(slide int, text string)
	// SkipTo fast-forwards until watch.Slide.Shown reaches shown.
	SkipTo(shown int)
}

// serveNext advances the slide show.
func (s *Server) serveNext(w http.ResponseWriter, r *http.Request) {
	var req struct {
		Slide  int
		Text   string
		SkipTo int
	}
	if !readRequest(w, r, &req, `invalid request: expected {"slide": NUMBER} in UTF-8`) {
		return
	}
	presenter, ok := s.Cluster().(Presenter)
	if !ok {
		writeError(w, http.StatusConflict, `no session is playing here; run "parking demo --ui" to play one`)
		return
	}
	if req.SkipTo > 0 {
		presenter.SkipTo(req.SkipTo)
	} else {
		presenter.Next(req.Slide, req.Text)
	}
	writeJSON(w, http.StatusOK, repl.PageReply{OK: true})
}
