//go:build long

package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// When the page truncates a node's name, the end must stay readable. The page clips the start of the name by laying it
// out right to left, which must not reorder leading or trailing digits and hyphens.
func TestPageKeepsEndsOfNames(t *testing.T) {
	t.Parallel()
	const unbreakable = "workshopeucentralparkingnumber00"
	browser := startBrowser(t)
	nodes := startPageNodes(t, "crdt", unbreakable, "1-2-parking-staging-eu-central-1", "1-2-parking-staging-eu-north-2--")
	p := openTab(t, browser, nodes[0])
	p.await("the page shows three nodes", "observer.nodes().length === 3")
	nodes[1].mustReach("isolate " + unbreakable)
	nodes[1].mustRun("track_entry A 1")
	p.await("a state mentions a node", "observer.nodes().some(node => node.state.startsWith('cannot see '))")
	p.await("a vehicle mentions a node", "document.querySelector('.vehicle small')?.textContent.startsWith('not on ')")

	for _, subject := range []string{"Vehicles", "Failure detection"} {
		evaluate[any](p, fmt.Sprintf(`{
			const menu = document.querySelector('#subject');
			menu.selectedIndex = [...menu.options].findIndex(option => option.text === %q);
			menu.dispatchEvent(new Event('change'));
		}`, subject))
		for _, size := range [][2]int64{{1280, 720}, {390, 700}} {
			p.do(chromedp.EmulateViewport(size[0], size[1]))
			p.await("the window has its size", fmt.Sprintf("innerWidth === %d", size[0]))
			for density, height := range map[string]string{"wide": "34em", "medium": "22em", "slim": "12em"} {
				evaluate[any](p, fmt.Sprintf("document.querySelector('#stage').style.height = %q", height))
				p.await("the rows are "+density, fmt.Sprintf("parking.area.density === %q", density))
				evaluate[any](p, "new Promise(drawn => requestAnimationFrame(() => requestAnimationFrame(drawn)))")

				if got := evaluate[[]string](p, "observer.unreadableNames()"); len(got) > 0 {
					t.Errorf("showing %s in %s rows at %v: got unreadable names %q, want none", subject, density, size, got)
				}
			}
		}
	}
	p.wantClean()
}
