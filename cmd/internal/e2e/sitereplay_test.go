//go:build long

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// The diagram must still be drawn after actions such as "Go back" and "Start again", which replace the run or rebuild
// its history.
func testReplays(t *testing.T, dir string) {
	browser := startBrowser(t)
	server, _ := serveSite(t, dir, false)
	home := server.URL + "/some/where/"
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			p := openSite(t, browser, home+"play.html?ledger="+ledger)
			p.enterVehicle("BUS")
			p.wantDiagram("the first vehicle")

			p.click("Go back…")
			p.replayBy(`document.querySelector('#moments li button')`)
			p.wantDiagram("Go back")
			if ledger == "crdt" {
				p.leaveBy(func() { evaluate[bool](p, `!setTimeout(() => history.back())`) })
				p.await("the browser's Back button brings the run back", `parking.stream.state.inputs.length === 1`)
				p.click("Go back…")
				p.replayBy(`document.querySelector('#moments li button')`)
			}
			p.enterVehicle("CAB")
			p.enterVehicle("JEEP")
			p.wantDiagram("a vehicle that follows Go back")

			p.click("Go back…")
			p.replayBy(`document.querySelector('#moments li:last-child button:last-child')`)
			p.await("only the second vehicle is left", `parking.stream.state.inputs.length === 1`)
			p.wantDiagram("Repeat without it")
			for _, subject := range []string{"dots", ""} {
				p.chooseSubject(subject)
				p.wantDiagram(fmt.Sprintf("choosing the subject %q", subject))
			}

			p.click("Menu")
			p.click("Link")
			p.await("the page shows a link", `document.querySelector('#link textarea').value`)
			p = p.replace(browser, evaluate[string](p, `document.querySelector('#link textarea').value`))
			p.wantDiagram("opening a link")
			testSavingKeepsRun(p)
			p.replayBy(`[...document.querySelectorAll('button')].find(button => button.textContent === 'Watch from the start')`)
			p.wantDiagram("Watch from the start")

			p.enterVehicle("TRAM")
			p.replayBy(`document.querySelector('#again')`)
			p.wantDiagram("Start again")
			p.wantClean()
		})
	}
	t.Run("lesson", func(t *testing.T) {
		p := openSite(t, browser, home+"lesson-1.html")
		for range 3 {
			p.playSlide()
		}
		evaluate[any](p, `parking.prompt.run('larry', 'track_entry BUS 1')`)
		p.replayBy(`document.querySelector('#resume')`)
		p.wantDiagram("Resume the lesson")

		p.await("the slide waits", `parking.show.canPlay && parking.show.shown === parking.show.slide`)
		shown := evaluate[int](p, `parking.show.slide.shown`)
		place := fmt.Sprintf(`!parking.companion.isChecking && parking.show.slide.shown === %d && parking.show.canPlay`, shown)
		p = p.replace(browser, home+"lesson-1.html")
		p.awaitText("#note p", "started this lesson before")
		evaluate[any](p, `parking.prompt.run('larry', 'read')`)
		p.awaitText("#last", "read")
		p.reload() // neither opening the lesson nor typing may replace the place
		p.click("Continue where I left off")
		p.await("the new tab is at the old place, without the offer", place+` && document.querySelector('#note').hidden`)

		p.replayBy(`document.querySelector('#check')`)
		evaluate[any](p, `parking.prompt.run('larry', 'read')`)
		p.click("Go back…")
		p.replayBy(`document.querySelector('#moments li button')`)
		p.leaveBy(func() { p.click("Resume the lesson") })
		p.await("after going back in a check, the lesson resumes at its place", place)
	})
}

// "Save the session" must leave a shared run exactly as it is. That run has let JEEP in.
func testSavingKeepsRun(p *tab) {
	const describeRun = `(({ isShared, state: { inputs, digest } }) => JSON.stringify({ isShared, inputs, digest }))(parking.stream)`
	before := evaluate[string](p, describeRun)

	session := evaluate[string](p, `parking.stream.story().then(reply => reply.answer)`)

	if want := `track_entry "JEEP" 1`; !strings.Contains(session, want) {
		p.t.Errorf("the saved session is\n%s\nwant it to contain %s", session, want)
	}
	if got := evaluate[string](p, describeRun); got != before {
		p.t.Errorf("after saving the session, the run is %s, want %s as before", got, before)
	}
}

