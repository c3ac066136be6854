//go:build long

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parking/cmd/internal/exercise"
	"parking/node/testkit"
)

// maxSiteSize limits how many bytes a visitor downloads. It only guards against accidental bloat, so it leaves room for
// newer versions of Go to produce larger binaries.
const maxSiteSize = 8_000_000

// The website runs a cluster in a browser tab. Its tests are all subtests of this one, so that they share one build.
func TestSite(t *testing.T) {
	t.Parallel()
	builder, dir := buildSite(t)
	t.Run("size", func(t *testing.T) {
		var size int64
		err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			if path == filepath.Join(dir, "licences") {
				return filepath.SkipDir // visitors don't download the licences
			}
			if err == nil && !info.IsDir() {
				size += info.Size()
			}
			return err
		})
		if t.Logf("the site has %d bytes", size); err != nil || size > maxSiteSize {
			t.Errorf("the limit is %d bytes (%v)", maxSiteSize, err)
		}
	})
	t.Run("licences", func(t *testing.T) { testSiteLicences(t, dir) })
	t.Run("other files stay", func(t *testing.T) {
		own := filepath.Join(t.TempDir(), "index.html")
		os.WriteFile(own, []byte("mine"), 0o644)
		out, err := exec.Command(builder, filepath.Dir(own)).CombinedOutput()
		text, _ := os.ReadFile(own)

		if err == nil {
			t.Errorf("building the site in a directory with other files succeeded, want a failure; output:\n%s", out)
		}
		if string(text) != "mine" {
			t.Errorf("after building the site over an existing index.html, the file contains %.100q, want \"mine\" as before", text)
		}
		if want := "choose a new or empty directory"; !strings.Contains(string(out), want) {
			t.Errorf("building the site in a directory with other files (error: %v): output doesn't contain %q:\n%s", err, want, out)
		}
	})
	t.Run("exercises with a bug say so first", func(t *testing.T) {
		for lesson := 1; lesson <= 10; lesson++ {
			page, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("lesson-%d.html", lesson)))
			above, _, _ := strings.Cut(string(page), `<div class="task">`)
			if says := strings.Contains(above, "you need Go and a clone"); err != nil || says != (exercise.Of(lesson).Bug != "") {
				t.Errorf("lesson %d says it: %v (%v)", lesson, says, err)
			}
		}
	})
	t.Run("browser", func(t *testing.T) { testSiteInBrowser(t, dir) })
	t.Run("Firefox", func(t *testing.T) { testLinkInFirefox(t, dir) })
	t.Run("free play", func(t *testing.T) { testFreePlay(t, dir) })
	t.Run("pause", func(t *testing.T) { testPauseKeepsHeadline(t, dir) })
	t.Run("readable", func(t *testing.T) { testReadablePicture(t, dir) })
	t.Run("overview", func(t *testing.T) { testOverviewOrder(t, dir) })
	t.Run("typed step", func(t *testing.T) { testTypedStep(t, dir) })
	t.Run("replays", func(t *testing.T) { testReplays(t, dir) })
	t.Run("controls", func(t *testing.T) { testControls(t, dir) })
	t.Run("story", func(t *testing.T) { testSiteStory(t, dir) })
	t.Run("write", func(t *testing.T) { testSiteWrite(t, dir) })
	t.Run("drafts", func(t *testing.T) { testSiteDrafts(t, dir) })
	t.Run("keys", func(t *testing.T) { testSiteKeys(t, dir) })
	t.Run("translation", func(t *testing.T) { testSiteTranslation(t, dir) })
	t.Run("displays", func(t *testing.T) { testSiteDisplays(t, dir) })
	t.Run("static host", func(t *testing.T) { testSiteOnStaticHost(t, dir) })
	t.Run("updates", func(t *testing.T) { testSiteUpdates(t, dir) })
	t.Run("failures", func(t *testing.T) { testSiteFailures(t, dir) })

	// These subtests start last, and run in parallel because each needs only one processor. They use virtual time, so
	// competing for the CPU can't make them fail.
	for _, name := range []string{"runs", "pictures", "raft", "advice"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runNodeTests(t, name+".test.mjs", dir)
		})
	}
}

