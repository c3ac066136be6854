//go:build long

package e2e

import (
	"context"
	_ "embed"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"parking/node/testkit"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// plainHost is a hostname that the test browser resolves to 127.0.0.1. Unlike that address, it isn't a secure context,
// so its pages get no service worker.
const plainHost = "classroom.test"

// browsers lists Chromium's programs in order of preference. The headless shell has the same engine as the full browser, but
// no user interface to build for each tab, which saves a third of the CPU time.
var browsers = []string{"chromium-headless-shell", "chrome-headless-shell", "chromium", "chromium-browser", "google-chrome"}

// startBrowser runs headless Chromium until the test ends. It skips the test if Chromium is missing or won't start.
func startBrowser(t testing.TB) context.Context {
	t.Helper()
	var path string
	var err error
	for _, name := range browsers {
		if path, err = exec.LookPath(name); err == nil {
			break
		}
	}
	testkit.Needs(t, "Chromium (Debian: chromium-headless-shell)", err)
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]), chromedp.ExecPath(path), chromedp.StartTimeout(testkit.Patience),
		// Most tabs close before optimized WebAssembly would repay the cost of compiling it, so optimize only the hottest code.
		chromedp.Flag("js-flags", "--wasm-tiering-budget=2000000000"),
		// Keep both the page and Chromium itself off the network: they can reach only 127.0.0.1.
		chromedp.Flag("host-resolver-rules", "MAP "+plainHost+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox) // the sandbox refuses to run as root
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	browser, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	testkit.Needs(t, "a Chromium that starts", chromedp.Do(browser)) // can fail if its sandbox can't create user namespaces
	return browser
}

// A tab is a browser tab showing a node's live page or the project's site. Tests drive it with the press and do
// methods, and inspect it by passing JavaScript to await and evaluate. That JavaScript usually calls the observer
// object in testdata/page.js. Errors fail the test.
type tab struct {
	t      testing.TB
	ctx    context.Context
	close  func() // closes the tab early, which stops any cluster simulated in it
	server string // name of the node that serves the page

	mu       sync.Mutex
	requests []string // URLs the page has requested
	errors   []string // console errors and uncaught exceptions
}

// pageScript instruments the live page. It runs before the page's own scripts.
//
//go:embed testdata/page.js
var pageScript string

// openTab opens n's live page and waits for it to show the nodes. The tab prefers reduced motion, so events appear
// without animation.
func openTab(t testing.TB, browser context.Context, n *pageNode) *tab {
	t.Helper()
	p := openAddress(t, browser, n.Name, n.address)
	p.await("the page shows the nodes", `observer.nodes().length > 0`)
	return p
}

// openAddress opens a URL in a new tab of 1440 by 900 pixels. The server argument identifies the page in failure messages.
func openAddress(t testing.TB, browser context.Context, server, address string) *tab {
	t.Helper()
	p := &tab{t: t, server: server}
	p.ctx, p.close = chromedp.NewContext(browser, chromedp.WithListener(p.listen))
	t.Cleanup(p.close)
	p.do(
		call(cdpnetwork.Enable, cdpnetwork.EnableParams{}),
		call(log.Enable, cdp.Empty{}),
		call(page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: pageScript}),
		call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}}}),
		chromedp.EmulateViewport(1440, 900),
		chromedp.Navigate(address),
	)
	return p
}

func call[P, R any](command cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, command, params)
		return err
	})
}

// setTheme switches to the "dark" or "light" theme and waits for the page to apply it.
func (p *tab) setTheme(theme string) {
	p.t.Helper()
	p.do(call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: theme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}}))
	p.await("the page uses the theme", fmt.Sprintf("matchMedia('(prefers-color-scheme: %s)').matches && parking.theme.background === getComputedStyle(document.documentElement).getPropertyValue('--bg').trim()", theme))
}

func (p *tab) listen(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *cdpnetwork.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	case *log.EventEntryAdded: // such as a Content Security Policy violation
		if e.Entry.Level == log.EntryLevelError {
			p.errors = append(p.errors, e.Entry.Text+" "+e.Entry.URL)
		}
	case *runtime.EventExceptionThrown:
		p.errors = append(p.errors, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError || e.Type == runtime.ConsoleAPICalledTypeAssert {
			for _, a := range e.Args {
				p.errors = append(p.errors, fmt.Sprintf("console.%s: %s %s", e.Type, a.Value, a.Description))
			}
		}
	}
}

