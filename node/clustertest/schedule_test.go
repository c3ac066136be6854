package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parking/node/lab/fault"
)

// action is one command or fault of a schedule. It has random numbers for nodes and plates, because
// the schedule does not know which nodes will run. The simulation maps each number to one of the
// nodes that run at that time.
type action struct {
	at     time.Duration // since the phase began
	kind   actionKind
	node   int // the node that performs it
	other  int // another node
	plate  int // a number below 0 selects one of the shared plates
	gate   int
	value  int
	bits   uint64 // random bits for further choices, for example the sides of a partition
	effect fault.Effect
	span   time.Duration
	isKept bool // the fault outlives restarts
}

type actionKind string

const (
	enter     actionKind = "enter" // by track_entry or through a gate
	exit      actionKind = "exit"
	setSpaces actionKind = "set spaces"
	setGates  actionKind = "set gates"

	partition  actionKind = "partition"
	oneWay     actionKind = "one-way cut"
	isolate    actionKind = "isolate"
	link       actionKind = "link" // loses, delays or duplicates packets
	nodeLinks  actionKind = "all links of a node"
	everyLink  actionKind = "all links"
	unplug     actionKind = "unplug" // cuts the network itself, which blocks orders too
	healFaults actionKind = "heal"

	crash    actionKind = "crash"
	restart  actionKind = "restart"
	freeze   actionKind = "freeze"
	setClock actionKind = "clock"
	joinNew  actionKind = "join"
	leave    actionKind = "leave"

	crashGate actionKind = "gate crash"
	moveGate  actionKind = "gate move"
	rebalance actionKind = "rebalance"
)

// actionGroups lists groups of related actions. Each phase uses only some groups, because one kind
// of fault can hide the effect of another one.
var actionGroups = [][]actionKind{
	{setSpaces, setSpaces, setGates},
	{partition, partition, isolate, healFaults, healFaults},
	{oneWay, oneWay, healFaults},
	{link, nodeLinks, nodeLinks, everyLink, healFaults},
	{unplug},
	{crash, restart, restart},
	{partition, crash, restart, restart},
	{freeze},
	{setClock},
	{joinNew, leave, restart},
	{crashGate, moveGate, moveGate, rebalance},
}

// sharedPlates is the number of plates that all nodes use at the same time.
const sharedPlates = 4

// schedule generates random phases. They depend only on the seed.
type schedule struct {
	rand    *rand.Rand
	brief   bool // without phases of several minutes
	entered int  // number of plates that have entered; each plate enters once
}

func newSchedule(seed uint64, size int, brief bool) *schedule {
	return &schedule{rand: rand.New(rand.NewPCG(seed, 100+uint64(size))), brief: brief}
}

// phase is a period with actions and faults, followed by a quiet period.
type phase struct {
	actions  []action
	duration time.Duration
	quiet    time.Duration
}

// randomDuration returns whole milliseconds, because nodes refuse a finer pause, delay or clock.
func (s *schedule) randomDuration(low, high time.Duration) time.Duration {
	return low + time.Duration(s.rand.Int64N(int64(high-low))).Truncate(time.Millisecond)
}

// nextPhase generates the next random phase.
func (s *schedule) nextPhase() (out phase) {
	r := s.rand
	out.duration, out.quiet = s.randomDuration(8*time.Second, 40*time.Second), s.randomDuration(0, 15*time.Second)
	every := []time.Duration{100 * time.Millisecond, 300 * time.Millisecond, time.Second}[r.IntN(3)]
	faults := []time.Duration{time.Second, 3 * time.Second, 8 * time.Second}[r.IntN(3)]
	if r.IntN(6) == 0 && !s.brief { // a long phase, in which links stay cut for minutes
		out.duration, out.quiet = s.randomDuration(time.Minute, 4*time.Minute), s.randomDuration(0, 2*time.Minute)
		every, faults = 5*every, 5*faults
	}
	share := 0.0
	if r.IntN(2) == 0 {
		share = 0.3
	}
	for at := time.Duration(0); ; {
		at += 1 + time.Duration(r.ExpFloat64()*float64(every))
		if at >= out.duration {
			break
		}
		out.actions = append(out.actions, s.movement(at, share))
	}
	var acts []actionKind
	for _, kit := range actionGroups {
		if r.IntN(2) == 0 {
			acts = append(acts, kit...)
		}
	}
	for at := time.Duration(0); len(acts) > 0; {
		at += 1 + time.Duration(r.ExpFloat64()*float64(faults))
		if at >= out.duration {
			break
		}
		out.actions = append(out.actions, s.newAction(at, acts[r.IntN(len(acts))]))
	}
	slices.SortStableFunc(out.actions, func(a, b action) int { return int(a.at - b.at) })
	return out
}

// movement generates a random entry or exit. share is the fraction of movements that use a shared
// plate.
func (s *schedule) movement(at time.Duration, share float64) action {
	what := enter
	if s.rand.IntN(5) < 2 {
		what = exit
	}
	d := s.newAction(at, what)
	switch {
	case s.rand.Float64() < share:
		d.plate = -1 - s.rand.IntN(sharedPlates)
	case what == enter || s.entered == 0:
		d.kind, d.plate = enter, s.entered
		s.entered++
	default: // preferably a recent plate
		d.plate = s.entered - 1 - min(s.rand.IntN(s.entered), s.rand.IntN(s.entered), s.rand.IntN(s.entered))
	}
	return d
}

func (s *schedule) newAction(at time.Duration, what actionKind) action {
	r := s.rand
	d := action{
		at: at, kind: what, node: r.IntN(1 << 20), other: r.IntN(1 << 20), gate: r.IntN(1 << 20),
		value: r.IntN(1 << 20), bits: r.Uint64(),
	}
	d.isKept = slices.Contains([]actionKind{partition, oneWay, isolate, link, nodeLinks, everyLink}, what) && r.IntN(2) == 0
	switch what {
	case link, nodeLinks, everyLink:
		kind := 1 + r.IntN(7)
		if kind&1 > 0 {
			d.effect.Drop = 0.05 + 0.5*r.Float64()
		}
		if kind&2 > 0 {
			d.effect.Delay = s.randomDuration(time.Millisecond, 300*time.Millisecond)
			d.effect.Jitter = s.randomDuration(0, d.effect.Delay)
		}
		if kind&4 > 0 {
			d.effect.Dup = 0.5 * r.Float64()
		}
	case freeze, unplug:
		d.span = s.randomDuration(50*time.Millisecond, 6*time.Second)
	case setClock:
		d.span = s.randomDuration(-10*time.Minute, 10*time.Minute)
	}
	return d
}

func (d action) String() string {
	out := fmt.Sprintf("%9.3fs %s node=%d other=%d", d.at.Seconds(), d.kind, d.node, d.other)
	switch d.kind {
	case enter, exit:
		out += fmt.Sprintf(" plate=%d gate=%d", d.plate, d.gate)
	case link, nodeLinks, everyLink:
		out += " " + d.effect.String()
	case freeze, unplug, setClock:
		out += " " + d.span.String()
	}
	return out
}

// The same seed always gives the same schedule. Different seeds give different schedules.
func TestScheduleFollowsSeed(t *testing.T) {
	drawn := func(seed uint64) (all string) {
		s := newSchedule(seed, 3, false)
		for range 20 {
			x := s.nextPhase()
			all += fmt.Sprint(x.duration, x.quiet, x.actions)
		}
		return all
	}
	if first := drawn(1); first != drawn(1) || first == drawn(2) {
		t.Error("the schedule does not follow the seed")
	}
}
