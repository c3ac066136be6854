//go:build long

package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"parking/node/testkit"
)

var failedFiles = flag.Int("site.files", 4, "how many of each page's files TestSite/failures/files fails; 0 means all")

// A pageKind is one of the site's pages, with a JavaScript expression that is truthy once the page works.
type pageKind struct{ name, file, works string }

const clusterRuns = `globalThis.parking?.stream?.isOpening === false && document.querySelector('#loading').hidden`

var (
	storyPage  = pageKind{"story", "", `document.querySelector('#status').textContent.includes('are real programs')`}
	lessonPage = pageKind{"lesson", "lesson-1.html", clusterRuns}
	playPage   = pageKind{"free play", "play.html", clusterRuns}
	// write.html doesn't load its worker until "Attack" is clicked, so the expression clicks it.
	writePage = pageKind{"write", "write.html", `(document.querySelector('#result h2') || document.querySelector('#attack').click(),
		document.querySelector('[data-outcome=broken]'))`}

	pageKinds = []pageKind{storyPage, lessonPage, playPage, writePage}
)

// complaint matches the error that a page shows when it can't start.
const complaint = `(This page can’t run|This page’s scripts haven’t started|The attack can’t start\s+).*`

// awaitOutcome waits until the page either works or shows an error. It returns the error's text, or "" if the page works.
func (p *tab) awaitOutcome(kind pageKind) string {
	p.t.Helper()
	said := fmt.Sprintf(`(/%s/.exec(document.body.innerText)?.[0] ?? '')`, complaint)
	p.await("the page works or says what is wrong", said+" || "+kind.works)
	return evaluate[string](p, said)
}

func testSiteFailures(t *testing.T, dir string) {
	t.Run("files", func(t *testing.T) { testFailingFiles(t, dir) })
	t.Run("settings", func(t *testing.T) { testServerSettings(t, dir) })
	t.Run("worker", func(t *testing.T) { testWorkerClosesItself(t, dir) })
	t.Run("blocked download", func(t *testing.T) { testBlockedDownload(t, dir) })
}

// A fileFailure is a way for a request to fail. Its want field is a regexp matching the page's error message, with NAME
// as a placeholder for the file name.
type fileFailure struct {
	name  string
	fault hostFault
	once  bool
	want  string
}

var fileFailures = []fileFailure{
	{name: "missing", fault: replyWith(http.StatusNotFound), want: `doesn’t have .*NAME .*upload`},
	{name: "forbidden", fault: replyWith(http.StatusForbidden), want: `refuses to send .*NAME `},
	{name: "overloaded", fault: replyWith(http.StatusServiceUnavailable), want: `error 503 for .*NAME.*reload`},
	{name: "dropped", fault: dropConnection, want: `isn’t responding.*reload`},
	{name: "overloaded once", fault: replyWith(http.StatusServiceUnavailable), once: true, want: `Reload`},
}

func (f fileFailure) only(file string) hostFault {
	var hasFailed atomic.Bool
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != file || f.once && hasFailed.Swap(true) {
			return false
		}
		return f.fault(w, r)
	}
}

// If a file fails to load, the page must report the cause. If it fails only once, the page may recover by itself
// instead. Once the server is healthy again, a reload must fix the page.
func testFailingFiles(t *testing.T, dir string) {
	seed, browser := testkit.Seed(t), startBrowser(t)
	for _, kind := range pageKinds {
		t.Run(kind.name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			files := listFiles(t, browser, dir, kind)
			random.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
			if *failedFiles > 0 {
				files = files[:min(*failedFiles, len(files))]
			}
			for _, file := range files {
				failure := fileFailures[random.IntN(len(fileFailures))]
				t.Run(strings.TrimPrefix(file, "/course/")+" "+failure.name, func(t *testing.T) {
					testFailingFile(t, browser, dir, kind, file, failure)
				})
			}
		})
	}
}

func listFiles(t *testing.T, browser context.Context, dir string, kind pageKind) []string {
	host := startClassHost(t, dir)
	p := openAddress(t, browser, "the site", host.plain+kind.file)
	defer p.close()
	if said := p.awaitOutcome(kind); said != "" {
		t.Fatalf("on a healthy server, the page says %q, want it to work", said)
	}
	files := slices.DeleteFunc(host.requests(), func(file string) bool { return file == "/course/"+kind.file })
	if len(files) < 10 {
		t.Fatalf("the page requested %q, want at least 10 files", files)
	}
	return files
}

func testFailingFile(t *testing.T, browser context.Context, dir string, kind pageKind, file string, failure fileFailure) {
	host := startClassHost(t, dir) // a new port, so nothing is cached
	host.setFault(failure.only(file))
	want := strings.Replace(failure.want, "NAME", regexp.QuoteMeta(path.Base(file)), 1)
	if path.Base(file) == "load.js" {
		want = `reload the page.*blocks load\.js` // load.js diagnoses failures, so without it the message is generic
	}

	p := openAddress(t, browser, "the site", host.plain+kind.file)
	said := p.awaitOutcome(kind)

	if said == "" && failure.once {
		return
	}
	if !regexp.MustCompile(want).MatchString(said) {
		t.Errorf("the page says %q, want a match for %q", said, want)
	}

	host.setFault(nil)
	p.load(chromedp.Reload())
	if said := p.awaitOutcome(kind); said != "" {
		t.Errorf("after the server has recovered and a reload, the page says %q, want it to work", said)
	}
}

