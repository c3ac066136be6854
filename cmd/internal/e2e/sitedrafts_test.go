//go:build long

package e2e

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// A draftEditor is a text area whose contents the site saves in localStorage.
type draftEditor struct{ page, selector, key string }

var (
	mergeEditor    = draftEditor{"write.html#count", "#code", "parking write count"}
	exerciseEditor = draftEditor{"lesson-1.html", "#session", "parking exercise 1"}
)

func testSiteDrafts(t *testing.T, dir string) {
	browser := startBrowser(t)
	for name, e := range map[string]draftEditor{"merge": mergeEditor, "exercise": exerciseEditor} {
		t.Run(name+" in two tabs", func(t *testing.T) { testDraftInTwoTabs(t, browser, startClassHost(t, dir).plain, e) })
		t.Run(name+" replaced", func(t *testing.T) { testDraftReplacedElsewhere(t, browser, startClassHost(t, dir).plain, e) })
	}
	t.Run("start again in another tab", func(t *testing.T) { testResetInAnotherTab(t, browser, startClassHost(t, dir).plain) })
	t.Run("full storage", func(t *testing.T) { testDraftWithFullStorage(t, browser, startClassHost(t, dir).plain) })
	t.Run("blocked storage", func(t *testing.T) { testDraftWithBlockedStorage(t, browser, startClassHost(t, dir).plain) })
	t.Run("link", func(t *testing.T) { testDraftFromLink(t, browser, startClassHost(t, dir).plain) })
}

// open opens the editor in a new tab, and counts that tab's storage events in the JavaScript global "heard".
func (e draftEditor) open(t *testing.T, browser context.Context, home string) *tab {
	t.Helper()
	p := openAddress(t, browser, "the site", home+e.page)
	if e == exerciseEditor {
		p.awaitRun()
	}
	p.await("the editor has its text", fmt.Sprintf(`document.querySelector(%q).value`, e.selector))
	evaluate[any](p, `globalThis.heard = 0; addEventListener('storage', () => heard++)`)
	return p
}

func (e draftEditor) write(p *tab, text string) {
	p.t.Helper()
	evaluate[any](p, fmt.Sprintf(`(editor => {
		editor.closest('[popover]')?.showPopover();
		editor.focus();
		editor.select();
	})(document.querySelector(%q))`, e.selector))
	p.send(text)
}

// leave tells the editor that the student has switched to another tab, which a headless browser doesn't do.
func (e draftEditor) leave(p *tab) {
	p.t.Helper()
	evaluate[any](p, fmt.Sprintf(`document.querySelector(%q).dispatchEvent(new Event('blur'))`, e.selector))
}

func (e draftEditor) want(p *tab, after, want string) {
	p.t.Helper()
	if got := evaluate[string](p, fmt.Sprintf(`document.querySelector(%q).value`, e.selector)); got != want {
		p.t.Errorf("after %s, the editor shows %q, want %q", after, got, want)
	}
}

func (e draftEditor) wantStored(p *tab, after, want string) {
	p.t.Helper()
	if got := evaluate[string](p, fmt.Sprintf(`localStorage[%q]`, e.key)); got != want {
		p.t.Errorf("after %s, the storage has %q, want %q", after, got, want)
	}
}

func testDraftInTwoTabs(t *testing.T, browser context.Context, home string, e draftEditor) {
	older, newer := e.open(t, browser, home), e.open(t, browser, home)

	e.write(newer, "an hour of work")
	older.await("the older tab has heard of the change", `heard === 1`)
	e.want(older, "a change in the newer tab", "an hour of work")

	evaluate[any](older, `performance.now = () => 0`) // freeze the clock, so the page thinks the student is still typing
	e.write(older, "half a sentence")
	newer.await("the newer tab has heard of the change", `heard === 1`)
	evaluate[any](newer, fmt.Sprintf(`localStorage[%q] = 'half a sentence, completed'`, e.key))
	older.await("the older tab has heard of the second change", `heard === 2`)
	e.want(older, "a change in another tab while the student types", "half a sentence")

	evaluate[any](older, fmt.Sprintf(`['blur', 'focus'].forEach(type =>
		document.querySelector(%q).dispatchEvent(new Event(type)))`, e.selector))
	e.want(older, "leaving the editor and returning", "half a sentence, completed")
}

// If another tab saves something else, the tab with the student's work may have the last copy. It must keep that, even
// if the student has only looked at it there, and must not overwrite the newer text.
func testDraftReplacedElsewhere(t *testing.T, browser context.Context, home string, e draftEditor) {
	typed, visited := e.open(t, browser, home), e.open(t, browser, home)
	e.write(typed, "my own solution")
	e.leave(typed)
	visited.await("the second tab has heard of the change", `heard === 1`)
	evaluate[any](visited, `document.dispatchEvent(new Event('visibilitychange'))`)
	opened, other := e.open(t, browser, home), e.open(t, browser, home)

	e.write(other, "the model answer")

	for _, p := range []*tab{typed, visited, opened} {
		p.awaitText(".warning[role=alert]", "isn’t being saved")
		e.want(p, "another tab replaced the text", "my own solution")
	}
	e.write(typed, "my own solution, improved")
	e.wantStored(typed, "an edit in the tab that was left behind", "the model answer")
}

