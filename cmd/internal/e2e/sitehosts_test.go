//go:build long

package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A staticHost mimics a typical hosting service: it redirects lesson-1.html to lesson-1, and lets browsers cache the
// WebAssembly program for a year.
type staticHost struct {
	dir         string
	isUploading atomic.Bool // if set, serve only the first half of the program
}

func (h *staticHost) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path
	if short, ok := strings.CutSuffix(name, ".html"); ok {
		http.Redirect(w, r, strings.TrimSuffix(short, "index"), http.StatusPermanentRedirect)
		return
	}
	if name == "/" {
		name = "/index"
	}
	if path.Ext(name) == "" {
		name += ".html"
	}
	content, err := os.ReadFile(filepath.Join(h.dir, path.Clean(name)))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	if path.Ext(name) == ".gz" {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
		if h.isUploading.Load() {
			content = content[:len(content)/2]
		}
	}
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
}

func testSiteOnStaticHost(t *testing.T, dir string) {
	t.Run("damaged program", func(t *testing.T) { testDamagedProgram(t, dir) })
	t.Run("offline", func(t *testing.T) { testOfflineAfterEachPage(t, dir) })
	t.Run("failing server", func(t *testing.T) { testCopyReplacesFailingServer(t, dir) })
	t.Run("damaged script", func(t *testing.T) { testDamagedScript(t, dir) })
	t.Run("rewritten addresses", func(t *testing.T) { testRewrittenAddresses(t, dir) })
	t.Run("renamed front page", func(t *testing.T) { testRenamedFrontPage(t, dir) })
	t.Run("frame", func(t *testing.T) { testSandboxedFrame(t, dir) })
}

// A first visit to any page must store the site for offline use, downloading the WebAssembly program only once.
func testOfflineAfterEachPage(t *testing.T, dir string) {
	browser := startBrowser(t)
	// One lesson is enough, since they all load the same scripts.
	for _, page := range []string{"index.html", "play.html", "lesson-1.html", "write.html"} {
		t.Run(page, func(t *testing.T) {
			server, downloads := serveSite(t, dir, false) // a new port, so nothing is cached
			p := openAddress(t, browser, "the site", server.URL+"/some/where/"+page)
			p.awaitOfflineCopy()
			if server.Close(); downloads.Load() != 1 {
				t.Errorf("the browser has downloaded the program %d times", downloads.Load())
			}
			p.load(chromedp.Navigate(server.URL + "/some/where/play.html"))
			p.awaitRun()
		})
	}
}

// The site must recover from a corrupt WebAssembly program in either the HTTP cache or its own offline copy, and then
// work without the server.
func testDamagedProgram(t *testing.T, dir string) {
	host := &staticHost{dir: dir}
	host.isUploading.Store(true)
	server := httptest.NewServer(host)
	t.Cleanup(server.Close)

	p := openAddress(t, startBrowser(t), "the site", server.URL)
	p.awaitText("#status", "the download is incomplete or damaged")
	host.isUploading.Store(false)
	p.load(chromedp.Reload())
	p.awaitText("#status", "are real programs")

	p.awaitOfflineCopy()
	p.damageStored(".wasm.gz")
	p.load(chromedp.Reload())
	p.awaitText("#status", "are real programs")

	server.Close()
	p.do(call(cdpnetwork.ClearBrowserCache, cdp.Empty{}))
	for _, address := range []string{"/lesson-1", "/lesson-2.html"} {
		p.load(chromedp.Navigate(server.URL + address))
		p.awaitRun()
	}
	p.load(chromedp.Navigate(server.URL))
	p.awaitText("#status", "are real programs")
}

// damageStored corrupts the one file in the site's Cache Storage whose path ends with suffix.
func (p *tab) damageStored(suffix string) {
	p.t.Helper()
	damaged := evaluate[int](p, fmt.Sprintf(`(async () => {
		let count = 0;
		for (const name of await caches.keys()) {
			const cache = await caches.open(name);
			const request = (await cache.keys()).find(({ url }) => new URL(url).pathname.endsWith(%q));
			if (!request) continue;
			await cache.put(request, new Response('damaged', { headers: { 'Content-Type': 'text/javascript' } }));
			count++;
		}
		return count;
	})()`, suffix))
	if damaged != 1 {
		p.t.Fatalf("the browser has stored %d copies of %s, want 1", damaged, suffix)
	}
}

// awaitOfflineCopy waits for the service worker to take control, which it does once it has cached the site.
func (p *tab) awaitOfflineCopy() {
	p.t.Helper()
	p.await("the service worker has all files", `navigator.serviceWorker.controller`)
}