// The site must work under the Content Security Policy in the manual. Given a stricter policy or a wrong MIME type, a
// page must report the cause and not suggest reloading, which can't help.
func testServerSettings(t *testing.T, dir string) {
	policy := func(text string) hostFault { return addHeader("", "Content-Security-Policy", text) }
	manual := regexp.MustCompile(`default-src .*`).FindString(readRepoFile(t, "docs/site.md"))
	if manual == "" {
		t.Fatal("docs/site.md contains no policy, want one that starts with default-src")
	}
	cdn := startClassHost(t, dir)
	redirectStyles := func(w http.ResponseWriter, r *http.Request) bool {
		if path.Ext(r.URL.Path) != ".css" {
			return false
		}
		http.Redirect(w, r, cdn.plain+strings.TrimPrefix(r.URL.Path, "/course/"), http.StatusFound)
		return true
	}
	browser := startBrowser(t)
	for _, c := range []struct {
		name  string
		fault hostFault
		want  string // empty if the page must work; KEYWORD stands for what the page needs in script-src
	}{
		{"the manual's policy", policy(manual), ""},
		{"styles on another host", redirectStyles, ""},
		{"no eval", policy("default-src 'self'"), `Content-Security-Policy.*add 'KEYWORD'`},
		{"no workers", policy("worker-src 'none'"), `Content-Security-Policy.*worker-src`},
		{"no origin", policy("sandbox allow-scripts"), `allow-same-origin`},
		{"scripts as text", addHeader(".js", "Content-Type", "text/plain"), `as text/plain.*text/javascript`},
		{"styles as text", addHeader(".css", "Content-Type", "text/plain"), `as text/plain.*text/css`},
	} {
		for _, kind := range []pageKind{storyPage, lessonPage, writePage} { // omits free play, which loads like a lesson
			t.Run(c.name+"/"+kind.name, func(t *testing.T) {
				host := startClassHost(t, dir)
				host.setFault(c.fault)
				keyword := "wasm-unsafe-eval"
				if kind == writePage {
					keyword = "unsafe-eval" // for the student's code
				}
				want := strings.Replace(c.want, "KEYWORD", keyword, 1)

				said := openAddress(t, browser, "the site", host.plain+kind.file).awaitOutcome(kind)

				if c.want == "" && said != "" {
					t.Errorf("the page says %q, want it to work", said)
				}
				if !regexp.MustCompile(want).MatchString(said) {
					t.Errorf("the page says %q, want a match for %q", said, want)
				}
				if strings.Contains(strings.ToLower(said), "reload") {
					t.Errorf("the page says %q, want no advice to reload", said)
				}
			})
		}
	}
}

// If the Content Security Policy blocks the WebAssembly download, the page must blame the policy, even though fetch
// fails just as it would if the server were down.
func testBlockedDownload(t *testing.T, dir string) {
	host := startClassHost(t, dir)
	host.setFault(addHeader("", "Content-Security-Policy", "connect-src 'none'"))

	said := openAddress(t, startBrowser(t), "the site", host.plain+lessonPage.file).awaitOutcome(lessonPage)

	if !strings.Contains(said, "connect-src") {
		t.Errorf("under connect-src 'none', the page says %q, want it to name that directive", said)
	}
}

// A page that has failed must stop its worker, even in the middle of a download. It must not terminate the worker, because
// that can crash the tab while the program is compiling. The crash itself needs a busy machine.
func testWorkerClosesItself(t *testing.T, dir string) {
	browser := startBrowser(t)
	for _, c := range []struct {
		kind   pageKind
		failed string
	}{{lessonPage, "draft.js"}, {storyPage, "recorder.js"}} {
		t.Run(c.kind.name, func(t *testing.T) {
			host := startClassHost(t, dir)
			var hasStalled atomic.Bool
			host.setFault(func(w http.ResponseWriter, r *http.Request) bool {
				switch {
				case path.Base(r.URL.Path) == c.failed:
					return replyWith(http.StatusServiceUnavailable)(w, r)
				case path.Ext(r.URL.Path) == ".gz" && !hasStalled.Swap(true):
					program, _ := os.ReadFile(filepath.Join(dir, path.Base(r.URL.Path)))
					w.Write(program[:len(program)/4])
					return staySilent(w, r)
				}
				return false
			})
			p := openAddress(t, browser, "the site", "about:blank")
			p.do(call(page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
				Source: `Worker.prototype.terminate = () => { globalThis.hasTerminated = true; }`,
			}), chromedp.Navigate(host.plain+c.kind.file))

			p.awaitText("body", "error 503")

			if evaluate[bool](p, `!!globalThis.hasTerminated`) {
				t.Fatalf("after %s failed, the page terminated its worker, want the worker to close itself", c.failed)
			}
			hasNoWorker := func() bool {
				targets, err := chromedp.Targets(p.ctx)
				return err == nil && !slices.ContainsFunc(targets, func(i *target.Info) bool { return i.Type == "worker" })
			}
			if !testkit.Poll(testkit.Patience, hasNoWorker) {
				t.Errorf("%v after %s failed, the page still has a worker, want none", testkit.Patience, c.failed)
			}
		})
	}
}
