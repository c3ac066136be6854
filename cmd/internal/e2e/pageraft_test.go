//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
)

// Under Raft, the live page must show entries waiting for a majority, the nodes' logs, and leader elections.
func TestPageRaft(t *testing.T) {
	t.Parallel()
	c := newPageTest(t, "raft")
	c.step("a majority has an entry", c.testCommit)
	c.step("an entry without a majority", c.testMinority)
	c.step("the logs", c.testLogs)
	c.step("requests and errors", func() {
		for _, p := range c.tabs {
			p.wantClean()
		}
	})
	c.step("the leader dies", c.testElection)
}

func (n *pageNode) leader() (l *leadership) {
	n.t.Helper()
	l = new(leadership)
	n.get("status", l)
	return l
}

type leadership struct {
	Leader string
	Term   int
}

// split waits for an election, and returns the leader and the other two nodes.
func (c *pageTest) split() (leader *pageNode, others []*pageNode) {
	c.larry.t.Helper()
	var i int
	testkit.Await(c.larry.t, "a node leads", func() bool {
		i = slices.IndexFunc(c.nodes(), func(n *pageNode) bool { return n.leader().Leader == n.Name })
		return i >= 0
	})
	return c.nodes()[i], slices.Delete(c.nodes(), i, i+1)
}

// A request is an entry in one node's Raft log, as the page shows it.
type request struct {
	Node          string
	Index         int
	Stored, Ended float64
	Outcome       string
}

// testCommit checks that the pages never show an entry as committed until two of the three nodes have stored it.
func (c *pageTest) testCommit() {
	c.gary.mustRun(`track_entry "ABC 123" 2`)
	c.awaitLots(c.everywhere("ABC 123"))
	for _, p := range c.tabs {
		// On a busy machine, the page may miss a node's report of the pending entry. If so, try another vehicle.
		plate := "ABC 123"
		for i, end := 1, time.Now().Add(testkit.Patience); !p.showsMajority(plate); i++ {
			if time.Now().After(end) {
				p.t.Fatalf("the page of %s shows no entry that waited on three nodes", p.server)
			}
			plate = fmt.Sprintf("TRY %d", i)
			c.gary.mustRun(fmt.Sprintf("track_entry %q 2", plate))
			c.awaitLots(c.everywhere("ABC 123, " + plate))
			c.gary.mustRun(fmt.Sprintf("track_exit %q 2", plate))
			c.awaitLots(c.everywhere("ABC 123"))
		}
	}
}

// showsMajority reports whether the page saw plate's Raft log entry waiting to commit on all three nodes. If so, it
// fails the test if a node committed the entry before two nodes had stored it.
func (p *tab) showsMajority(plate string) (found bool) {
	p.t.Helper()
	p.await("the request for "+plate+" waits nowhere", fmt.Sprintf("observer.requests(%q).every(r => r.ended)", plate))
	requests := make(map[int][]request) // keyed by log index, since gary may resend the request on a busy machine
	for _, r := range evaluate[[]request](p, fmt.Sprintf("observer.requests(%q)", plate)) {
		if r.Outcome == "committed" {
			requests[r.Index] = append(requests[r.Index], r)
		}
	}
	for _, all := range requests {
		if len(all) < 3 { // the page missed a node's report, so we can't tell when a majority stored the entry
			continue
		}
		found = true
		slices.SortFunc(all, func(a, b request) int { return cmp.Compare(a.Stored, b.Stored) })
		for _, r := range all {
			if r.Ended < all[1].Stored {
				p.t.Errorf("on the page of %s, %s counts on an entry before a majority has it: %+v", p.server, r.Node, all)
			}
		}
	}
	return found
}

// testMinority sends a request to an isolated leader, which appends it to its log but can't commit it. After the
// partition heals, the pages must show that this log entry was overwritten.
func (c *pageTest) testMinority() {
	var leader *pageNode
	// On a busy machine, the leader may step down before the request arrives. If so, start over.
	for outcome := ""; outcome != string(lot.Unknown); {
		var others []*pageNode
		leader, others = c.split()
		others[0].mustReach(fmt.Sprintf("partition %s | %s %s", leader.Name, others[0].Name, others[1].Name))
		outcome = leader.outcome(`track_entry "LONELY" 1`)
		if outcome == "ok" {
			leader.t.Fatalf("%s has let a vehicle in without a majority", leader.Name)
		}
		if outcome == string(lot.Unknown) {
			for _, p := range c.tabs {
				p.await("the entry waits", fmt.Sprintf("observer.requests('LONELY').some(r => r.node === %q && !r.ended)", leader.Name))
			}
			late := ""
			for end := time.Now().Add(testkit.Patience); late != string(lot.Unreachable) && time.Now().Before(end); {
				late = leader.outcome(`track_entry "LATE" 1`) // retry until the leader notices that it has lost quorum
			}
			if late != string(lot.Unreachable) {
				leader.t.Errorf("without a majority, %s answers %q", leader.Name, late)
			}
		}
		others[0].mustReach("heal")
		c.awaitLots(c.everywhere("ABC 123"))
	}
	for _, p := range c.tabs {
		p.await("the entry is dropped", fmt.Sprintf("observer.requests('LONELY').every(r => r.node === %q && r.ended && r.outcome !== 'committed') && observer.requests('LONELY').some(r => r.outcome === 'replaced')", leader.Name))
		p.stepBackTo("the headline says so", fmt.Sprintf("observer.headline().includes('%s dropped the request for LONELY')", leader.Name))
		p.stepBackTo("the headline gives the reason for a refusal", fmt.Sprintf("observer.headline().includes('%s has no leader, and 2 of 3 voters must agree')", leader.Name))
	}
}

// testLogs checks that a page can show the nodes' Raft logs, and that events carry no log contents until that view is
// selected.
func (c *pageTest) testLogs() {
	p := c.tabs[0]
	p.await("no event has had a tail", `observer.events.every(e => e.kind !== 'group' || !e.group.tail)`)
	p.chooseSubject("consensus")
	c.gary.mustRun(`track_exit "ABC 123" 2`)
	p.await("each log ends with the exit", `[...document.querySelectorAll('.cells')].filter(cells =>
		[...cells.querySelectorAll('.committed .plate')].at(-1)?.textContent === '− ABC 123').length === 3`)
	p.chooseSubject("")
	c.awaitLots(c.everywhere(""))
}

func (c *pageTest) testElection() {
	leader, others := c.split()
	before := leader.leader().Term
	others[0].mustRun("kill-node " + leader.Name)
	for _, p := range c.tabs {
		if p.server == leader.Name {
			continue
		}
		var now *leadership
		var voter string
		for end := time.Now().Add(testkit.Patience); ; time.Sleep(20 * time.Millisecond) { // there can be more than one election
			now, voter = others[0].leader(), others[0].Name
			if now.Leader == voter {
				voter = others[1].Name
			}
			if now.Term > before && evaluate[bool](p, fmt.Sprintf("observer.node(%q)?.state === 'leads in term %d' && observer.node(%q).state === 'follows %s'", now.Leader, now.Term, voter, now.Leader)) {
				break
			}
			if time.Now().After(end) {
				p.t.Fatalf("%s says that %q leads in term %d, after term %d. The page of %s shows %+v", others[0].Name, now.Leader, now.Term, before, p.server, p.nodes())
			}
		}
		p.stepBackTo("the headline names the vote", fmt.Sprintf("observer.headline().includes('%s voted for %s in term %d')", voter, now.Leader, now.Term))
	}
}