// buildSite compiles cmd/site with the given flags and runs it. It returns the paths of the builder and the site.
func buildSite(t testing.TB, flags ...string) (builder, dir string) {
	t.Helper()
	builder, dir = filepath.Join(t.TempDir(), "site"), t.TempDir()
	args := slices.Concat([]string{"build", "-o", builder}, flags, []string{"parking/cmd/site"})
	for _, c := range []*exec.Cmd{exec.Command("go", args...), exec.Command(builder, dir)} {
		if err := runQuietly(c); err != nil {
			t.Fatal(err)
		}
	}
	return builder, dir
}

// The site must ship licences for Go and for every module in its WebAssembly program. The service worker must not cache
// them for offline use.
func testSiteLicences(t *testing.T, dir string) {
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", "parking/cmd/tab")
	list.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	libraries, err := list.Output()
	if err != nil || len(libraries) == 0 {
		t.Fatalf("the libraries are %q: %v", libraries, err)
	}
	for _, name := range append(strings.Fields(string(libraries)), "go") {
		if found, _ := filepath.Glob(filepath.Join(dir, "licences", name, "[LC][IiO]*")); len(found) == 0 {
			t.Errorf("%s has no licence", name)
		}
	}
	if strings.Contains(readRepoFile(t, filepath.Join(dir, "offline.js")), "licences") {
		t.Error("the offline copy contains the licences")
	}
}

func runNodeTests(t *testing.T, file, dir string) {
	t.Helper()
	testkit.RunJavaScript(t, []string{"cmd/internal/e2e/testdata/" + file}, "SITE="+dir)
}

// serveSite serves dir under /some/where/, and counts requests for the gzipped WebAssembly program. If unpacks is true,
// it sends that program with a Content-Encoding header, as some servers do, so the browser decompresses it.
func serveSite(t testing.TB, dir string, unpacks bool) (s *httptest.Server, downloads *atomic.Int32) {
	downloads = new(atomic.Int32)
	files := http.StripPrefix("/some/where", http.FileServer(http.Dir(dir)))
	s = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".gz") {
			if downloads.Add(1); unpacks {
				w.Header().Set("Content-Encoding", "gzip")
			}
		}
		w.Header().Set("Cache-Control", "no-store") // keep the HTTP cache from masking a broken offline copy
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s, downloads
}

// openSite opens a page of the site and waits for its cluster to be ready.
func openSite(t testing.TB, browser context.Context, address string) *tab {
	t.Helper()
	p := openAddress(t, browser, "the site", address)
	p.awaitRun()
	return p
}

// replace closes p, which stops its cluster, and opens address in a new tab.
func (p *tab) replace(browser context.Context, address string) *tab {
	p.t.Helper()
	p.close()
	return openSite(p.t, browser, address)
}

// awaitRun waits until the page's worker has started its cluster, or finished replaying a run.
func (p *tab) awaitRun() {
	p.t.Helper()
	p.await("the worker has started or repeated the run", `parking.stream.isOpening === false`)
}

// click waits until nothing covers the first visible button whose label starts with text, then clicks it. If the page moves
// the button just before the mouse gets there, the click has no effect and is repeated.
func (p *tab) click(text string) {
	p.t.Helper()
	const attempts = 5
	for range attempts {
		p.await("the mouse can reach a button "+text, fmt.Sprintf(`observer.aimAt(%q)`, text))
		at := evaluate[[2]float64](p, `observer.target`)
		p.do(chromedp.MouseClickXY(at[0], at[1]))
		// The evaluation fails if the click has led to another page, which means that it didn't miss.
		if hasMissed, _ := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`observer.stopAiming()`)); !hasMissed {
			return
		}
		p.t.Logf("the button %q moved away from the mouse", text)
	}
	p.t.Fatalf("%d clicks in a row missed the button %q, want it to stay in place", attempts, text)
}

func (p *tab) awaitText(selector, text string) {
	p.t.Helper()
	p.await(selector+" says "+text, fmt.Sprintf(`document.querySelector(%q).textContent.includes(%q)`, selector, text))
}

