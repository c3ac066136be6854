//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func testSiteStory(t *testing.T, dir string) {
	t.Run("recording", func(t *testing.T) { runNodeTests(t, "story.test.mjs", dir) })
	t.Run("phone", func(t *testing.T) { testStoryOnPhone(t, dir) })
	t.Run("picture", func(t *testing.T) { testStoryInReadme(t, dir) })
}

// The README must show a screenshot of the story in both themes. Pass -picture to retake them.
func testStoryInReadme(t *testing.T, dir string) {
	const title = "Two cars want the last space. Who gets in?"
	server, _ := serveSite(t, dir, false)
	p := openAddress(t, startBrowser(t), "the site", server.URL+"/some/where/#step=4")
	p.do(chromedp.EmulateViewport(1280, 620, chromedp.EmulateScale(1.25)))
	p.emulateStoryTheme("light")
	p.wantStep(title, 8)
	readme := readRepoFile(t, "README.md")
	for _, theme := range []string{"dark", "light"} {
		file := "docs/story-" + theme + ".png"
		if *picture {
			p.emulateStoryTheme(theme)
			p.await("the story is recorded", `document.querySelectorAll('#dots i').length === 14 && !document.getAnimations().length`)
			shot, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
			if err == nil {
				err = os.WriteFile(file, shrink(t, shot), 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if _, err := os.Stat(file); err != nil || !strings.Contains(readme, `"`+file+`"`) || !strings.Contains(readme, title) {
			t.Errorf("the README does not show %s with the text %q (%v)", file, title, err)
		}
	}
}

func (p *tab) emulateStoryTheme(theme string) {
	p.t.Helper()
	p.do(call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: theme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}}))
}

// serveSiteSlowly serves the site, but stalls requests for the WebAssembly program until release is called.
func serveSiteSlowly(t *testing.T, dir string) (address string, release func()) {
	released, files := make(chan struct{}), http.FileServer(http.Dir(dir))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".gz") {
			<-released
		}
		files.ServeHTTP(w, r)
	}))
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(server.Close)
	t.Cleanup(release)
	return server.URL, release
}

func testStoryOnPhone(t *testing.T, dir string) {
	browser := startBrowser(t)
	address, release := serveSiteSlowly(t, dir)
	p := openAddress(t, browser, "the site", address)
	p.do(chromedp.EmulateViewport(390, 700))
	p.wantStep("Three computers share one parking lot.", 4)
	p.click("Let the taxi in") // this early click must take effect once the WebAssembly program has loaded
	release()
	p.wantStep("larry lets the taxi in", 4)
	p.awaitText("#commands", "larry> gate 1 enter TAXIok")
	p.send(kb.Enter)
	p.wantStep("all three copies agree", 6)
	p.clickRepeatedly("Cut larry’s cables", 3)
	p.wantStep("Two cars want the last space", 8)
	p.send(kb.PageUp)
	p.wantStep("all three copies agree", 6)
	p.send(kb.PageDown)
	p.wantStep("Two cars want the last space", 8)
	p.clickRepeatedly("Only one", 2)
	p.wantStep("Both get in", 9)
	p.checkStoryAccessibility()

	p.load(chromedp.Reload())
	p.wantStep("Both get in", 9)
	p.awaitText("#chapter.wrong", "Only one?")
	p.click("←")
	p.wantStep("Two cars want the last space", 8)
	p.click("Both")
	p.awaitText("#chapter.right", "Right")

	for _, step := range []struct {
		button, title string
		cars          int
	}{
		{"Repair the cables", "four cars in three spaces", 12},
		{"Crash harry", "takes over its gate", 12},
		{"Start again with Raft", "larry asks first", 4},
		{"Deliver the messages", "A majority agrees", 6},
		{"Cut larry’s cables", "Who gets in now?", 8},
		{"Neither", "larry refuses", 8},
		{"Let the pink car try", "Only the pink car gets in", 9},
		{"Repair the cables", "three cars in three spaces", 9},
		{"Compare the two rules", "you have to choose", 7},
	} {
		p.click(step.button)
		p.wantStep(step.title, step.cars)
		if step.button == "Let the pink car try" {
			p.awaitText("#chapter.wrong", "Neither?")
		}
	}
	p.checkStoryAccessibility()
	p.await("the story has two exits", `[...document.querySelectorAll('#forward a')].map(a => a.pathname) == '/lesson-1.html,/play.html'`)
	p.await("the story links to the tasks", `document.querySelector('a[href="write.html"]').checkVisibility()`)
	p.wantClean()

	for _, path := range []string{"/", "/index.html"} {
		// chromedp.Navigate would hang on a page that redirects, so open an unrelated URL and navigate from there in
		// JavaScript.
		old := openAddress(t, browser, "the site", address+"/version.js")
		evaluate[bool](old, fmt.Sprintf(`!void setTimeout(() => location.assign(%q))`, path+"#run=abc"))
		old.await("a link to a run leads to free play", `location.pathname + location.hash === '/play.html#run=abc'`)
	}
}

// clickRepeatedly is like click, but makes a double or a triple click.
func (p *tab) clickRepeatedly(text string, times int) {
	p.t.Helper()
	p.click(text)
	at := evaluate[[2]float64](p, `observer.target`)
	for count := 2; count <= times; count++ {
		p.do(chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(count)))
	}
}

// wantStep waits for the story step with this title. It then checks that the step shows the given number of cars and at
// most six controls, and fits on screen.
func (p *tab) wantStep(title string, cars int) {
	p.t.Helper()
	p.awaitText("h1", title)
	got := evaluate[struct {
		Cars, Controls int
		Outside        []string
	}](p, `(all => ({
		cars: all('.car').length,
		controls: all('a, button').length,
		outside: all('.lot, .car, h1, #text, a, button, #commands, #terminals').filter(element => {
			const { left, top, right, bottom } = element.getBoundingClientRect();
			return left < 0 || top < 0 || right > innerWidth || bottom > innerHeight;
		}).map(element => element.textContent),
	}))(selector => [...document.querySelectorAll(selector)].filter(element => element.checkVisibility()))`)
	if got.Cars != cars || got.Controls > 6 || len(got.Outside) > 0 {
		p.t.Errorf("%s: got %+v, want %d cars, at most 6 controls, and nothing outside of the screen", title, got, cars)
	}
}

// checkStoryAccessibility is like checkAccessibility, but for the story and write.html.
func (p *tab) checkStoryAccessibility() {
	p.t.Helper()
	if !p.loadAxe() {
		return
	}
	for _, theme := range []string{"dark", "light"} {
		p.emulateStoryTheme(theme)
		const findProblems = `axe.run().then(({ violations }) => violations.map(({ help, nodes }) => help + ': ' + nodes[0].html))`
		for _, problem := range evaluate[[]string](p, findProblems) {
			p.t.Errorf("the story, in the %s theme: %s", theme, problem)
		}
	}
}
