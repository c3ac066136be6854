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

	"parking/node/lab/testkit"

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

// plainHost is a name for 127.0.0.1 that the browser doesn't treat as secure, so its pages get no service worker.
const plainHost = "classroom.test"

// startBrowser starts Chromium without a window, and ends it with the test. It skips the test if Chromium is missing.
func startBrowser(t testing.TB) context.Context {
	t.Helper()
	var path string
	var err error
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err = exec.LookPath(name); err == nil {
			break
		}
	}
	testkit.Needs(t, "Chromium (Debian: chromium)", err)
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]), chromedp.ExecPath(path), chromedp.StartTimeout(testkit.Patience),
		// The browser can reach only 127.0.0.1, whatever the page or the browser itself asks for.
		chromedp.Flag("host-resolver-rules", "MAP "+plainHost+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox) // the sandbox refuses to run as root
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	browser, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	testkit.Needs(t, "a Chromium that starts", chromedp.Do(browser)) // its sandbox needs user namespaces
	return browser
}

// A tab is a browser window that shows a live page.
type tab struct {
	t      testing.TB
	ctx    context.Context
	close  func() // a tab of the site runs its cluster until it is closed, or the test ends
	server string // the name of the node that serves the page

	mu       sync.Mutex
	requests []string // the addresses that the page has asked for
	errors   []string // what the console shows as an error
}

// pageScript observes a live page. It runs before the page's own scripts.
//
//go:embed testdata/page.js
var pageScript string

// openTab opens the page of a node. The browser says that its user prefers reduced motion, so the page shows each event
// at once.
func openTab(t testing.TB, browser context.Context, n *pageNode) *tab {
	t.Helper()
	p := openAddress(t, browser, n.Name, n.address)
	p.await("the page shows the nodes", `observer.nodes().length > 0`)
	return p
}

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

// call returns an action that sends a command of the DevTools protocol to the browser.
func call[P, R any](command cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, command, params)
		return err
	})
}

// setTheme makes the page use the dark or the light theme.
func (p *tab) setTheme(theme string) {
	p.t.Helper()
	p.do(call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: theme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}}))
	p.await("the page uses the theme", fmt.Sprintf("matchMedia('(prefers-color-scheme: %s)').matches && parking.theme.background === getComputedStyle(document.documentElement).getPropertyValue('--bg').trim()", theme))
}

// listen records what the browser reports about the page.
func (p *tab) listen(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *cdpnetwork.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	case *log.EventEntryAdded: // such as a breach of the content security policy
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

// wantClean checks that the page has asked only its own server, and that the console shows no error.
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

// do runs actions in the tab.
func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// evaluate returns the value of a JavaScript expression in the tab.
func evaluate[T any](p *tab, expression string) T {
	p.t.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("evaluating JavaScript in the tab: %v\n%s", err, expression)
	}
	return v
}

// await waits until a JavaScript expression is true.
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

// press presses keys while the diagram has the focus.
func (p *tab) press(keys ...string) {
	p.t.Helper()
	p.do(chromedp.Focus(chromedp.ID("diagram")))
	p.send(keys...)
}

// send presses keys, or enters texts with more than one character. They go to the element that has the focus.
func (p *tab) send(keys ...string) {
	p.t.Helper()
	for _, k := range keys {
		if len(k) > 1 && k[0] < 0x80 {
			p.do(call(input.InsertText, input.InsertTextParams{Text: k}))
			continue
		}
		// The key events of kb.Encode enter the character even if the page has handled the key. A real key does not.
		r, _ := utf8.DecodeRuneInString(k)
		events := kb.Encode(r)
		down, up := events[0], events[len(events)-1]
		if len(events) == 3 {
			down.Text = events[1].Text
		}
		p.do(call(input.DispatchKeyEvent, *down), call(input.DispatchKeyEvent, *up))
	}
}

// stepBackTo goes back in time with the arrow key until a JavaScript expression is true, and then returns to the
// present.
func (p *tab) stepBackTo(what, expression string) {
	p.t.Helper()
	if !p.stepBack(expression) {
		p.t.Errorf("at no earlier moment of the page of %s %s", p.server, what)
	}
	p.press("l")
}

// stepBack goes back in time with the arrow key until a JavaScript expression is true. It returns false if the
// expression is true at no earlier moment.
func (p *tab) stepBack(expression string) bool {
	p.t.Helper()
	for before := math.Inf(1); ; {
		p.press(kb.ArrowLeft)
		if evaluate[bool](p, "new Promise(requestAnimationFrame).then(() => !!("+expression+"))") {
			return true
		}
		position := evaluate[float64](p, "parking.position")
		if position >= before { // this is the first moment that the page knows
			return false
		}
		before = position
	}
}