func (p *tab) stepToMessage() {
	p.t.Helper()
	before := evaluate[int](p, `parking.stream.state.now`)
	p.click("Next message")
	p.await("time has passed", fmt.Sprintf(`parking.stream.state.now > %d`, before))
}

// countCopies returns how many packets carrying the entry of "B 52" are in flight from larry to gary.
func (p *tab) countCopies() int {
	p.t.Helper()
	return evaluate[int](p, `parking.stream.state.messages.filter(m => m.from === 'larry' && m.to === 'gary' && m.what === 'the entry of B 52').length`)
}

func testSiteInBrowser(t *testing.T, dir string) {
	browser := startBrowser(t)
	server, downloads := serveSite(t, dir, false)
	home := server.URL + "/some/where/play.html"
	p := openSite(t, browser, home)
	p.checkAccessibility("the first page")

	p.await("the page greets with few controls, and a small lot", `document.querySelector('#greeting').checkVisibility() &&
		[...document.querySelectorAll('button:not(#stage *), a, select, input')].filter(e => e.checkVisibility() && e.id !== 'subject').length <= 8 &&
		document.querySelector('#subject').checkVisibility() &&
		observer.nodes().every(node => node.vehicles.length === 2 && node.count.startsWith('2 of 6'))`)

	// The page picks a random seed, and clicks land at unpredictable virtual times. To be deterministic, the test
	// switches to a fixed seed and keeps the simulation paused until it clicks Play.
	p.click("Pause")
	evaluate[bool](p, `!parking.stream.open({ seed: 1, setup: {}, inputs: [], until: 1e6 })`)
	p.awaitRun()
	p.click("Buttons")

	// The test has to drop both packets that carry the entry from larry to gary. "Next message" may stop at a probe
	// first, so keep stepping until the second packet is in flight.
	p.click("Let a vehicle in")
	p.await("larry has the vehicle", `observer.node('larry').vehicles.length === 1`)
	for p.countCopies() == 1 {
		p.stepToMessage()
	}
	p.await("both copies are on their way", `document.querySelector('.message[title="larry sends gary the entry of B 52 (2 copies)"]')`)
	p.click("the entry of B 52 → gary")
	p.checkAccessibility("the choice about a message")
	p.click("Lose it")
	p.await("the page shows the loss", `parking.history.drops.length === 1`)
	p.await("the keyboard has not lost its place", `document.activeElement.id === 'pause'`)
	p.click("Play")
	const passedOn = `observer.node('gary').vehicles.length === 1 && parking.history.arrows.findLast(a => a.to === 'gary')`
	p.await("gary gets the change in a later message", passedOn+`.start > parking.history.drops[0].x`)
	p.await("Raft, too, would have recorded the vehicle by now", `parking.stream.state.now > 1.2e6`)
	p.click("Cut the network")
	p.awaitText("#last", "partitioned")
	p.click("Let a vehicle in")
	p.await("larry has two vehicles", `observer.node('larry').vehicles.length === 2`)
	p.awaitText("#suggestion", "Let a vehicle in at gary")
	p.click("Menu")
	p.checkAccessibility("the menu")
	p.click("Link")
	p.await("the page shows a link", `document.querySelector('#link textarea').value`)
	link := evaluate[string](p, `document.querySelector('#link textarea').value`)
	p.send(kb.Escape)

	p.click("Compare with Raft")
	p.await("only crdt lets the second vehicle in", `document.querySelector('#comparison tbody tr')?.textContent === 'vehicles let in or out21'`)
	p.awaitText("#difference", "Raft did not confirm 1 entry or exit that the CRDT carried out")
	p.awaitText("#comparison dt", "ZEBRA 7")
	p.await("the second picture shows a leader", `document.querySelector('.raft iframe').contentDocument.body.textContent.includes('leads in term')`)
	p.send(kb.Escape)

	p.click("Go back…")
	p.checkAccessibility("the list of moments")
	evaluate[bool](p, `!([...document.querySelectorAll('#moments li')].find(li => li.textContent.includes('you lose')).querySelector('button').click())`)
	p.awaitRun()
	p.await("the lost message is on its way again", `document.querySelector('.message[title^="larry sends gary"]') && !parking.history.drops.length && !parking.history.faults.size`)
	p.click("Play")
	p.await("the first message brings gary the change", passedOn+`.from === 'larry'`)
	p.wantClean()
	p.clickRepeatedly("Cut larry off", 2)
	p.awaitText("#last", "partitioned")
	p.await("the double click has sent one command", `!parking.stream.sent.length &&
		parking.stream.state.inputs.findIndex(input => input.line?.startsWith('partition')) === parking.stream.state.inputs.length - 1`)
	p.reload()
	p.await("a reload keeps the run", `observer.node('gary').vehicles.length === 1 && parking.history.faults.size === 1`)

	// After the first visit, the site must work offline.
	p.awaitOfflineCopy()
	if server.Close(); downloads.Load() != 1 {
		t.Errorf("the browser has downloaded the program %d times", downloads.Load())
	}
	p = p.replace(browser, link)
	p.await("the link repeats the run", `parking.stream.state.digest === parking.stream.scenario.digest && document.querySelector('#note').textContent.includes('the end of a shared run') &&
		observer.node('larry').vehicles.length === 2 && observer.node('gary').vehicles.length === 1 && parking.history.drops.some(drop => drop.what)`)
	other := p.linkOfAnotherVersion()
	testWatching(p)
	p = p.replace(browser, home+other)
	p.awaitText("#note", "another version of the site")
	p = p.replace(browser, link[:len(link)-20])
	p.awaitText("#note", "This link is damaged")

	server, _ = serveSite(t, dir, true)
	testLessonOnPhone(p.replace(browser, server.URL+"/some/where/lesson-1.html"))
}