func (p *tab) enterVehicle(plate string) {
	p.t.Helper()
	evaluate[any](p, fmt.Sprintf(`(parking.changeSpeed(1), parking.prompt.run('larry', 'track_entry %s 1'))`, plate))
	p.await("every node has "+plate, fmt.Sprintf(`parking.history.running().every(node =>
		node.vehicles().some(vehicle => vehicle.plate === %q))`, plate))
}

// replayBy clicks a button that restarts or rewinds the simulation, and waits until it is ready. To test drawing an
// empty history, it forces a frame right after the click. Otherwise the worker might deliver new events before the
// browser draws one.
func (p *tab) replayBy(button string) {
	p.t.Helper()
	evaluate[bool](p, `(`+button+`.click(), parking.fit.advance(16), true)`)
	p.awaitRun()
}

// wantDiagram inspects the canvas to check that each node's line is drawn from the time the node started to the right
// edge. Only half of the pixels have to be coloured, since marks and labels cover some. While a node is down its line
// is dotted, so 5% is enough.
func (p *tab) wantDiagram(after string) {
	p.t.Helper()
	evaluate[bool](p, `new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame)).then(() => true)`)
	p.await("the canvas shows each node's line after "+after, `(() => {
		const canvas = document.querySelector('#diagram'), { rows, left, right, width } = parking.area, scale = canvas.width / width;
		const background = [1, 3, 5].map(i => parseInt(parking.theme.background.slice(i, i + 2), 16));
		const isInk = pixel => pixel[3] > 0 && background.some((value, i) => Math.abs(pixel[i] - value) > 30);
		const lines = rows.map(row => {
			const node = parking.history.node(row.name), { data } = canvas.getContext('2d').getImageData(0, row.line * scale, canvas.width, 1);
			let ink = 0, wanted = 0;
			for (let x = right - 4; x > left; x--) {
				const position = parking.position - (right - x) / parking.zoom;
				if (position < node.positions[0]) break;
				ink += isInk(data.subarray(4 * Math.floor(x * scale)));
				wanted += (node.at(position)?.state ?? 'up') === 'up' ? .5 : .05;
			}
			return { ink, wanted };
		});
		const SHORT = 20; // one mark can hide the line of a node that has just started
		return lines.length > 1 && lines.every(({ ink, wanted }) => ink >= wanted || wanted < SHORT) &&
			(parking.mode !== 'live' || lines.some(({ ink }) => ink > 0));
	})()`)
}

// BenchmarkReplay measures how long a tab takes to replay ten minutes of free play, with a command every 30 seconds.
func BenchmarkReplay(b *testing.B) {
	const minutes = 10
	_, dir := buildSite(b)
	server, _ := serveSite(b, dir, false)
	browser := startBrowser(b)
	for _, ledger := range []string{"crdt", "raft"} {
		b.Run(ledger, func(b *testing.B) {
			p := openSite(b, browser, server.URL+"/some/where/play.html?ledger="+ledger)
			for b.Loop() {
				evaluate[any](p, fmt.Sprintf(`parking.stream.open({
					seed: 1, setup: parking.stream.scenario.setup, until: %[1]d * 60e6,
					inputs: Array.from({ length: 2 * %[1]d }, (_, i) =>
						({ kind: 'command', at: 15e6 + i * 30e6, node: 'larry', line: i %% 2 ? 'track_exit BUS' : 'track_entry BUS 1' })),
				})`, minutes))
				p.awaitRun()
				p.await("every command has succeeded", fmt.Sprintf(`parking.history.commands.filter(c => c.ok).length === %d`, 2*minutes))
			}
			b.ReportMetric(b.Elapsed().Seconds()/float64(b.N*minutes), "s/minute")
		})
	}
}
