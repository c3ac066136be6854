//go:build long

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// healAndCheck removes all faults, waits until the nodes agree, and records their vehicles in r.
func healAndCheck(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults, what string) {
	t.Helper()
	begin := time.Now()
	must(t, method.heal(c))
	c.eventually("all see each other", func() bool {
		for _, h := range c.hosts {
			if h.aliveNodes() != "gary harry larry" {
				return false
			}
		}
		return true
	})
	r.addTime(what+", healed: all see each other", time.Since(begin))
	c.eventually("all digests are equal", c.equalStates)
	r.addTime(what+", healed: equal digests too", time.Since(begin))
	c.eventually("all agree on one node for each gate", c.agree)
	r.addTime(what+", healed: one owner per gate too", time.Since(begin))
	// A node suspected during the fault can still be declared failed after the heal, so allow time for that to happen
	// and for the cluster to recover.
	if relapse := c.watch(2*time.Second, "all agree again", c.agree); relapse > 0 {
		t.Logf("%s: after the heal the nodes disagreed again for %v", what, relapse)
	}
	r.observe("healed")
	recordVehicles(c, r)
}

// allGatesOn reports whether, in h's view, every gate runs on one of nodes.
func (h *host) allGatesOn(nodes ...string) bool {
	for _, where := range strings.Fields(h.gateOwners()) {
		if !slices.Contains(nodes, where) {
			return false
		}
	}
	return true
}

func playPartition(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults) {
	gary := c.hosts["gary"]
	gary.mustRun("track_entry BEFORE 1")
	c.eventually("all nodes have the vehicle", c.agree)
	begin := time.Now()
	must(t, method.partition(c))
	awaitSplit(c, r, "partition", begin)

	c.hosts["larry"].mustRun("track_entry LEFT 1")
	c.hosts["larry"].mustRun("track_entry BOTH 1")
	gary.mustRun("track_entry RIGHT 2")
	gary.mustRun("track_entry BOTH 2")
	for g := 1; g <= 4; g++ {
		for _, name := range []string{"larry", "harry"} {
			outcome := c.hosts[name].outcome(fmt.Sprintf("gate %d enter %s-%d", g, name, g))
			r.observe("gate %d lets one in for %s: %s", g, name, outcome)
		}
	}
	c.eventually("gary and harry have the same state", func() bool { return gary.digest() == c.hosts["harry"].digest() })
	recordVehicles(c, r)
	healAndCheck(t, c, method, r, "partition")
}

// awaitSplit waits until larry and the other two nodes consider each other failed, and each side runs all the gates.
func awaitSplit(c *hostCluster, r *scenarioResults, what string, begin time.Time) {
	larry, gary, harry := c.hosts["larry"], c.hosts["gary"], c.hosts["harry"]
	var lone, rest time.Duration
	c.eventually("the sides have lost each other", func() bool {
		if lone == 0 && larry.aliveNodes() == "larry" {
			lone = time.Since(begin)
		}
		if rest == 0 && gary.aliveNodes() == "gary harry" && harry.aliveNodes() == "gary harry" {
			rest = time.Since(begin)
		}
		return lone > 0 && rest > 0
	})
	r.addTime(what+": larry has noticed", lone)
	r.addTime(what+": gary and harry have", rest)
	c.eventually("larry runs all gates", func() bool { return larry.allGatesOn("larry") })
	c.eventually("gary and harry run all gates", func() bool { return gary.allGatesOn("gary", "harry") && gary.gateOwners() == harry.gateOwners() })
	r.addTime(what+": both sides run all gates", time.Since(begin))
	r.observe("larry has lost gary %s and harry %s", larry.failureReason("gary"), larry.failureReason("harry"))
	r.observe("gary has lost larry %s, harry has lost larry %s", gary.failureReason("larry"), harry.failureReason("larry"))
}

func recordVehicles(c *hostCluster, r *scenarioResults) {
	var lines []string
	for _, name := range c.running() {
		lines = append(lines, "has "+c.hosts[name].plates())
	}
	if alike := slices.Compact(slices.Clone(lines)); len(alike) == 1 {
		r.observe("each %s", alike[0])
		return
	}
	for i, name := range c.running() {
		r.observe("%s %s", name, lines[i])
	}
}