func testResetInAnotherTab(t *testing.T, browser context.Context, home string) {
	older, newer := mergeEditor.open(t, browser, home), mergeEditor.open(t, browser, home)
	starter := evaluate[string](older, `document.querySelector('#code').value`)
	evaluate[any](older, `document.querySelector('#attack').click()`)
	older.await("the attack has ended", `document.querySelector('[data-outcome]')`)
	mergeEditor.write(newer, "an hour of work")
	older.await("the older tab has heard of the change", `heard === 1`)
	older.wantNoOutcome("an edit in another tab", "You have changed the code")

	evaluate[any](newer, `confirm = () => true; document.querySelector('#reset').click()`)
	older.await("the older tab has heard of the reset", `heard === 2`)
	mergeEditor.write(newer, "a fresh start")

	older.awaitText("[role=alert]", "isn’t being saved")
	mergeEditor.want(older, `"Start again" and an edit in another tab`, "an hour of work")
	mergeEditor.write(older, "an hour and a minute")
	mergeEditor.wantStored(older, "an edit in the tab that was left behind", "a fresh start")
	evaluate[any](older, `confirm = () => true; document.querySelector('#reset').click()`)
	mergeEditor.want(older, `"Start again" in the tab that was left behind`, starter)
	mergeEditor.wantStored(older, `"Start again" in the tab that was left behind`, "a fresh start")
}

func testDraftWithFullStorage(t *testing.T, browser context.Context, home string) {
	p := mergeEditor.open(t, browser, home)
	mergeEditor.write(p, "short")
	evaluate[any](p, `for (let size = 2 ** 22; size >= 1; size /= 2) try { localStorage[size] = 'x'.repeat(size); } catch {}
		globalThis.warnings = 0;
		new MutationObserver(changes => warnings += changes.length).observe(document.querySelector('#work'), { childList: true })`)

	const text = "a text that no longer fits into the storage"
	mergeEditor.write(p, text)
	p.send("!")

	p.awaitText("[role=alert]", "can’t save your work")
	if got := evaluate[int](p, `warnings`); got != 1 {
		t.Errorf("after two edits with full storage, the page added or removed its warning %d times, want 1", got)
	}
	for _, task := range []string{"list", "count"} {
		evaluate[any](p, fmt.Sprintf(`location.hash = %q`, task))
		p.await("the page shows the task "+task, `document.querySelector('#tasks [aria-current]').hash === location.hash`)
	}
	mergeEditor.want(p, "a visit to another task", text+"!")

	evaluate[any](p, `localStorage.clear()`)
	mergeEditor.write(p, "it fits again")
	p.await("the warning has gone", `!document.querySelector('[role=alert]')`)
	p.wantClean()
}

// "Resume the lesson" normally reloads the page, which would lose the student's draft if localStorage is blocked. The
// draft must survive even then.
func testDraftWithBlockedStorage(t *testing.T, browser context.Context, home string) {
	p := openAddress(t, browser, "the site", "about:blank")
	p.do(call(page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('denied', 'SecurityError'); } })`,
	}), chromedp.Navigate(home+exerciseEditor.page))
	p.awaitRun()
	p.playSlide()
	shown := evaluate[int](p, `parking.show.slide.shown`)

	exerciseEditor.write(p, "start larry")
	p.awaitText("#exercise [role=alert]", "can’t save your work")
	p.click("Check my session")
	// Wait for this button before the next click, because it shifts the other buttons when it appears.
	p.awaitText("#practise:not([hidden])", "Change my session")
	p.click("Resume the lesson")

	p.await("the lesson is back at its slide", fmt.Sprintf(`!parking.companion.isChecking && parking.show.slide?.shown === %d`, shown))
	exerciseEditor.want(p, "resuming the lesson", "start larry")
	p.wantClean()
}

func testDraftFromLink(t *testing.T, browser context.Context, home string) {
	p := exerciseEditor.open(t, browser, home)
	exerciseEditor.write(p, "start gary")
	p.click("Check my session")
	p.await("the check has ended", `parking.show.slide?.outcome`)
	link := home + exerciseEditor.page + p.linkOfAnotherVersion()
	shared := openSite(t, browser, link)
	exerciseEditor.write(p, "my own work")
	exerciseEditor.leave(p)
	shared.awaitText("#exercise [role=alert]", "isn’t being saved")
	exerciseEditor.want(shared, "an edit in the student's own tab", "start gary")

	shared.reload()
	shared.awaitText("#exercise [role=alert]", "it replaces the one that you saved")
	exerciseEditor.write(shared, "start gary harry")

	exerciseEditor.wantStored(shared, "an edit of the link's session", "start gary harry")
	p.awaitText("#exercise [role=alert]", "isn’t being saved")
	exerciseEditor.want(p, "an edit of the link's session in another tab", "my own work")
}
