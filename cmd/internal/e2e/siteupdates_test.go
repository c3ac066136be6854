//go:build long

package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

func testSiteUpdates(t *testing.T, dir string) {
	updated := buildUpdatedSite(t)
	t.Run("reload", func(t *testing.T) { testReloadBringsUpdate(t, dir, updated) })
	t.Run("while loading", func(t *testing.T) { testUpdateWhileLoading(t, dir, updated) })
	t.Run("during the upload", func(t *testing.T) { testVisitDuringUpload(t, dir, updated) })
}

// buildUpdatedSite builds a second version of the site, in which tab.js also sets the global variable isUpdated.
func buildUpdatedSite(t *testing.T) (dir string) {
	const script = "cmd/site/static/tab.js"
	original, err := filepath.Abs(script)
	if err != nil {
		t.Fatal(err)
	}
	changed, overlay := filepath.Join(t.TempDir(), "tab.js"), filepath.Join(t.TempDir(), "overlay.json")
	replacements, _ := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	for name, content := range map[string]string{
		changed: readRepoFile(t, script) + "globalThis.isUpdated = true;\n",
		overlay: string(replacements),
	} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	_, dir = buildSite(t, "-overlay", overlay)
	return dir
}

func (p *tab) writeCode(text string) {
	p.t.Helper()
	p.await("the editor has the starter code", `document.querySelector('#code').value`)
	p.do(chromedp.Focus(chromedp.ID("code")))
	p.send(text)
}

// A reload must pick up a new build, and keep the student's code. The host makes every file cacheable, so this works
// only if the scripts' URLs change.
func testReloadBringsUpdate(t *testing.T, dir, updated string) {
	browser := startBrowser(t)
	for _, kind := range []string{"plain http", "service worker"} {
		t.Run(kind, func(t *testing.T) {
			host := startClassHost(t, dir)
			host.setFault(addHeader("", "Cache-Control", "max-age=86400"))
			address := host.plain
			if kind == "service worker" {
				address = host.secure
			}
			p := openAddress(t, browser, "the site", address+"write.html")
			p.writeCode("// mine")
			p.load(chromedp.Navigate(address + "lesson-1.html"))
			p.awaitRun()
			if address == host.secure {
				p.awaitOfflineCopy()
			}

			host.publish(updated)
			p.reload()

			p.await("the page runs the updated script", `globalThis.isUpdated`)
			p.load(chromedp.Navigate(address + "write.html"))
			p.await("the student's code is still there", `document.querySelector('#code').value.includes('// mine')`)
		})
	}
}

// If the site is updated while the WebAssembly program is downloading, the page must end up on the new build and start
// only one worker.
func testUpdateWhileLoading(t *testing.T, dir, updated string) {
	host := startClassHost(t, dir)
	var workers atomic.Int32
	host.setFault(func(_ http.ResponseWriter, r *http.Request) bool {
		switch {
		case strings.HasSuffix(r.URL.Path, ".gz"):
			host.publish(updated)
		case strings.HasSuffix(r.URL.Path, "/worker.js"):
			workers.Add(1)
		}
		return false
	})

	p := openSite(t, startBrowser(t), host.plain+"lesson-1.html")

	p.await("the page runs the updated script", `globalThis.isUpdated`)
	p.playSlide()
	p.wantClean()
	if got := workers.Load(); got != 1 {
		t.Errorf("after an update during the download, the page has started %d workers, want 1", got)
	}
}

// Midway through an upload, the server may have the new service worker but the old HTML pages. The worker must not
// cache those pages as part of the new build.
func testVisitDuringUpload(t *testing.T, dir, updated string) {
	host, oldPages := startClassHost(t, updated), startClassHost(t, dir)
	host.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, ".html") {
			return false
		}
		w.Header().Set("Cache-Control", "no-store") // avoid a 304, as both builds may have the same mtime
		oldPages.ServeHTTP(w, r)
		return true
	})
	p := openSite(t, startBrowser(t), host.secure+"play.html")
	evaluate[bool](p, `navigator.serviceWorker.register('offline.js').then(found => !!(globalThis.found = found))`)
	p.await("the installation has ended", `!found.installing`)

	host.setFault(nil)
	p.reload()
	p.awaitOfflineCopy()

	host.setFault(dropConnection)
	p.load(chromedp.Navigate(host.secure + "lesson-2.html"))
	if said := p.awaitOutcome(lessonPage); said != "" {
		t.Errorf("offline after a visit during an upload, the page says %q, want it to work", said)
	}
}
