//go:build long

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// testSiteWrite covers write.html, where learners write a merge function and the page searches for a counterexample.
func testSiteWrite(t *testing.T, dir string) {
	t.Run("algorithms", func(t *testing.T) { runNodeTests(t, "write.test.mjs", dir) })
	t.Run("phone", func(t *testing.T) { testWritingOnPhone(t, dir) })
	t.Run("without scripts", func(t *testing.T) {
		html := readRepoFile(t, "cmd/site/static/write.html")
		for _, id := range []string{"code", "attack", "reset"} {
			tag := regexp.MustCompile(`<\w+ id="` + id + `"[^>]*>`).FindString(html)
			if !strings.Contains(tag, " disabled") {
				t.Errorf("before its scripts have loaded, write.html has #%s as %q, want it disabled", id, tag)
			}
		}
	})
	t.Run("lesson", func(t *testing.T) {
		server, _ := serveSite(t, dir, false)
		p := openSite(t, startBrowser(t), server.URL+"/some/where/lesson-5.html")
		const link = `document.querySelector('#show a[href="write.html#list"]')`
		for evaluate[bool](p, `!parking.show.slide?.outcome && !`+link) {
			p.playSlide()
			p.await("the page has drawn the slide", `parking.show.shown === parking.show.slide`)
		}
		p.await("a slide links to the task", link)
	})
}

// attack enters code in the editor and clicks "Attack". The result must be on screen, with the given outcome and words.
func (p *tab) attack(code, outcome, words string) {
	p.t.Helper()
	evaluate[bool](p, `(code => !void (code.focus(), code.select()))(document.querySelector('#code'))`)
	p.send(code)
	p.click("Attack")
	p.await("the attack has ended", `document.querySelector('[data-outcome]')`)
	got := evaluate[string](p, `(result => result.dataset.outcome + ' ' + result.innerText)(document.querySelector('[data-outcome]'))`)
	if !strings.HasPrefix(got, outcome) || !strings.Contains(got, words) {
		p.t.Errorf("got %s\nwant %s with %q", got, outcome, words)
	}
	p.await("the result is on the screen, and nothing is too wide", `document.documentElement.scrollWidth <= innerWidth &&
		(box => box.top >= 0 && box.bottom <= innerHeight)(document.querySelector('#result h2').getBoundingClientRect())`)
}

// wantNoOutcome checks that the page passes no verdict, and that its result starts with note, or is empty if note is.
func (p *tab) wantNoOutcome(after, note string) {
	p.t.Helper()
	if got := evaluate[string](p, `document.querySelector('#outcome').dataset.outcome ?? ''`); got != "" {
		p.t.Errorf("after %s, data-outcome is %q, want none", after, got)
	}
	got := evaluate[string](p, `document.querySelector('#result').textContent`)
	if note == "" && got != "" {
		p.t.Errorf("after %s, the result says %q, want nothing", after, got)
	}
	if !strings.HasPrefix(got, note) {
		p.t.Errorf("after %s, the result says %q, want it to start with %q", after, got, note)
	}
}

func (p *tab) awaitLots(states string, cars int) {
	p.t.Helper()
	p.await(fmt.Sprintf("the lots show %s and %d cars", states, cars), fmt.Sprintf(`document.querySelectorAll('.car').length === %d &&
		[...document.querySelectorAll('#states .shown pre')].map(state => state.textContent).join(' ') === %q`, cars, states))
}

func testWritingOnPhone(t *testing.T, dir string) {
	address, _ := serveSiteSlowly(t, dir) // stall the WebAssembly download forever, since this page must work without it
	p := openAddress(t, startBrowser(t), "the site", address+"/write.html#list")
	p.do(chromedp.EmulateViewport(390, 700))
	p.awaitText("#goal", "the plates in the lot")
	first := evaluate[string](p, `document.querySelector('#code').value`)
	answer := evaluate[string](p, `document.querySelector('#answer').textContent`)

	p.attack(first, "broken", "Broken in 4 steps: larry lists a car that has left")
	p.awaitLots(`["TAXI"] ["TAXI"]`, 2)
	p.click("TAXI leaves at larry")
	p.awaitLots(`[] ["TAXI"]`, 1)
	p.checkStoryAccessibility()
	p.click("Play again")
	p.awaitLots(`["TAXI"] []`, 1)
	p.awaitLots(`["TAXI"] ["TAXI"]`, 2)
	p.writeCode("// a repair")
	p.wantNoOutcome("editing broken code", "You have changed the code")
	p.awaitLots(`["TAXI"] ["TAXI"]`, 2)

	// These cases need a real browser, which can locate a syntax error and interrupt an infinite loop.
	inLine5 := func(text string) string { return strings.Replace(first, "return [...state, plate];", text, 1) }
	p.attack(inLine5("return [...state, plate;"), "error", "Line 5 has a syntax error")
	p.attack(inLine5("return [“TAXI”];"), "error", "Line 5 has a syntax error: it has curly quotes")
	p.attack(inLine5("if (plate) {"), "error", "The code ends too early, on line 15")
	p.attack(inLine5("while (true);"), "error", "enter didn’t finish")
	p.attack(inLine5(`throw new Error("<b>x</b>");`), "error", "enter fails on line 5: <b>x</b>")
	p.checkStoryAccessibility()

	// A long counterexample must fit on screen, with its list of steps scrolled to the current one.
	p.emulateStoryTheme("light") // also turns on reduced motion, so the page skips to the last step
	p.attack(strings.Replace(answer, "new Set([...mine.removed, ...theirs.removed])", "mine.removed, ...theirs.removed", 1),
		"broken", "Your merge is not idempotent")
	p.await("the last step is current, and visible in a short list", `(list => {
		const outer = list.getBoundingClientRect(), last = list.querySelector('li:last-child [aria-current]').getBoundingClientRect();
		return outer.height < innerHeight / 2 && last.bottom <= outer.bottom + 1 && document.querySelector('#states').offsetHeight < 400;
	})(document.querySelector('#steps'))`)

	p.attack(answer, "kept", "3 nodes: every story of up to 6 steps")
	p.awaitText("#result table", "without tombstones58 bytes")
	p.checkStoryAccessibility()

	evaluate[bool](p, `!document.querySelector('#result a[href="#last-space"]').click()`)
	p.await("the next task has no result yet", `!document.querySelector('[data-outcome]')`)
	doorkeeper := strings.Replace(evaluate[string](p, `document.querySelector('#answer').textContent`),
		"Math.ceil((spaces - rank) / nodes.length)", "rank ? 0 : spaces", 1)
	p.attack(doorkeeper, "kept", "larry is the only gatekeeper")
	mergeEditor.write(p, "while (true);")
	p.wantNoOutcome("editing code that has survived", "")
	p.click("Attack")
	p.awaitText("#result", "Attacking…")
	mergeEditor.write(p, doorkeeper)
	p.wantNoOutcome("editing code during an attack", "")

	p.load(chromedp.Reload())
	p.await("a reload keeps the code", fmt.Sprintf(`document.querySelector('#code').value === %q`, doorkeeper))
	evaluate[bool](p, `!void (location.hash = '#list')`)
	p.await("each task keeps its own code", fmt.Sprintf(`document.querySelector('#code').value === %q`, answer))
	evaluate[bool](p, `(localStorage['parking write count'] = '// mine', location.hash = '#count', true)`)
	p.await("the page opens code that the release b7a98d17 has stored", `document.querySelector('#code').value === '// mine'`)
	p.wantClean()
}