// wantClean fails the test if the page has made a cross-origin request or logged an error.
func (p *tab) wantClean() {
	p.t.Helper()
	origin := evaluate[string](p, "location.origin")
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.requests {
		if !strings.HasPrefix(r, origin+"/") && !strings.HasPrefix(r, "data:") {
			p.t.Errorf("the page asked for %s", r)
		}
	}
	if len(p.requests) < 3 {
		p.t.Errorf("the test has seen only these requests: %v", p.requests)
	}
	if len(p.errors) > 0 {
		slices.Sort(p.errors)
		p.t.Errorf("the console shows\n%s", strings.Join(slices.Compact(p.errors), "\n"))
	}
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// load runs a navigation or a reload, and waits until the new document has loaded. chromedp alone isn't enough: it returns
// early if the old page calls history.replaceState meanwhile, as the site does to save its run.
func (p *tab) load(navigation chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	p.loadBy(func() { p.do(navigation) })
}

// loadBy calls action, which must trigger a page load, and waits until the new document has loaded.
func (p *tab) loadBy(action func()) {
	p.t.Helper()
	evaluate[bool](p, `globalThis.isOldDocument = true`)
	action()
	p.await("the browser has loaded a new document", `!globalThis.isOldDocument && document.readyState === 'complete'`)
}

// evaluate returns the value of a JavaScript expression, awaiting it if it is a promise.
func evaluate[T any](p *tab, expression string) T {
	p.t.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("evaluating JavaScript in the tab: %v\n%s", err, expression)
	}
	return v
}

// await polls a JavaScript expression until it is truthy. After testkit.Patience it fails the test, printing the page's
// text and any console errors. Unlike evaluate, it doesn't await promises.
func (p *tab) await(what, expression string) {
	p.t.Helper()
	var err error
	if testkit.Poll(testkit.Patience, func() (ok bool) {
		ok, err = chromedp.Run(p.ctx, chromedp.Evaluate[bool]("!!("+expression+")"))
		return ok
	}) {
		return
	}
	text, _ := chromedp.Run(p.ctx, chromedp.Evaluate[string]("document.body.innerText"))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.t.Fatalf("after %v this condition does not hold: %s (%s, %v)\nthe page shows\n%s\nand the console\n%s",
		testkit.Patience, what, expression, err, text, strings.Join(p.errors, "\n"))
}

// press is like send, but focuses the diagram first.
func (p *tab) press(keys ...string) {
	p.t.Helper()
	p.do(chromedp.Focus(chromedp.ID("diagram")))
	p.send(keys...)
}

// send types into the focused element. Each argument is a single key, or an ASCII string to insert as text.
func (p *tab) send(keys ...string) {
	p.t.Helper()
	for _, k := range keys {
		if len(k) > 1 && k[0] < 0x80 {
			p.do(call(input.InsertText, input.InsertTextParams{Text: k}))
			continue
		}
		// kb.Encode returns a separate char event, which would insert the character even if the page handled the
		// keydown. Send the text with the keydown instead, as a real keyboard does.
		r, _ := utf8.DecodeRuneInString(k)
		events := kb.Encode(r)
		down, up := events[0], events[len(events)-1]
		if len(events) == 3 {
			down.Text = events[1].Text
		}
		p.do(call(input.DispatchKeyEvent, *down), call(input.DispatchKeyEvent, *up))
	}
}

// stepBackTo rewinds the page's history until expression is true, and fails the test if it never is. It then returns to
// the live view.
func (p *tab) stepBackTo(what, expression string) {
	p.t.Helper()
	if !p.stepBack(expression) {
		p.t.Errorf("at no earlier moment of the page of %s %s", p.server, what)
	}
	p.press("l")
}

// stepBack presses the left arrow key until a JavaScript expression is true. It returns false if it runs out of history
// first.
func (p *tab) stepBack(expression string) bool {
	p.t.Helper()
	for before := math.Inf(1); ; {
		p.press(kb.ArrowLeft)
		if evaluate[bool](p, "new Promise(requestAnimationFrame).then(() => !!("+expression+"))") {
			return true
		}
		position := evaluate[float64](p, "parking.position")
		if position >= before { // reached the start of the history
			return false
		}
		before = position
	}
}
