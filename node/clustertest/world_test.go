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

// A world is the random configuration of one simulation run. Each world enables only some kinds of steps. With all of
// them enabled, steps would undo each other's faults before the cluster reached an unusual state (Groce et al.,
// "Swarm Testing", 2012).
type world struct {
	pace         string
	ledger       string // "raft", or the CRDT's replication mode: "gossip", "fanout" or "ack"
	disk         string // "none", "fast" or "slow"
	size         int
	computers    string
	profile      member.Profile
	shortLogs    bool // shrink the logs, so that state transfers and journal snapshots happen early
	choosesNames bool // nodes start without --sname
	longNames    bool // names have the maximum length, and differ only at the end
	has          map[kind]bool
	idlesLong    bool // idle once for over an hour, so that Serf reaps failed members
	isBusy       bool // twelve nodes under write bursts, so that writers send directly to every member
	fastPushPull bool // Serf exchanges member lists so often that they race with leaves and restarts
}

// Values of world.pace.
const (
	calm        = "calm"        // nodes only join and leave, one at a time
	stepwise    = "stepwise"    // one step at a time, so faultModel knows exactly which faults are active
	overlapping = "overlapping" // steps run concurrently, and the underlying network fails too
)

// Values of world.computers.
const (
	oneComputer = "one"
	classroom   = "classroom" // one computer per node; everyone joins the first node, the teacher
	pods        = "pods"      // nodes find each other by DNS; a restart changes the address and loses the history
)

// A kind is a family of steps that a world can enable, or an option such as --keep that modifies steps.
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
	outages   kind = "outage" // the underlying network is cut or congested
	keeps     kind = "keep"
	clocks    kind = "clock"
	gateMoves kind = "gate-move"
	settings  kind = "setting"
	bursts    kind = "burst"
	logLosses kind = "log-loss" // a majority of Raft's voters may lose their logs
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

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
		w.size = 12 // large enough that each node watches only some of the others
	}
	if w.idlesLong { // simulating an hour is slow, so keep everything else cheap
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
		settings:  w.isRaft(), // raftModel assumes fixed settings
		logLosses: !w.isRaft() || w.disk != "none",
	}
	for _, k := range []kind{
		joins, leaves, kills, powerCuts, hangs, rolling, pauses, cuts, badLinks, outages, keeps, clocks, gateMoves, settings, logLosses,
	} {
		isEnabled := oneIn(r, 2)
		isOption := k == keeps || k == logLosses
		if isOption && !isEnabled { // a second chance, since an option has no effect on its own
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
	// Favour fast push/pull in calm worlds. No node fails there, so any reported failure is known to be false.
	if w.pace == calm && !wantsFastPushPull {
		wantsFastPushPull = !oneIn(r, 3)
	}
	w.fastPushPull = wantsFastPushPull && !w.idlesLong && !w.isBusy
	w.longNames = !w.choosesNames && oneIn(r, 3)
	return w
}

func (w world) isRaft() bool { return w.ledger == "raft" }

// maxLatency returns the highest one-way latency that counts as healthy under w's profile.
func (w world) maxLatency() time.Duration {
	if w.profile == node.LAN {
		return 60 * time.Millisecond
	}
	return 2 * time.Millisecond
}

// choices lists w's settings as tokens such as "ledger=raft" and "+kill".
func (w world) choices() []string {
	all := strings.Fields(fmt.Sprintf("pace=%s ledger=%s disk=%s nodes=%d computers=%s profile=%s short-logs=%t sname=%t fast-push-pull=%t",
		w.pace, w.ledger, w.disk, w.size, w.computers, w.profile, w.shortLogs, !w.choosesNames, w.fastPushPull))
	all = append(all, fmt.Sprintf("long-names=%t", w.longNames))
	for _, k := range slices.Sorted(maps.Keys(w.has)) {
		sign := "-"
		if w.has[k] {
			sign = "+"
		}
		all = append(all, sign+string(k))
	}
	return all
}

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

// The first 1,500 seeds must cover every combination of two settings that occurs in the first 20,000, and a seed must
// always produce the same world. Use -v to see how often each pair occurs.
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
