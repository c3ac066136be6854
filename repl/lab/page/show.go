package page

import (
	"net/http"

	"parking/repl"
)

// A Presenter is a Cluster whose process plays a session for the viewers of the page.
type Presenter interface {
	// Next plays the step on the slide with this number. If another viewer has played this step already, Next does
	// nothing. If the slide asks for a prediction, text is the viewer's prediction.
	Next(slide int, text string)
	// SkipTo plays all steps without waiting, until the session has reached the slide with this value of watch.Slide.Shown.
	SkipTo(shown int)
}

// serveNext plays the next step of a session, because a viewer has read the slide, or all steps up to a later slide.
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
