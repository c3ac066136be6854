package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/member"
)

// A world is what a seed fixes before the first step. It switches whole kinds of steps off, because a run with few
// kinds reaches states that a run with all kinds heals too early (swarm testing: Groce and others, 2012).
type world struct {
	pace         string
	ledger       string // "raft", or how crdt spreads changes: "gossip", "fanout" or "ack"
	disk         string // "none", "fast" or "slow"
	size         int
	computers    string
	profile      member.Profile
	shortLogs    bool // a node that lags soon needs a whole state, and journals soon need a snapshot
	choosesNames bool // nodes start without --sname
	has          map[kind]bool
	idlesLong    bool // more than an hour passes after one step, so that Serf forgets failed members
	isBusy       bool // twelve nodes gossip, and most steps come in a burst of writes, so authors push to all members
	fastPushPull bool // Serf exchanges member lists so often that they race with leaves and restarts
}

// fastPushPullNetwork makes a node's Serf agent start a push/pull every 300 ms.
type fastPushPullNetwork struct{ member.Transport }

func (fastPushPullNetwork) PushPullInterval() time.Duration { return 300 * time.Millisecond }

// The paces of a world.
const (
	calm        = "calm"        // nodes only join and leave, one at a time
	stepwise    = "stepwise"    // each step ends before the next one, so a model knows which faults are in force
	overlapping = "overlapping" // steps do not wait for each other, and the real network fails, too
)

// Where the nodes of a world run.
const (
	oneComputer = "one"
	classroom   = "classroom" // each node has a computer, and all but the first have --join with the first
	pods        = "pods"      // nodes find each other by DNS, and return at new addresses, without their histories
)

// A kind is a group of steps, or an option of steps.
type kind string

const (
	joins     kind = "join"
	leaves    kind = "leave"
	kills     kind = "kill"
	powerCuts kind = "power-cut"
	hangs     kind = "hanging-sync"
	rolling   kind = "rolling-restart"
	pauses    kind = "pause"
	cuts      kind = "cut"
	badLinks  kind = "bad-link"
	outages   kind = "outage" // of the real network
	keeps     kind = "keep"
	clocks    kind = "clock"
	gateMoves kind = "gate-move"
	settings  kind = "setting"
	bursts    kind = "burst"
	logLosses kind = "log-loss" // under raft, even a majority of the logs may end
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// oneIn returns true with probability 1/n.
func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func drawWorld(seed uint64) world {
	r := rand.New(rand.NewPCG(seed, 100))
	w := world{
		pace:      pick(r, calm, stepwise, stepwise, overlapping, overlapping, overlapping),
		ledger:    pick(r, "gossip", "fanout", "ack", "raft", "raft"),
		disk:      pick(r, "none", "none", "none", "fast", "slow"),
		size:      pick(r, 2, 3, 3, 4, 5, 5),
		computers: pick(r, oneComputer, oneComputer, classroom, pods),
		profile:   pick(r, node.Laptop, node.LAN),
		shortLogs: oneIn(r, 2),
		has:       make(map[kind]bool),
		idlesLong: seed%64 == 8,
		isBusy:    seed%50 == 9,
	}
	if oneIn(r, 25) {
		w.size = 12 // each node watches only a few others
	}
	if w.idlesLong { // in any other world, the hour would take too long
		w.pace = stepwise
		w.ledger = "gossip"
		w.size = 3
		w.computers = oneComputer
		w.profile = node.LAN
	}
	if w.isBusy {
		w.ledger = "gossip"
		w.size = 12
	}
	if w.pace == calm {
		w.size = max(w.size, 3)
		w.disk = pick(r, "none", "fast")
	}
	isImpossible := map[kind]bool{
		powerCuts: w.disk == "none",
		hangs:     w.disk == "none" || w.pace != overlapping,
		outages:   w.pace != overlapping,
		settings:  w.isRaft(), // the model of raft has a fixed lot
		logLosses: !w.isRaft() || w.disk != "none",
	}
	for _, k := range []kind{
		joins, leaves, kills, powerCuts, hangs, rolling, pauses, cuts, badLinks, outages, keeps, clocks, gateMoves, settings, logLosses,
	} {
		isEnabled := oneIn(r, 2)
		isOption := k == keeps || k == logLosses
		if isOption && !isEnabled { // a second chance, since an option matters only in combination with two other kinds
			isEnabled = oneIn(r, 2)
		}
		if k == cuts && w.idlesLong {
			isEnabled = true
		}
		w.has[k] = isEnabled && !isImpossible[k]
		if w.pace == calm {
			w.has[k] = k == joins || k == leaves
		}
	}
	switch w.computers {
	case classroom:
		w.choosesNames = !oneIn(r, 4)
	case oneComputer:
		w.choosesNames = oneIn(r, 3)
	}
	w.has[bursts] = w.isBusy
	if w.ledger == "gossip" && !w.isBusy {
		w.has[bursts] = oneIn(r, 2)
	}
	wantsFastPushPull := oneIn(r, 4)
	if w.pace == calm && !wantsFastPushPull { // favour calm worlds, the only ones that catch every false failure report
		wantsFastPushPull = !oneIn(r, 3)
	}
	w.fastPushPull = wantsFastPushPull && !w.idlesLong && !w.isBusy
	return w
}

func (w world) isRaft() bool { return w.ledger == "raft" }

// maxLatency returns the longest one-way latency that is no fault with the profile.
func (w world) maxLatency() time.Duration {
	if w.profile == node.LAN {
		return 60 * time.Millisecond
	}
	return 2 * time.Millisecond
}

// choices returns one word for each choice of the seed.
func (w world) choices() []string {
	all := strings.Fields(fmt.Sprintf("pace=%s ledger=%s disk=%s nodes=%d computers=%s profile=%s short-logs=%t sname=%t fast-push-pull=%t",
		w.pace, w.ledger, w.disk, w.size, w.computers, w.profile, w.shortLogs, !w.choosesNames, w.fastPushPull))
	for _, k := range slices.Sorted(maps.Keys(w.has)) {
		sign := "-"
		if w.has[k] {
			sign = "+"
		}
		all = append(all, sign+string(k))
	}
	return all
}

// countPairs returns how many worlds of the seeds from 1 to last have each pair of choices.
func countPairs(last uint64) map[[2]string]int {
	counts := make(map[[2]string]int)
	for seed := range last {
		choices := drawWorld(seed + 1).choices()
		for i, b := range choices {
			for _, a := range choices[:i] {
				counts[[2]string{a, b}]++
			}
		}
	}
	return counts
}

// A seed always gives the same world, and the first 1,500 seeds have each pair of choices that far more seeds have.
// With -v, the test prints the counts.
func TestWorldsCoverAllPairs(t *testing.T) {
	needsLongWithoutRace(t, "draws many worlds")
	if !reflect.DeepEqual(drawWorld(1), drawWorld(1)) {
		t.Error("the world does not follow the seed")
	}
	counts := countPairs(1500)
	rarestFirst := func(a, b [2]string) int { return counts[a] - counts[b] }
	for _, pair := range slices.SortedFunc(maps.Keys(countPairs(20000)), rarestFirst) {
		t.Logf("%4d worlds have %v", counts[pair], pair)
		if counts[pair] == 0 {
			t.Fail()
		}
	}
}