// linkOfAnotherVersion returns the URL fragment of a link to the current run, as if another version of the site had
// created it.
func (p *tab) linkOfAnotherVersion() string {
	p.t.Helper()
	return "#run=" + evaluate[string](p, `(async scenario => {
		const packed = await new Response(new Blob([JSON.stringify(scenario)]).stream().pipeThrough(new CompressionStream('deflate'))).bytes();
		return packed.toBase64({ alphabet: 'base64url', omitPadding: true });
	})({ ...parking.stream.past, version: 'another' })`)
}

// leaveBy is like loadBy, but also waits for the new page's cluster to be ready.
func (p *tab) leaveBy(action func()) {
	p.t.Helper()
	p.loadBy(action)
	p.awaitRun()
}

func (p *tab) reload() {
	p.t.Helper()
	p.leaveBy(func() { evaluate[bool](p, `!setTimeout(() => location.reload())`) })
}

// testWatching replays a run from a shared link, twice. During the second replay it types a command, which must discard
// the recorded inputs that haven't played yet.
func testWatching(p *tab) {
	p.click("Watch from the start")
	p.await("the run reaches its last command again", `parking.stream.scenario.until === 0 && !parking.stream.isOpening &&
		!parking.stream.state.coming && observer.node('larry').vehicles.length === 2 && parking.history.drops.some(drop => drop.what)`)
	evaluate[bool](p, `(parking.stream.watch(), parking.pause(true), true)`)
	p.awaitRun()
	p.awaitText("#note", "You are watching")
	p.do(chromedp.Focus(chromedp.ID("line")))
	p.send("start mary", kb.Enter)
	p.await("the buttons have unfolded, which moves Play", `!document.body.classList.contains('untouched')`)
	p.click("Play")
	p.await("the command gets its answer, and replaces the rest of the run", `document.querySelector('#last .ok') &&
		observer.nodes().length === 4 && parking.stream.state.inputs.length === 1 && !parking.stream.state.coming && !location.hash`)
}

// playSlide plays the current slide, and waits until the lesson needs input again or ends.
func (p *tab) playSlide() {
	p.t.Helper()
	p.await("the slide waits", `parking.show.slide && parking.show.canPlay`)
	number := evaluate[int](p, `(parking.show.play(''), parking.show.slide.number)`)
	p.await("the next slide is there", fmt.Sprintf(`(s => s.number > %d && (s.waits || s.outcome))(parking.show.slide)`, number))
}

