//go:build long

package e2e

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// testMarkup checks that plates containing HTML are escaped, both on the page and in the SVG that it saves.
func (c *pageTest) testMarkup() {
	const image, script = `"><img src=x>`, `<script>alert(1)`
	for _, plate := range []string{image, script} {
		c.larry.mustRun("track_entry '" + plate + "' 1")
	}
	c.awaitLots(c.everywhere(strings.Join([]string{image, script, "ABC 123"}, ", ")))
	for _, p := range c.tabs {
		p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("observer.click('larry', %q)", script)))
		p.await("the headline has the plate as text", fmt.Sprintf("observer.headline().includes(%q)", script))
		p.press(kb.Escape)
		// These plates are too long to be accepted, but the page still echoes the command and its error.
		for _, plate := range []string{`<script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`} {
			line := "track_entry '" + plate + "' 1"
			p.press("/", line, kb.Enter)
			p.await("the page shows the refused command", fmt.Sprintf("observer.lastCommand().includes(%q) && observer.lastCommand().includes('error')", line))
		}
		if got := evaluate[int](p, "observer.foreignElements()"); got != 0 {
			p.t.Errorf("the page of %s has %d elements that come from plates", p.server, got)
		}
		texts, elements := parsePicture(p.t, evaluate[string](p, "observer.picture()"))
		if !slices.ContainsFunc(texts, func(s string) bool { return strings.Contains(s, script) }) || slices.Contains(elements, "script") || slices.Contains(elements, "img") {
			p.t.Errorf("the picture of the page of %s has the texts %q and the elements %v", p.server, texts, elements)
		}
	}
	for _, plate := range []string{image, script} {
		c.gary.mustRun("track_exit '" + plate + "' 1")
	}
	c.awaitLots(c.everywhere("ABC 123"))
}

func parsePicture(t testing.TB, picture string) (texts, elements []string) {
	t.Helper()
	for d := xml.NewDecoder(strings.NewReader(picture)); ; {
		token, err := d.Token()
		switch x := token.(type) {
		case xml.StartElement:
			elements = append(elements, x.Name.Local)
		case xml.CharData:
			texts = append(texts, string(x))
		}
		if errors.Is(err, io.EOF) {
			return texts, elements
		}
		if err != nil {
			t.Fatalf("the picture is damaged: %v\n%s", err, picture)
		}
	}
}

// testHistory rewinds to each moment that awaitLots recorded, and checks that the page shows the same lots as it did then.
func (c *pageTest) testHistory() {
	for _, m := range c.moments {
		m.tab.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("parking.go(%v)", m.position)))
		for name, want := range m.nodes {
			m.tab.await(fmt.Sprintf("at an earlier moment, %s has %s", name, want.Vehicles), fmt.Sprintf("observer.node(%q).digest === %q", name, want.Digest))
		}
		for name, got := range m.tab.nodes() {
			if want := m.nodes[name]; !slices.Equal(got.Vehicles, want.Vehicles) || !slices.Equal(got.Marked, want.Marked) || got.Count != want.Count {
				m.tab.t.Errorf("at an earlier moment, the page of %s shows %+v, and had shown %+v", m.tab.server, got, want)
			}
		}
	}
	for _, p := range c.tabs {
		p.press("l")
	}
}

