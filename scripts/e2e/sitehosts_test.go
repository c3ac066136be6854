//go:build long

package e2e

import (
	"bytes"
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
)

// A staticHost serves the site as many hosting services do: it redirects lesson-1.html to lesson-1, and lets the browser
// keep the program for a year.
type staticHost struct {
	dir         string
	isUploading atomic.Bool // only the first half of the program is there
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
}

// A first visit to any page stores the whole site, and downloads the program once.
func testOfflineAfterEachPage(t *testing.T, dir string) {
	browser := startBrowser(t)
	for _, page := range []string{"index.html", "play.html", "lesson-1.html", "write.html"} { // all lessons have the same scripts
		t.Run(page, func(t *testing.T) {
			server, downloads := serveSite(t, dir, false) // each port has its own caches
			p := openAddress(t, browser, "the site", server.URL+"/some/where/"+page)
			p.await("the service worker has all files", `navigator.serviceWorker.controller`)
			if server.Close(); downloads.Load() != 1 {
				t.Errorf("the browser has downloaded the program %d times", downloads.Load())
			}
			p.do(chromedp.Navigate(server.URL + "/some/where/play.html"))
			p.awaitRun()
		})
	}
}

// The site recovers from a damaged program in either of the browser's caches, and then needs no network.
func testDamagedProgram(t *testing.T, dir string) {
	host := &staticHost{dir: dir}
	host.isUploading.Store(true)
	server := httptest.NewServer(host)
	t.Cleanup(server.Close)

	p := openAddress(t, startBrowser(t), "the site", server.URL)
	p.awaitText("#status", "the download is incomplete or damaged")
	host.isUploading.Store(false)
	p.do(chromedp.Reload())
	p.awaitText("#status", "are real programs")

	p.await("the service worker has all files", `navigator.serviceWorker.controller`)
	evaluate[bool](p, `(async () => {
		const cache = await caches.open((await caches.keys())[0]);
		await cache.put((await cache.keys()).find(request => request.url.endsWith('.gz')), new Response('damaged'));
		return true;
	})()`)
	p.do(chromedp.Reload())
	p.awaitText("#status", "are real programs")

	server.Close()
	p.do(call(cdpnetwork.ClearBrowserCache, cdp.Empty{}))
	for _, address := range []string{"/lesson-1", "/lesson-2.html"} {
		p.do(chromedp.Navigate(server.URL + address))
		p.awaitRun()
	}
	p.do(chromedp.Navigate(server.URL))
	p.awaitText("#status", "are real programs")
}