func testLessonOnPhone(p *tab) {
	p.do(chromedp.EmulateViewport(390, 700))
	for range 3 {
		p.playSlide()
	}
	p.await("the menu, the picture and Next are on the screen", `observer.nodes().length === 3 &&
		document.documentElement.scrollWidth <= innerWidth && ['#openmenu', '#diagram', '#show .forward'].every(selector =>
			(box => box.height > 0 && box.top >= 0 && box.bottom <= innerHeight)(document.querySelector(selector).getBoundingClientRect()))`)
	p.checkAccessibility("a lesson")
	for _, heading := range []string{"The replicas converge", "A node without a network"} { // jump forwards, then backwards
		p.click("Back")
		p.click("Contents")
		p.checkAccessibility("the contents")
		p.click(heading)
		p.await("the lesson is at "+heading, fmt.Sprintf(
			`!parking.stream.isOpening && parking.show.slide?.heading === %q && parking.show.canPlay`, heading))
		p.await("Next has the focus", `document.activeElement.matches('#show .forward')`)
	}
	p.playSlide()
	place := fmt.Sprintf(`parking.show.slide.shown === %d && parking.show.canPlay`, evaluate[int](p, `parking.show.slide.shown`))
	other := p.linkOfAnotherVersion()
	p.reload()
	p.await("a reload keeps the place", place)

	p.do(chromedp.Focus(chromedp.ID("line")))
	p.send("kill-node gary", kb.Enter)
	p.await("gary is dead", `observer.node('gary').isDead`)
	p.playSlide()
	p.click("Resume the lesson")
	p.await("the lesson is back at its place, with gary", place+` && !observer.node('gary').isDead`)
	p.awaitRun()

	p.click("Menu")
	p.click("Exercise")
	p.checkAccessibility("an exercise")
	p.await("the session has its first lines", `document.querySelector('#session').value.startsWith('start larry gary')`)
	p.click("Check my session")
	p.click("Change my session")
	evaluate[bool](p, `!(document.querySelector('#session').value = 'start larry\nlarry> parking learn 2')`)
	p.click("Check my session")
	// In a terminal, this error would also suggest running the command in a shell. A browser tab has no shell, so it
	// must omit that hint.
	p.awaitText("#show pre", `unknown command parking; "help" lists the commands`)
	p.click("Change my session")
	evaluate[bool](p, `!(document.querySelector('#session').value = document.querySelector('#exercise details pre').textContent)`)
	p.click("Check my session")
	p.awaitText("#show .outcome", "Your session solves the exercise.")
	const isStale = `observer.node('gary').vehicles.length === 1 && !observer.node('larry').vehicles.length`
	p.await("the picture shows gary's stale list", isStale)
	p.click("Pause")
	p.await("a pause keeps the stale list", `document.querySelector('#pause').textContent === 'Play' && `+isStale)
	p.click("Play")
	p.await("the next lesson is on offer", `document.querySelector('#show a[href="lesson-2.html"]').checkVisibility()`)
	p.wantClean()
	p.leaveBy(func() { evaluate[bool](p, `!setTimeout(() => history.back())`) })
	p.await("Back returns to the place in the lesson", place)

	p.leaveBy(func() { evaluate[bool](p, fmt.Sprintf(`!setTimeout(() => { location.hash = %q; })`, other)) })
	p.awaitText("#note", "the lesson starts over")
	p.await("the lesson is at its start", `parking.show.slide.shown === 1 && parking.show.canPlay`)
	for evaluate[bool](p, `!parking.show.slide.outcome`) {
		p.playSlide()
	}
	p.awaitText("#show .outcome", "The lesson is over.")
	p.await("the lesson ends with the next one", `document.querySelector('#show a[href="lesson-2.html"]').checkVisibility()`)
	p.click("Read on")
	p.await("the papers are open, and each link leads to another site", `(panel => panel.checkVisibility() &&
		panel.textContent.includes('Baseball') && [...panel.querySelectorAll('a')].every(a => a.host !== location.host && a.target))(
		document.querySelector('#reading'))`)
	p.checkAccessibility("the papers")
}
