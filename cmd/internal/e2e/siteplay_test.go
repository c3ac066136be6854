//go:build long

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// runsRaft is a JavaScript expression that reports whether the page shows a leader and its menu marks Raft as the
// current mode.
const runsRaft = `observer.nodes().some(node => node.state.startsWith('leads in term')) &&
	document.querySelector('#menu [aria-current]').textContent.startsWith('Play under Raft')`

func testFreePlay(t *testing.T, dir string) {
	browser := startBrowser(t)
	server, _ := serveSite(t, dir, false)
	home := server.URL + "/some/where/play.html"
	p := openSite(t, browser, home+"?ledger=paxos")
	p.awaitText("#note", "There is no ledger “paxos”, so the nodes use crdt.")
	p.wantCarsOnPhones(3)
	p.click("Buttons")
	p.await("the buttons come into view", `(({ height, bottom }) => height > 0 && bottom < innerHeight)(
		document.querySelector('#actions button').getBoundingClientRect())`)
	p.growOnPhones("the entry of BUS → gary")

	// The rest of the test runs offline.
	p.await("the service worker has all files", `navigator.serviceWorker.controller`)
	p.wantClean()
	server.Close()
	p.leaveBy(func() { evaluate[bool](p, `!setTimeout(() => document.querySelector('#playraft').click())`) })
	p.await("the page greets under Raft", runsRaft+` && observer.headline().includes('under Raft')`)
	p.await("it begins with the logs", `[...document.querySelectorAll('.cell.committed')].filter(cell =>
		cell.checkVisibility() && cell.textContent.includes('VAN')).length === 3`)
	p.checkAccessibility("free play under Raft")
	p.chooseSubject("")
	p.wantCarsOnPhones(3)
	p.growOnPhones("log entries → gary")

	p.click("Compare with a CRDT")
	p.await("only the run under Raft loses the message", `['crdt', 'raft'].map(ledger =>
		document.querySelector('.' + ledger + ' iframe').run.scenario.inputs.some(input => input.kind === 'lose')).join() === 'false,true' &&
		document.querySelector('#comparison aside').innerText.includes('affect only raft')`)
	p.await("the summary says which run has disks", `document.querySelector('#difference').textContent.endsWith('Only the Raft run has disks.')`)
	p.send(kb.Escape)
	p.reload()
	p.await("a reload keeps the run", runsRaft+` && observer.nodes().length === 5 && parking.history.subject.name === ''`)
	p.click("Menu")
	p.click("Link")
	p.await("the page shows a link", `document.querySelector('#link textarea').value`)
	hash := evaluate[string](p, `new URL(document.querySelector('#link textarea').value).hash`)

	p = p.replace(browser, home+hash)
	p.await("the run of a link has its ledger", runsRaft+` && parking.stream.state.digest === parking.stream.scenario.digest`)
	for i, name := range []string{"larry", "gary", "harry", "mary"} {
		evaluate[any](p, fmt.Sprintf(`(parking.changeSpeed(1), parking.prompt.run('terry', 'kill-node %s'))`, name))
		p.await(name+" is dead", fmt.Sprintf(`observer.nodes().filter(node => node.isDead).length === %d`, i+1))
	}
	p.click("Start larry again")
	p.click("Start gary again")
	p.await("the disks have kept the lot", runsRaft+` && observer.node('gary').vehicles.includes('BUS')`)
	p.click("Go back…")
	evaluate[bool](p, `!document.querySelector('#moments li:last-child button').click()`)
	p.await("the keyboard has not lost its place", `!parking.stream.state.inputs.length && document.activeElement.id === 'pause'`)
	p.click("Menu")
	p.click("Start again")
	p.await("the new run has the same ledger", runsRaft+` && observer.nodes().length === 3 && !parking.stream.state.inputs.length`)
	p.await("the other ledger is on offer", `document.querySelector('#suggestion a[href="play.html"]').checkVisibility()`)
}

// chooseSubject selects what the diagram shows, such as "consensus" or "dots". An empty name selects the vehicles.
func (p *tab) chooseSubject(name string) {
	p.t.Helper()
	evaluate[bool](p, fmt.Sprintf(
		`Object.assign(document.querySelector('#subject'), { value: %q }).dispatchEvent(new Event('change'))`, name))
}

// growOnPhones checks the phone layout with three nodes, then with five. Along the way, it runs the first suggested
// command and drops the resulting message with the given label.
func (p *tab) growOnPhones(message string) {
	p.t.Helper()
	p.click("Pause")
	p.await("time stands still", `parking.isPaused`)
	evaluate[bool](p, `(({ node, line }) => !parking.prompt.run(node, line))(parking.companion.advice)`)
	p.await("the cluster has the command", `parking.stream.state.inputs.length === 1`)
	for !evaluate[bool](p, fmt.Sprintf(`(parking.render(), document.querySelector('#stage').textContent.includes(%q))`, message)) {
		p.stepToMessage()
	}
	p.wantCarsOnPhones(3)
	p.click(message)
	p.click("Lose it")
	p.await("the page shows the loss", `parking.history.drops.length > 0`)
	p.click("Play")
	for _, name := range []string{"mary", "terry"} {
		evaluate[any](p, fmt.Sprintf(`parking.prompt.run('larry', 'start %s')`, name))
	}
	p.await("all nodes have the vehicle", `observer.nodes().every(node => node.vehicles.includes('BUS'))`)
	p.wantCarsOnPhones(5)
}

// wantCarsOnPhones checks, at each phone size, that the headline, suggestion, prompt, cars and messages are all visible
// and tappable without scrolling.
func (p *tab) wantCarsOnPhones(nodes int) {
	p.t.Helper()
	for _, size := range [][2]int64{{390, 844}, {360, 640}, {390, 700}} {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		// Wait two frames, or a click could miss: the page measures itself in the first and moves the messages in the second.
		evaluate[any](p, "new Promise(drawn => requestAnimationFrame(() => requestAnimationFrame(drawn)))")
		p.await(fmt.Sprintf("%d x %d: the first screen shows the cars of %d nodes", size[0], size[1], nodes), fmt.Sprintf(`(() => {
			scrollTo(0, 0);
			const parts = [...document.querySelectorAll('.vehicle, .message, #headline, #suggestion, #suggestion .primary, #line')];
			const isSeen = part => {
				const { x, y, width, height, top, bottom } = part.getBoundingClientRect();
				return width > 20 && top >= 0 && bottom <= innerHeight &&
					[.2, .5, .8].every(share => part.contains(document.elementFromPoint(x + width / 2, y + share * height)));
			};
			return innerHeight === %d && observer.nodes().filter(node => node.vehicles.length >= 2).length === %d &&
				parts.every(isSeen) && !observer.outside().length;
		})()`, size[1], nodes))
	}
}

// A viewer may pause to read a headline about a fault, so pausing must not replace it with one about an election. The page
// holds election headlines back while isFullSpeed is set. That flag must survive a pause, but be cleared by "Next message".
func testPauseKeepsHeadline(t *testing.T, dir string) {
	server, _ := serveSite(t, dir, false)
	p := openSite(t, startBrowser(t), server.URL+"/some/where/play.html?ledger=raft")
	evaluate[any](p, `parking.pause(true)`)
	p.await("a pause holds the notes back", `parking.isPaused && parking.isFullSpeed`)
	p.stepToMessage()
	p.await("a step shows them", `!parking.isFullSpeed`)
	evaluate[any](p, `parking.pause(false)`)
	p.await("playing holds them back again", `parking.isFullSpeed`)
}
