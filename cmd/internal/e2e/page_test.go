//go:build long

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/node/testkit"
)

// The live page must show what really happens in the cluster. The test opens the pages of two of the three nodes. Each
// step builds on the previous ones.
func TestPage(t *testing.T) {
	t.Parallel()
	c := newPageTest(t, "crdt")
	c.step("changes", c.testChanges)
	c.step("markup in plates", c.testMarkup)
	c.step("detour", c.testDetour)
	c.step("partition", c.testPartition)
	c.step("heal", c.testHeal)
	c.step("a node dies", c.testDeath)
	c.step("arrows", c.testArrows)
	c.step("history", c.testHistory)
	c.step("keyboard", c.testKeyboard)
	c.step("widths", c.testWidths)
	c.step("requests and errors", func() {
		for _, p := range c.tabs {
			p.wantClean()
		}
	})
	c.step("reload", c.testReload)
	c.step("the serving node does not answer", c.testSilentServer)
	c.step("the serving node dies", c.testServerDeath)
}

func (c *pageTest) testChanges() {
	c.awaitLots(c.everywhere(""))
	for _, x := range []struct {
		at            *pageNode
		line, present string
	}{
		{c.larry, `track_entry "ABC 123" 1`, "ABC 123"},
		{c.gary, `gate 2 enter "KLM 42"`, "ABC 123, KLM 42"},
		{c.harry, `track_exit "KLM 42" 3`, "ABC 123"},
		{c.harry, "set spaces 5", "ABC 123"},
		{c.larry, "set spaces 4", "ABC 123"},
	} {
		x.at.mustRun(x.line)
		c.awaitLots(c.everywhere(x.present))
	}
}

// testPartition fills the lot on both sides of a partition, with a page open on each side.
func (c *pageTest) testPartition() {
	c.larry.mustReach("partition larry | gary harry")
	for _, plate := range []string{"L 1", "L 2", "TWICE"} {
		c.larry.mustRun(fmt.Sprintf("track_entry %q 1", plate))
	}
	c.gary.mustRun(`track_entry "G 1" 2`)
	c.gary.mustRun(`track_entry "TWICE" 2`)
	c.harry.mustRun(`track_entry "H 1" 3`)
	others := "ABC 123, G 1, H 1, TWICE"
	c.awaitLots(map[*pageNode]string{c.larry: "ABC 123, L 1, L 2, TWICE", c.gary: others, c.harry: others})
	for _, p := range c.tabs {
		for name, marked := range map[string]string{"larry": "L 1, L 2, TWICE", "gary": "G 1, H 1, TWICE", "harry": "G 1, H 1, TWICE"} {
			p.await("the page marks "+marked+" at "+name, fmt.Sprintf("observer.node(%q).marked.join(', ') === %q", name, marked))
		}
	}
}

// testHeal checks that the pages show the partition's damage: an overfull lot, and a vehicle that entered twice.
func (c *pageTest) testHeal() {
	c.gary.mustReach("heal")
	c.awaitLots(c.everywhere("ABC 123, G 1, H 1, L 1, L 2, TWICE"))
	for _, p := range c.tabs {
		p.await("each lot has too many vehicles", "observer.nodes().every(node => node.count === '6 vehicles in 4 spaces')")
		// A newer headline may have replaced the one about TWICE, so search the history.
		p.stepBackTo("the headline names the vehicle that came in twice", `observer.headline().includes('TWICE')`)
	}
}

// testDeath kills harry, and checks that the pages show its gate failing over.
func (c *pageTest) testDeath() {
	// Retry until harry owns gate 4, because the move fails while another node is moving that gate.
	for end := time.Now().Add(testkit.Patience); !strings.HasSuffix(c.larry.gateOwners(), " harry") && time.Now().Before(end); {
		_ = c.larry.ask("gate 4 move harry", nil)
	}
	for _, p := range c.tabs {
		p.await("harry runs gate 4", `observer.gates()[3] === 'harry'`)
	}
	c.larry.mustRun("kill-node harry")
	for _, p := range c.tabs {
		p.await("harry is dead", `observer.node('harry').isDead`)
		p.await("each gate runs on one living node", `observer.gates().every(owner => owner === 'larry' || owner === 'gary')`)
	}
}
