//go:build long

package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// When the free play page opens, its diagram must show the two initial vehicles entering, but not the rest of the
// cluster's setup. Under Raft, a vote message's label must not overlap any other label.
func testReadablePicture(t *testing.T, dir string) {
	browser := startBrowser(t)
	server, _ := serveSite(t, dir, false)
	home := server.URL + "/some/where/play.html"

	p := openSite(t, browser, home)
	p.await("the diagram shows the vehicles, and nothing from the setup", `(({ diagram, history, position, view }) => {
		const inView = history.marks.filter(mark => mark.x <= position && diagram.x(mark.x) > view.left);
		const plates = inView.map(mark => history.changes.get(mark.dots[0]).plate);
		return [...new Set(plates)].join() === 'TAXI,VAN';
	})(parking)`)

	p = p.replace(browser, home+"?ledger=raft")
	evaluate[any](p, `parking.pause(true)`)
	evaluate[bool](p, `!parking.prompt.run('larry', 'isolate larry')`)
	p.await("the buttons have unfolded, which moves Next message", `document.querySelector('#deck').checkVisibility() &&
		document.querySelector('#last .ok')`)
	p.stepUntil("a vote")
	p.await("the vote has a label, which covers no other", `(label => {
		const { labels, view: { unit } } = parking.diagram, origin = document.querySelector('#diagram').getBoundingClientRect();
		const { left, right, top, bottom } = label.getBoundingClientRect();
		const covers = box => left < origin.x + box.right * unit - 1 && right > origin.x + box.left * unit + 1 &&
			top < origin.y + box.bottom * unit - 1 && bottom > origin.y + box.top * unit + 1;
		const hasCaughtUp = parking.edge - parking.position < 1;
		return hasCaughtUp && getComputedStyle(label).visibility === 'visible' && !labels.taken.some(covers);
	})(document.querySelector('.message[title$="a vote"] span'))`)
}

// In lesson 10, harry starts last but is the diagram's top row. The overview below the diagram must order its rows the
// same way.
func testOverviewOrder(t *testing.T, dir string) {
	server, _ := serveSite(t, dir, false)
	p := openSite(t, startBrowser(t), server.URL+"/some/where/lesson-10.html")
	p.playSlide()

	p.await("the overview's top line begins after its bottom line", `(({ lines, height }) => {
		const startOf = y => lines.getContext('2d').getImageData(0, y * lines.height / height, lines.width, 1).data.findIndex(Boolean);
		return startOf(height - 7) >= 0 && startOf(7) > startOf(height - 7);
	})(parking.overview)`)
}

func (p *tab) stepUntil(what string) {
	p.t.Helper()
	for !evaluate[bool](p, `parking.stream.state.messages.some(m => m.what === '`+what+`')`) {
		p.stepToMessage()
	}
}

// Typing the command that a slide is about to run must count as clicking Next. If it were recorded as the student's own
// command, "Resume the lesson" would discard it.
func testTypedStep(t *testing.T, dir string) {
	server, _ := serveSite(t, dir, false)
	p := openSite(t, startBrowser(t), server.URL+"/some/where/lesson-10.html")
	p.playSlide()
	p.playSlide()
	p.await("the slide waits for TAXI", `parking.show.canPlay && parking.show.slide.command === 'track_entry TAXI 1'`)

	p.do(chromedp.Focus(chromedp.ID("line")))
	p.send("track_entry TAXI 1", kb.Enter)

	p.awaitText("#show .played", "2 of 3 spaces free")
	p.playSlide()
	p.await("the lesson goes on, and the run has no command", `parking.show.slide.command === 'isolate gary' &&
		parking.stream.state.inputs.every(input => input.kind === 'next')`)
}