// If the server returns a 5xx error or hangs, pages must load from the offline copy. A 403 or 404 must still be shown,
// since it may be a login page or a deliberate refusal.
func testCopyReplacesFailingServer(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	p := openSite(t, startBrowser(t), host.secure+"play.html")
	p.awaitOfflineCopy()

	for _, status := range []int{http.StatusForbidden, http.StatusNotFound} {
		host.setFault(replyWith(status))
		p.load(chromedp.Navigate(host.secure + "lesson-2.html"))
		p.awaitText("body", http.StatusText(status))
	}
	host.setFault(replyWith(http.StatusBadGateway))
	p.load(chromedp.Navigate(host.secure + "syllabus.html")) // not in the offline copy, so the error must be shown
	p.awaitText("body", http.StatusText(http.StatusBadGateway))

	// staySilent goes last, because its hung requests would block later ones.
	for _, fault := range []hostFault{replyWith(http.StatusServiceUnavailable), staySilent} {
		host.setFault(fault)
		p.load(chromedp.Navigate(host.secure + "lesson-2.html"))
		p.awaitRun()
	}
}

// If a script in the offline copy is corrupt, a reload must repair it, and the site must then work offline.
func testDamagedScript(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	p := openSite(t, startBrowser(t), host.secure+"play.html")
	p.awaitOfflineCopy()

	p.damageStored("/page/dom.js")
	p.reload()

	host.setFault(dropConnection)
	p.reload()
}

// rewriteAddresses mimics npm's "serve" package, whose redirects strip ".html" and trailing slashes, and drop the query
// string.
func rewriteAddresses(w http.ResponseWriter, r *http.Request) bool {
	short := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(r.URL.Path, ".html"), "index"), "/")
	switch {
	case short != r.URL.Path:
		http.Redirect(w, r, short, http.StatusMovedPermanently)
		return true
	case short == "/course":
		r.URL.Path += "/"
	case path.Ext(short) == "":
		r.URL.Path += ".html"
	}
	return false
}

func testRewrittenAddresses(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	host.setFault(rewriteAddresses)

	p := openAddress(t, startBrowser(t), "the site", host.plain)
	p.awaitText("#status", "are real programs")
	p.await("the front page has its styles", `getComputedStyle(document.querySelector('nav')).display === 'flex'`)

	evaluate[bool](p, `!document.querySelector('nav a[href="play.html"]').click()`)
	p.awaitRun()
	p.leaveBy(func() { evaluate[bool](p, `!document.querySelector('#playraft').click()`) })
	p.await(`"Play under Raft" starts Raft`, `parking.stream.scenario.setup.ledger === 'raft'`)

	p.load(chromedp.Navigate(host.plain + "index.html#run=damaged"))
	p.await("the front page forwards an old link to free play", `location.pathname === '/course/play'`)

	host.setFault(nil)
	p = openSite(t, startBrowser(t), host.plain+"play.html?ledger=raft")
	seed := evaluate[int64](p, `parking.stream.scenario.seed`)
	p.leaveBy(func() { evaluate[bool](p, `!document.querySelector('#playraft').click()`) })
	p.await(`under Raft, "Play under Raft" keeps the run`, fmt.Sprintf(`parking.stream.scenario.seed === %d`, seed))
}

// The front page must work when it is served as /course/welcome. It must not mistake that URL for a directory whose
// trailing slash was stripped.
func testRenamedFrontPage(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	host.setFault(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/course/welcome" {
			r.URL.Path = "/course/"
		}
		return false
	})

	openAddress(t, startBrowser(t), "the site", host.plain+"welcome").awaitText("#status", "are real programs")
}

// The site must work in a frame that allows only scripts and same-origin access, as the manual promises. Such a sandbox
// blocks forms and dialogs.
func testSandboxedFrame(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	host.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		// This header acts like an iframe's sandbox attribute, but lets the test drive the page directly.
		w.Header().Set("Content-Security-Policy", "sandbox allow-scripts allow-same-origin")
		return false
	})

	p := openSite(t, startBrowser(t), host.plain+"lesson-1.html")
	p.click("Next")
	p.await("Next leads to the second slide", `parking.show.slide.shown > 1`)

	p.load(chromedp.Navigate(host.plain + "play.html"))
	p.awaitRun()
	p.do(chromedp.Focus(chromedp.ID("line")))
	p.send("start mary", kb.Enter)
	p.await("Enter runs the command", `observer.nodes().length === 4`)

	p.load(chromedp.Navigate(host.plain + "write.html"))
	p.writeCode("// mine")
	evaluate[bool](p, `!document.querySelector('#reset').click()`)
	p.await("the first click keeps the code", `document.querySelector('#code').value.includes('// mine')`)
	p.click("Replace my code")
	p.await("the second click replaces the code", `!document.querySelector('#code').value.includes('// mine')`)
}
