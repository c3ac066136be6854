//go:build long

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/emulation"
)

// smallWindows holds the viewport sizes of a laptop at 150% zoom, phones in landscape, a tablet in portrait, and the
// narrowest phone.
var smallWindows = [][2]int64{{911, 433}, {844, 390}, {760, 320}, {568, 320}, {768, 1024}, {320, 568}}

// cramped is a JavaScript expression that lists whatever is too small or out of reach in free play or a lesson. Sizes
// are in CSS pixels.
const cramped = `(() => {
	const { rows, left, right, unit } = parking.area, problems = observer.outside().map(name => name + ' is too wide');
	for (const button of document.querySelectorAll('#time button, #deck button, #suggestion button, #show footer button')) {
		button.scrollIntoView({ block: 'center' });
		problems.push(...observer.covered([button]).map(name => name + ' is covered'));
	}
	const wantAtLeast = (least, what, size) => size < least && problems.push(what + ' has ' + size.toFixed(1) + ' px, want ' + least);
	wantAtLeast(18, 'a row', rows[0].height * unit);
	wantAtLeast(55, 'the time axis', (right - left) * unit);
	wantAtLeast(55, 'the list of speeds', document.querySelector('#speed').offsetWidth);
	wantAtLeast(7, 'a plate', parseFloat(getComputedStyle(document.querySelector('.vehicle b')).fontSize));
	if (parking.show.slide) wantAtLeast(70, 'the slide', document.querySelector('#show .explanation').clientHeight);
	return problems;
})()`

// The site must work in small windows and with forced colours, and must not make screen readers repeat its loading message.
func testSiteDisplays(t *testing.T, dir string) {
	browser, home := startBrowser(t), startClassHost(t, dir).plain
	t.Run("small free play", func(t *testing.T) {
		p := openSite(t, browser, home+"play.html")
		evaluate[any](p, `parking.prompt.run('larry', 'isolate larry')`)
		p.await("the picture shows the cut", `parking.area.rows.some(row => row.isCutOff)`)
		evaluate[any](p, `parking.pause(true); parking.mode = 'still'`) // reveals all the playback controls
		p.checkWindows(smallWindows, cramped)
	})
	t.Run("small lesson", func(t *testing.T) {
		p := openSite(t, browser, home+"lesson-1.html")
		evaluate[any](p, `parking.show.jump(parking.show.slide.slides + 1)`)
		p.await("the lesson is over", `parking.show.slide?.outcome && document.querySelector('.vehicle')`)
		p.checkWindows(smallWindows, cramped)
	})
	t.Run("small story", func(t *testing.T) {
		p := openAddress(t, browser, "the site", home+"#step=6")
		p.awaitText("h1", "The copies merge")
		p.checkWindows(append(smallWindows, [2]int64{600, 560}), `(box => [
			box('.lots').width < 220 ? 'the picture is ' + box('.lots').width + ' px wide, want 220' : [],
			box('#text').bottom > box('#controls').top ? 'the buttons cover the text' : [],
		].flat())(selector => document.querySelector(selector).getBoundingClientRect())`)
	})
	t.Run("forced colours", func(t *testing.T) { testForcedColours(openSite(t, browser, home+"lesson-1.html")) })
	t.Run("announcements", func(t *testing.T) { testAnnouncements(openSite(t, browser, home+"play.html")) })
}

// checkWindows evaluates a JavaScript expression at each window size. The expression returns a list of problems, each
// of which fails the test.
func (p *tab) checkWindows(sizes [][2]int64, problems string) {
	p.t.Helper()
	for _, size := range sizes {
		p.resize(size)
		for _, problem := range evaluate[[]string](p, problems) {
			p.t.Errorf("at %d x %d: %s", size[0], size[1], problem)
		}
	}
}

func testForcedColours(p *tab) {
	p.playSlide()
	p.do(call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "forced-colors", Value: "active"},
	}}))
	p.await("the colours are forced", `matchMedia('(forced-colors: active)').matches && document.querySelector('.space')`)

	for _, selector := range []string{".space", ".lot", "#pause", "#speed", "#help", "#show .forward"} {
		style := fmt.Sprintf(`getComputedStyle(document.querySelector(%q))`, selector)
		if got := evaluate[string](p, style+".borderTopStyle"); got != "solid" {
			p.t.Errorf("with forced colours, the border of %s is %q, want solid", selector, got)
		}
	}
}

// Progress updates must not rewrite the ARIA live region if its text is unchanged, or a screen reader would announce it
// each time.
func testAnnouncements(p *tab) {
	got := evaluate[int](p, `(() => {
		const changes = new MutationObserver(() => {});
		changes.observe(document.querySelector('#loading'), { childList: true, characterData: true, subtree: true });
		for (const share of [.1, .2, .3]) parking.stream.receive({ task: 'Downloading the nodes', share });
		return changes.takeRecords().length;
	})()`)

	if got != 1 {
		p.t.Errorf("three reports of the same task rewrote the live region %d times, want 1", got)
	}
}