// testKeyboard checks that the page is usable without a mouse.
func (c *pageTest) testKeyboard() {
	p := c.tabs[0]
	p.press("/", `track_entry "KEY 1" 1`, kb.Enter)
	p.await("the vehicle came in", `observer.node('larry').vehicles.includes('KEY 1')`)
	p.send(kb.ArrowUp)
	p.await("the arrow key brings the command back", `document.activeElement.value === 'track_entry "KEY 1" 1'`)

	p.send(kb.Escape) // close the answer panel, in case a multi-line answer opened it

	// The Tab key must reach every visible button, link, input and canvas.
	p.do(chromedp.Evaluate[chromedp.Void]("observer.forgetFocus()"))
	missed := []string{"anything"}
	for presses := 0; len(missed) > 0 && presses < 300; presses++ { // recheck after every press, since new buttons can appear
		p.send(kb.Tab)
		evaluate[bool](p, "observer.noteFocus()")
		missed = evaluate[[]string](p, "observer.unfocused()")
	}
	if len(missed) > 0 {
		p.t.Errorf("the tab key does not reach %s", strings.Join(missed, ", "))
	}
	if hidden := evaluate[[]string](p, "observer.invisibleFocus"); len(hidden) > 0 {
		p.t.Errorf("the focus is invisible on %s", strings.Join(hidden, ", "))
	}

	p.do(chromedp.Focus(chromedp.ID("pause")))
	p.send(kb.Enter)
	p.await("Enter presses the button", "parking.mode === 'still'")
	p.press("l", " ")
	p.await("the space bar stops the time", "parking.mode === 'still'")
	p.press("l")
	p.await("L returns to the present", "parking.mode === 'live'")
	// Rewind until the latest change is the arrival of "KEY 1". One step may not be enough, since nodes also make
	// changes of their own.
	if !p.stepBack("parking.pointer.latestMark.plate === 'KEY 1'") {
		p.t.Error("the page has no mark for KEY 1")
	}
	p.press(kb.Enter)
	p.await("Enter follows the latest change", `parking.followed && observer.headline().includes('KEY 1')`)
	p.press(kb.Escape)
	p.await("Escape ends that", "!parking.followed")
	p.press("l")
	p.press("?")
	p.await("the question mark shows the keys", "document.querySelector(':popover-open')?.innerText.includes('Space')")
	p.press(kb.Escape)
	p.await("Escape closes the panel", "!document.querySelector(':popover-open')")
	for _, x := range []struct {
		command string
		faults  int
	}{{"link larry<>gary cut", 1}, {"heal larry<>gary", 0}} {
		p.do(chromedp.Focus(chromedp.CSS(`.node[data-node="larry"]`)))
		p.send("c", kb.Enter)
		p.await("the page runs "+x.command, fmt.Sprintf("observer.lastCommand().includes(%q) && parking.history.faults.size === %d", x.command, x.faults))
	}
}

func (c *pageTest) testWidths() {
	p := c.tabs[0]
	for _, width := range []int64{400, 1024, 1440} {
		p.do(chromedp.EmulateViewport(width, 900))
		p.await(fmt.Sprintf("the page is %d pixels wide", width), fmt.Sprintf("innerWidth === %d && observer.outside().length === 0", width))
	}
}

// testReload checks that the pages survive a reload. Logging in redirects to a URL without the access key, so the
// page must have stored it.
func (c *pageTest) testReload() {
	for _, p := range c.tabs {
		p.do(chromedp.Reload())
		p.await("the page shows the nodes", "observer.nodes().length > 0")
		if strings.Contains(evaluate[string](p, "location.href"), "key") {
			p.t.Error("the address bar shows the key")
		}
	}
	c.awaitLots(map[*pageNode]string{c.larry: "ABC 123, G 1, H 1, KEY 1, L 1, L 2, TWICE", c.gary: "ABC 123, G 1, H 1, KEY 1, L 1, L 2, TWICE"})
}

// testServerDeath kills gary while its page is open. Another node must take over serving the page, so that the same tab
// shows gary as dead and keeps its history.
func (c *pageTest) testServerDeath() {
	p := c.tabs[1]
	c.larry.mustRun(`track_exit "G 1" 1`)
	p.await("the vehicle left", "!observer.node('gary').vehicles.includes('G 1')")
	c.larry.mustRun("kill-node gary")
	p.await("another node serves the page, which shows that gary is dead", "!document.querySelector('#served').innerText.includes('gary') && observer.node('gary').isDead")
	p.stepBackTo("the vehicle is in the lot", "observer.node('gary').vehicles.includes('G 1')")
	c.larry.mustRun(`track_exit "H 1" 1`)
	c.awaitLots(map[*pageNode]string{c.larry: "ABC 123, KEY 1, L 1, L 2, TWICE"})
}

// testSilentServer pauses gary while its page is open. A paused process keeps its port, so no other node can take over
// the page. The page must say that gary isn't responding, and link to larry's page.
func (c *pageTest) testSilentServer() {
	p := c.tabs[1]
	c.larry.mustRun("pause gary")
	p.await("the page says that gary does not answer", "document.querySelector('[role=alert]').innerText.includes('gary, which serves this page, is not responding')")
	p.do(chromedp.Click(chromedp.CSS("[role=alert] a")))
	p.await("the page of larry opens", "document.querySelector('#served').innerText.includes('served by larry') && observer.node('larry')")
	c.larry.mustRun("resume gary")
	p.do(chromedp.Navigate(c.gary.address))
	p.await("the page of gary works again", "document.querySelector('#served').innerText.includes('served by gary') && observer.node('gary')")
}
