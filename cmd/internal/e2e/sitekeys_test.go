//go:build long

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func testSiteKeys(t *testing.T, dir string) {
	browser, home := startBrowser(t), startClassHost(t, dir).plain
	t.Run("panels", func(t *testing.T) { testPanelsKeepKeys(openSite(t, browser, home+"lesson-1.html")) })
	t.Run("clicker", func(t *testing.T) { testClicker(openSite(t, browser, home+"lesson-1.html")) })
	t.Run("menus", func(t *testing.T) { testClickerOverMenus(openSite(t, browser, home+"lesson-1.html")) })
	t.Run("controls", func(t *testing.T) { testControlsKeepKeys(openSite(t, browser, home+"play.html")) })
	t.Run("layouts", func(t *testing.T) { testKeyboardLayouts(openSite(t, browser, home+"play.html")) })
}

func (p *tab) focus(selector string) {
	p.t.Helper()
	p.await(selector+" takes the focus", fmt.Sprintf(`(e => (e.focus(), e === document.activeElement))(document.querySelector(%q))`, selector))
}

func (p *tab) awaitFocus(selector string) {
	p.t.Helper()
	p.await("the focus is on "+selector, fmt.Sprintf(`document.activeElement.matches(%q)`, selector))
}

// isShortcut dispatches a keydown with the given KeyboardEvent fields to the focused element, and reports whether the
// page called preventDefault.
func (p *tab) isShortcut(fields string) bool {
	p.t.Helper()
	return evaluate[bool](p, `!document.activeElement.dispatchEvent(
		new KeyboardEvent('keydown', { bubbles: true, cancelable: true, `+fields+` }))`)
}

func testPanelsKeepKeys(p *tab) {
	p.playSlide()
	for _, panel := range []string{"exercise", "reading", "link"} {
		p.focus("#openmenu")
		p.send(kb.Enter)
		p.focus("#menu [popovertarget=" + panel + "]")
		p.send(kb.Enter)
		p.awaitFocus("#" + panel + " *")
		for _, key := range []string{"PageDown", "PageUp", "1", " "} {
			if p.isShortcut(fmt.Sprintf("key: %q", key)) {
				p.t.Errorf("the page took %q from the open panel #%s, want it left alone", key, panel)
			}
		}
		p.send(kb.Escape)
		p.awaitFocus("#openmenu")
	}

	p.enterVehicle("BUS")
	p.focus("#goback")
	p.send(kb.Enter)
	p.focus("#moments li button")
	p.send(kb.Enter)
	p.awaitRun()
	p.awaitFocus("#time button")

	evaluate[any](p, `parking.show.jump(parking.show.slide.slides + 1)`)
	p.await("the lesson is over", `parking.show.slide?.outcome`)
	p.focus("#practise")
	p.send(kb.Enter, kb.Tab)
	p.awaitFocus("#session")
	p.send(kb.Tab, kb.Enter)
	p.await("the check has ended", `parking.companion.isChecking && parking.show.slide?.outcome`)
	p.awaitFocus("#show .explanation")
}

func testClicker(p *tab) {
	p.await("the slide waits", `parking.show.canPlay`)
	shown := evaluate[int](p, `parking.show.slide.shown`)
	p.focus("#line")
	p.send("members", kb.Enter)
	p.await("a long answer is open", `document.querySelector('#answer:popover-open')`)
	p.awaitFocus("#line")

	p.send(kb.PageDown)

	p.await("the next slide has replaced the answer",
		fmt.Sprintf(`parking.show.slide.shown > %d && !document.querySelector(':popover-open')`, shown))
}

// The clicker must turn slides over the help and the menus, except when they need its keys for scrolling.
func testClickerOverMenus(p *tab) {
	p.playSlide()
	for _, panel := range []string{"#guide", "#headings", "#menu"} {
		for _, c := range []struct {
			height, scrollTop int64
			key               string
			want              bool
		}{
			{1440, 0, "PageUp", true},
			{120, 0, "PageUp", true},
			{120, 0, "PageDown", false},
			{120, 9999, "PageUp", false},
			{120, 9999, "PageDown", true},
		} {
			p.resize([2]int64{1280, c.height})
			evaluate[any](p, fmt.Sprintf(`(e => { e.showPopover(); e.scrollTop = %d; })(document.querySelector(%q))`, c.scrollTop, panel))
			if got := p.isShortcut(fmt.Sprintf("key: %q", c.key)); got != c.want {
				p.t.Errorf("%s over %s, scrolled to %d in a window %d px high: isShortcut = %t, want %t",
					c.key, panel, c.scrollTop, c.height, got, c.want)
			}
			p.send(kb.Escape)
		}
	}
}

func testControlsKeepKeys(p *tab) {
	p.focus("#speed")
	for _, key := range []string{" ", "ArrowLeft", "l"} {
		if p.isShortcut(fmt.Sprintf("key: %q", key)) {
			p.t.Errorf("the page took %q from the focused list of speeds, want it left alone", key)
		}
	}

	// Send only pointerdown, since a real click would open the native dropdown, which a test can't close reliably.
	evaluate[any](p, `document.querySelector('#speed').dispatchEvent(new PointerEvent('pointerdown', { bubbles: true }))`)
	p.send(" ")
	p.await("Space pauses after a click on the list", `parking.isStopped`)

	p.click("Menu")
	p.click("Link")
	p.click("Close")
	p.awaitFocus("#openmenu")
	p.send(" ")
	p.await("Space resumes after a panel has returned the focus", `!parking.isStopped && !document.querySelector(':popover-open')`)

	p.focus(".node")
	p.send("c")
	p.await("a cut has begun", `parking.cutter.from`)
	p.do(chromedp.Focus(chromedp.ID("line")))
	if p.isShortcut(`key: 'Enter'`) {
		p.t.Error("an unfinished cut took Enter from the prompt, want it left alone")
	}
}

func testKeyboardLayouts(p *tab) {
	for _, c := range []struct {
		name, focus, fields string
		want                bool
	}{
		{"L with Caps Lock", "#diagram", `key: 'L', code: 'KeyL'`, true},
		{"Russian key in the place of L", "#diagram", `key: 'д', code: 'KeyL'`, true},
		{"Thai vowel sign in the place of N", "#diagram", `key: '\u0e37', code: 'KeyN'`, true},
		{"Dvorak's L", "#diagram", `key: 'l', code: 'KeyP'`, true},
		{"Dvorak's B in the place of N", "#diagram", `key: 'b', code: 'KeyN'`, false},
		{"Latin Ç in the place of L", "#diagram", `key: 'ç', code: 'KeyL'`, false},
		{"Russian key in the prompt", "#line", `key: 'д', code: 'KeyL'`, false},
		{"Ctrl-C on a node", ".node", `key: 'c', code: 'KeyC', ctrlKey: true`, false},
		{"Greek key in the place of C, on a node", ".node", `key: 'ψ', code: 'KeyC'`, true},
	} {
		p.focus(c.focus)
		if got := p.isShortcut(c.fields); got != c.want {
			p.t.Errorf("%s: taken as a shortcut: got %v, want %v", c.name, got, c.want)
		}
	}
}
