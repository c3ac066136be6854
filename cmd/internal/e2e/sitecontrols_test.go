//go:build long

package e2e

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parking/node/testkit"
)

// freePlayControls lists the main controls on the free play page. Each path is a sequence of CSS selectors to press,
// separated by " then ". Alternative paths are separated by " or ". If a control is hidden, the test presses revealedBy
// to make it appear.
var freePlayControls = []struct{ path, revealedBy string }{
	{"#actions > :nth-child(1)", revealButtons},
	{"#actions > :nth-child(2)", revealButtons},
	{"#actions > :nth-child(3)", revealButtons},
	{"#actions > :nth-child(4)", revealButtons},
	{"#actions > :nth-child(5)", revealButtons},
	{"#actions > :nth-child(6)", revealButtons},
	{"#actions > :nth-child(7)", revealButtons},
	{"#stage .node", ""},
	{"#suggestion .primary", ""},
	{"#pause", ""},
	{"#speed", ""},
	{"#step", "#pause"},
	{"#live", "#diagram"},
	{"#diagram", ""},
	{"#overview", revealButtons},
	{"#stage .vehicle", "#subject"},
	{"#stage .message", revealMessage},
	{"#stage .message then [data-action=lose]", revealMessage},
	{"#stage .message:not(.held) then [data-action=hold]", revealMessage},
	{"#stage .message.held then [data-action=release]", "#stage .message then [data-action=hold] or " + revealMessage},
	{"#goback then #moments li button:nth-of-type(1)", "#suggestion .primary"},
	{"#goback then #moments li button:nth-of-type(2)", "#suggestion .primary"},
	{"#subject", ""},
	{"#nearer", revealButtons},
	{"#farther", revealButtons},
	{"#compare", "#suggestion .primary"},
	{"#help", "#suggestion .primary"},
	{"#openmenu then #again", ""},
	{"#openmenu then [popovertarget=link]", ""},
	{"#openmenu then #savepicture", ""},
	{"#openmenu then #savesession", ""},
}

const (
	revealButtons = "#verdict button or #unfold"
	revealMessage = "#step or #pause"
)

// pressScript presses the controls along the first available path and returns their labels, or "" if there is none. It
// runs synchronously so that no control can vanish halfway. Like replayBy, it then forces a redraw, which tests drawing
// while the history may still be empty.
const pressScript = `((paths, random) => {
	const pick = all => all[random %% all.length];
	const press = selector => {
		const control = pick([...document.querySelectorAll(selector)].filter(e => e.checkVisibility()));
		if (!control) return '';
		if (control.options) {
			pick([...control.options].filter(option => !option.disabled && !option.selected)).selected = true;
			control.dispatchEvent(new Event('change'));
		} else if (control.matches('canvas')) control.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft', bubbles: true }));
		else control.click();
		return (control.selectedOptions?.[0] ?? control).textContent.trim() || selector;
	};
	let labels;
	const isPressed = paths.split(' or ').some(path => (labels = path.split(' then ').map(press)).every(Boolean));
	parking.fit.advance(16);
	return isPressed ? labels.join(', then ') : '';
})(%q, %d)`

// testControls presses each of freePlayControls twice, in random order. The test's seed fixes that order and seeds the
// simulated cluster, but the virtual time of each press still varies between runs.
func testControls(t *testing.T, dir string) {
	seed := testkit.Seed(t)
	browser := startBrowser(t)
	server, _ := serveSite(t, dir, false)
	for i, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			p := openSite(t, browser, server.URL+"/some/where/play.html?ledger="+ledger)
			evaluate[bool](p, fmt.Sprintf(`crypto.getRandomValues = array => array.fill(%d);
				navigation.onnavigate = event => event.destination.sameDocument; // cancels downloads, and leaving for the course
				true`, r.Uint32()))
			p.pressControl("#openmenu then #again", 0)
			for _, n := range r.Perm(2 * len(freePlayControls)) {
				control, random := freePlayControls[n/2], r.Uint32()
				for tries := 1; !p.pressControl(control.path, random); tries++ {
					switch {
					case tries > 30 || control.revealedBy == "":
						t.Fatalf("the page doesn't offer %s", control.path)
					case tries%10 == 0: // dead or isolated nodes may never send a message to click, so start over
						p.pressControl("#openmenu then #again", 0)
					default:
						p.pressControl(control.revealedBy, random+uint32(tries))
					}
				}
			}
		})
	}
}

// pressControl runs pressScript, and reports whether any of the paths was available. After a press, it checks that the
// page still works and closes any open panel.
func (p *tab) pressControl(paths string, random uint32) bool {
	p.t.Helper()
	before := evaluate[int](p, `parking.stream.state.now`)
	label := evaluate[string](p, fmt.Sprintf(pressScript, paths, random))
	if label == "" {
		p.send(kb.Escape)
		return false
	}
	p.t.Log(label)
	if label == "Next message" {
		p.await("time has passed", fmt.Sprintf(`parking.stream.state.now > %d`, before))
	}
	p.awaitRun()
	p.await("the worker has every input, and hasn't failed", `!parking.stream.sent.length && document.querySelector('#loading').hidden`)
	p.wantDiagram(label)
	p.await("any comparison has a result", `!document.querySelector('#comparison:popover-open #difference')?.textContent.endsWith('…')`)
	evaluate[bool](p, `!document.querySelector(':popover-open :is(header button, [autofocus])')?.click()`)
	if p.wantClean(); p.t.Failed() {
		p.t.FailNow()
	}
	return true
}
