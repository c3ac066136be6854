//go:build long

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// windowSizes are the viewports that the page must support, from a phone to a projector.
var windowSizes = [][2]int64{{400, 800}, {768, 1024}, {1024, 768}, {1280, 720}, {1366, 768}, {1440, 900}, {1920, 1080}, {2560, 1440}}

// The live page must stay readable and usable at every window size, through joins, a partition and a crash.
func TestPageLayout(t *testing.T) {
	t.Parallel()
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			browser, start := startBrowser(t), openPageGroup(t, ledger)
			larry := start("larry")
			p := openTab(t, browser, larry)
			evaluate[any](p, "observer.watchButtons()")
			p.checkLayout("larry runs alone")
			gary, harry := start("gary"), start("harry")
			p.await("the page shows three nodes", "observer.nodes().length === 3")
			for _, plate := range []string{"ABC 123", "KLM 42"} {
				gary.mustRun(fmt.Sprintf("track_entry %q 1", plate))
			}
			p.await("larry has two vehicles", "observer.node('larry').vehicles.length === 2")
			p.checkLayout("three nodes run")

			harry.mustReach("partition larry | gary harry")
			for _, plate := range []string{"2FAST4U", "HARRY 1"} {
				harry.mustRun(fmt.Sprintf("track_entry %q 2", plate))
				// Ignore the outcome: under Raft, larry is in the minority and can't admit a vehicle.
				larry.outcome(fmt.Sprintf("track_entry %q 1", strings.Replace(plate, "HARRY", "LARRY", 1)))
			}
			p.await("harry has four vehicles", "observer.node('harry').vehicles.length === 4")
			p.await("larry misses the others", "!['running', 'follows gary', 'follows harry'].includes(observer.node('larry').state)")
			p.checkLayout("the network is cut")

			harry.mustReach("heal")
			p.await("all have the same vehicles", "new Set(observer.nodes().map(node => node.digest)).size === 1")
			evaluate[any](p, "parking.prompt.run('gary', 'verdict')")
			p.await("the page shows the verdict", "document.querySelector('#verdict').checkVisibility()")
			p.checkLayout("the verdict is there")

			larry.mustRun("kill-node harry")
			p.await("harry is dead", "observer.node('harry').isDead")
			p.checkLayout("harry is dead")
			if covered := evaluate[[]string](p, "[...observer.everCovered]"); len(covered) > 0 {
				t.Errorf("while the nodes came and went, something lay for a moment on %s", strings.Join(covered, ", "))
			}
		})
	}
}

// The picture's minimum height grows with the number of nodes, but must not push the prompt out of a laptop's window.
func TestPageFitsWholeClass(t *testing.T) {
	t.Parallel()
	p := openTab(t, startBrowser(t), openPageGroup(t, "crdt")("larry"))
	evaluate[any](p, `const sheet = new CSSStyleSheet();
		sheet.replaceSync('#stage { --nodes: 28 !important; }');
		document.adoptedStyleSheets.push(sheet)`)

	for _, size := range [][2]int64{{1280, 600}, {1366, 650}} {
		p.resize(size)
		if got := evaluate[int](p, "document.documentElement.scrollHeight - innerHeight"); got != 0 {
			t.Errorf("with room for 28 nodes at %d x %d, the page scrolls by %d px, want 0", size[0], size[1], got)
		}
	}
}

// When a session is presented with --step, the diagram, the reason for a failed step and the controls for the next step
// must all be visible without scrolling, at every window size.
func TestLayoutOfShow(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	stdin, keyboard, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer keyboard.Close()
	d := startPageDemoWith(t, stdin, "--stay", "--step", sessionFile(t, "# A talk.\n\n# A node starts.\nstart larry\nlarry> spaces\n   wrong\nlarry> read\n"))
	p := openAddress(t, browser, "parking demo", d.address)
	for _, step := range []struct{ command, part string }{{"spaces", ".text"}, {"read", ".failure"}} {
		p.await("the page waits before "+step.command, fmt.Sprintf("parking.show.canPlay && parking.show.slide.command === %q", step.command))
		p.checkLayout("before " + step.command)
		for _, size := range windowSizes {
			p.do(chromedp.EmulateViewport(size[0], size[1]))
			parts := "#headline h1, #diagram, .lot, #show .forward, #show .next, #show " + step.part
			p.await(fmt.Sprintf("before %s, %d x %d: the window shows %s", step.command, size[0], size[1], parts),
				fmt.Sprintf("%q.split(', ').every(observer.isInWindow)", parts))
		}
		p.send(kb.PageDown)
	}
	p.await("the session is over", "parking.show.slide.outcome")
	p.wantClean()
}

func (p *tab) resize(size [2]int64) {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(size[0], size[1]))
	p.await("the window has its size", fmt.Sprintf("innerWidth === %d && innerHeight === %d", size[0], size[1]))
	// The page notices its new size in the first frame, and redraws in the second.
	evaluate[any](p, "new Promise(drawn => requestAnimationFrame(() => requestAnimationFrame(drawn)))")
}

// checkLayout checks that, at every window size, each node's lot is on screen, no button is covered and no text is cut
// off. It then checks accessibility.
func (p *tab) checkLayout(situation string) {
	p.t.Helper()
	for _, size := range windowSizes {
		p.resize(size)
		if !evaluate[bool](p, `observer.nodes().every(({ name }) => observer.isInWindow('.lot[data-node="' + name + '"]'))`) {
			p.t.Errorf("%s, %d x %d: the first screen does not show all lots", situation, size[0], size[1])
		}
		if covered := evaluate[[]string](p, "observer.covered()"); len(covered) > 0 {
			p.t.Errorf("%s, %d x %d: something lies on %s", situation, size[0], size[1], strings.Join(covered, ", "))
		}
		if cut := evaluate[[]string](p, "observer.cutOff()"); len(cut) > 0 {
			p.t.Errorf("%s, %d x %d: there is no room for the whole text of %s", situation, size[0], size[1], strings.Join(cut, ", "))
		}
	}
	p.checkAccessibility(situation)
}

// loadAxe injects the axe-core accessibility checker from the axe.min.js file that $AXE_CORE points to. It returns
// false if the variable is unset.
func (p *tab) loadAxe() bool {
	p.t.Helper()
	file := os.Getenv("AXE_CORE")
	if file == "" {
		return false
	}
	if evaluate[bool](p, "'axe' in window") {
		return true
	}
	axe, err := os.ReadFile(file)
	if err != nil {
		p.t.Fatal(err)
	}
	p.do(chromedp.Evaluate[chromedp.Void](string(axe)))
	return true
}

// checkAccessibility runs axe-core, if available, in both themes.
func (p *tab) checkAccessibility(situation string) {
	p.t.Helper()
	if !p.loadAxe() {
		return
	}
	for _, theme := range []string{"dark", "light"} {
		p.setTheme(theme)
		for _, problem := range evaluate[[]string](p, "observer.checkAccessibility()") {
			p.t.Errorf("%s, in the %s theme: %s", situation, theme, problem)
		}
	}
}
