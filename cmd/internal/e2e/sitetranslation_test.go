//go:build long

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// translateScript fakes a browser's page translation. It puts ¤ in front of each text node that isn't marked
// translate="no", and returns the original texts.
const translateScript = `(() => {
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), texts = [];
	for (let node; node = walker.nextNode();) {
		if (!/\w/.test(node.data) || node.parentElement.closest('[translate=no], script, noscript')) continue;
		const where = node.parentElement.closest('code, kbd, pre, samp, textarea, dt, #last > span, .step') ? 'code: ' : '';
		texts.push(where + node.data.trim());
		node.data = '¤' + node.data;
	}
	return texts;
})()`

// verbatimText matches text that must not be translated: code, prompts, commands, and bare plates or node names.
var verbatimText = regexp.MustCompile(`^code: |^(larry|gary|harry)(>| \d+$|$)|^(TAXI|VAN|WHITE)$|^track_entry|start NAME`)

func testSiteTranslation(t *testing.T, dir string) {
	browser, home := startBrowser(t), startClassHost(t, dir).plain
	t.Run("lesson", func(t *testing.T) {
		p := openSite(t, browser, home+"lesson-1.html")
		for !evaluate[bool](p, `!!(parking.show.slide?.command && document.querySelector('.step .answer'))`) {
			p.playSlide()
		}
		p.click("Pause")
		p.awaitText("#pause", "Play")

		p.translate()
		evaluate[any](p, `parking.render()`)

		p.wantTranslated("#headline h1", "#show .forward", "#pause", ".node .state", "#actions b")
		p.click("¤Play")
		p.await("a changed text replaces its translation", `document.querySelector('#pause').textContent === 'Pause'`)
	})
	t.Run("free play", func(t *testing.T) {
		p := openSite(t, browser, home+"play.html")
		p.focus("#line")
		p.send("members", kb.Enter)
		p.await("the answer is open", `document.querySelector('#answer:popover-open')`)
		for _, subject := range []string{"", "dots", "failure detection"} {
			p.chooseSubject(subject)
			evaluate[any](p, `parking.render()`)
			p.translate()
		}
		evaluate[any](p, `parking.pointer.tip.write({ what: 'Type “start NAME”.' })`)
		p.translate()
	})
	t.Run("story", func(t *testing.T) {
		p := openAddress(t, browser, "the site", home+"#step=2")
		p.await("the story shows a command", `document.querySelector('#commands samp')`)

		p.translate()
		evaluate[any](p, `dispatchEvent(new Event('hashchange'))`)
		p.await("the story is recorded", `document.querySelectorAll('#dots i').length === 14`)

		p.wantTranslated("h1", "#text", "#status p")
	})
	t.Run("write", func(t *testing.T) {
		p := mergeEditor.open(t, browser, home)
		p.click("Attack")
		p.await("the attack has ended", `document.querySelector('[data-outcome]')`)

		p.translate()
		evaluate[any](p, `document.querySelector('#reset').dispatchEvent(new Event('blur'))`)

		p.wantTranslated("#reset")
	})
}

// translate runs translateScript, and fails the test if it changed anything matching verbatimText. Students have to
// type those words or find them in the diagram.
func (p *tab) translate() {
	p.t.Helper()
	for _, text := range evaluate[[]string](p, translateScript) {
		if verbatimText.MatchString(text) {
			p.t.Errorf(`translating the page changed %q, want it marked translate="no"`, text)
		}
	}
}

func (p *tab) wantTranslated(selectors ...string) {
	p.t.Helper()
	for _, selector := range selectors {
		got := evaluate[string](p, fmt.Sprintf(`document.querySelector(%q).textContent`, selector))
		if !strings.HasPrefix(got, "¤") {
			p.t.Errorf("after an update that changed nothing, %s says %q, want the translation", selector, got)
		}
	}
}