// watchTime is how long to watch a cluster that should stay intact. The nodes would detect a failure well within this time.
const watchTime = 4 * time.Second

func playOneWay(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults) {
	larry, gary := c.hosts["larry"], c.hosts["gary"]
	c.spreadGates()
	begin := time.Now()
	must(t, method.oneWay(c))
	larry.mustRun("track_entry OUT 1")
	gary.mustRun("track_entry BACK 2")
	c.eventually("larry's entry is on gary", func() bool { return strings.Contains(gary.plates(), "OUT") })
	r.addTime("one-way cut: larry's entry is on gary", time.Since(begin))
	c.eventually("gary's entry is on larry", func() bool { return strings.Contains(larry.plates(), "BACK") })
	r.addTime("one-way cut: gary's entry is on larry", time.Since(begin))
	for _, call := range []struct {
		from string
		gate int
		on   string
	}{{"larry", 2, "gary"}, {"gary", 1, "larry"}, {"larry", 3, "harry"}, {"gary", 3, "harry"}, {"harry", 1, "larry"}, {"harry", 2, "gary"}} {
		plate := unknownPrefix
		if call.from == "harry" || call.on == "harry" {
			plate = "CALL"
		}
		asked := time.Now()
		outcome := c.hosts[call.from].outcome(fmt.Sprintf("gate %d enter %s-%s-%d", call.gate, plate, call.from, call.gate))
		r.observe("%s enters by %s's gate %d: %s", call.from, call.on, call.gate, outcome)
		if outcome != "ok" {
			r.addTime(fmt.Sprintf("one-way cut: %s by %s's gate: %s", call.from, call.on, outcome), time.Since(asked))
		}
	}
	c.watch(watchTime, "all see each other by harry", c.agree)
	r.observe("harry passes on what they say, so all see each other alive")
	healAndCheck(t, c, method, r, "one-way cut")
	// A vehicle may have been admitted even though its command got no answer. Such vehicles are only logged, not
	// compared, because they depend on the fault method: packet filters may let a stream's first bytes through, while
	// parking's faults block it immediately.
	t.Logf("larry has these vehicles, although their entry got no answer: %s", c.hosts["larry"].unknownPlates())
}

func playSilence(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults) {
	c.spreadGates()
	begin := time.Now()
	must(t, method.silence(c))
	awaitSplit(c, r, "larry cannot send", begin)
	c.hosts["larry"].mustRun("track_entry UNHEARD 1")
	c.hosts["gary"].mustRun("track_entry HEARD 2")
	c.watch(time.Second, "gary and harry have the same", func() bool { return c.hosts["gary"].digest() == c.hosts["harry"].digest() })
	recordVehicles(c, r)
	healAndCheck(t, c, method, r, "larry cannot send")
}

func playLoss(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults) {
	begin := time.Now()
	must(t, method.loss(c))
	for _, name := range hostNames {
		for i := range 10 {
			c.hosts[name].mustRun(fmt.Sprintf("track_entry %s%d 1", strings.ToUpper(name), i))
		}
	}
	c.eventually("all nodes have all vehicles", c.equalStates)
	r.addTime("30 % loss: 30 entries are everywhere", time.Since(begin))
	recordVehicles(c, r)
	c.watch(watchTime, "all see each other, or do so again", c.agree)
	healAndCheck(t, c, method, r, "30 % loss")
}

func playPowerOff(t *testing.T, c *hostCluster, method faultMethod, r *scenarioResults) {
	larry, harry := c.hosts["larry"], c.hosts["harry"]
	c.spreadGates()
	begin := time.Now()
	must(t, method.powerOff(c))
	c.eventually("larry and harry have noticed", func() bool { return larry.aliveNodes() == "harry larry" && harry.aliveNodes() == "harry larry" })
	r.addTime("power off: larry and harry have noticed", time.Since(begin))
	c.eventually("gary's gates run elsewhere", func() bool { return c.agree() && larry.allGatesOn("larry", "harry") })
	r.addTime("power off: gary's gates run elsewhere", time.Since(begin))
	recordVehicles(c, r)
	for _, h := range []*host{larry, harry} {
		r.observe("%s has lost gary %s", h.Name, h.failureReason("gary"))
		r.observe("%s enters by the former gate of gary: %s", h.Name, h.outcome("gate 2 enter LATE-"+h.Name))
	}
}
