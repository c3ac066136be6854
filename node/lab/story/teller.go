package story

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// leaveTime is an upper bound on the duration of a graceful leave.
const leaveTime = 5 * time.Second

// defaultSettings mirrors the defaults of --spaces and --gates.
var defaultSettings = map[string]int{"spaces": 100, "gates": 4}

// A teller generates the script. As it goes, it models what is true of every replay at the current line.
type teller struct {
	script
	changes
	processes []*process // in start order
	timeline  []*record
	started   []string // the nodes that the script has started so far; its commands can name no others
	sides     []*side
	group     map[string]bool // nodes that may be Raft voters

	faults     faults
	pauses     map[uint64]*process // by fault ID
	toldFaults map[uint64]bool

	gates map[lot.GateID]*process // each gate's latest owner in the original session
}

func newTeller(processes []*process, timeline []*record) *teller {
	return &teller{
		changes: changes{
			vehicles: make(map[lot.Plate][]*record),
			settings: make(map[string][]*record),
			initial:  make(map[string][]int),
		},
		processes:  processes,
		timeline:   timeline,
		group:      make(map[string]bool),
		pauses:     make(map[uint64]*process),
		toldFaults: make(map[uint64]bool),
		gates:      make(map[lot.GateID]*process),
	}
}

// tell writes the steps, if any, that reproduce r.
func (t *teller) tell(r *record) error {
	switch {
	case r.Kind == history.Began:
		t.start(r.by)
	case r.Kind == history.FaultBegan && r.shape.Kind == shape.Heal:
		return t.tellHeal(r)
	case r.Kind == history.FaultBegan:
		return t.beginFault(r)
	case r.Kind == history.FaultEnded:
		t.endFault(r)
	case !r.by.isUp && r.isTypedChange():
		t.writeDoubt("has put %s outside the life of its node. The story leaves the command out.", r.step())
	case !r.by.isUp:
	case r.Kind == history.Ended:
		t.end(r.by)
	case r.Kind == history.GateStarted:
		t.startGate(r)
	case r.isTypedChange():
		t.tellChange(r)
	case r.isFailure():
		t.tellFailure(r)
	}
	return nil
}

// start writes the "start" or "restart" that launches p.
func (t *teller) start(p *process) {
	if old := t.find(p.Node); old != nil {
		if old.outlives(p) {
			return // p was rejected because its name was in use
		}
		t.end(old)
	}
	var earlier []*process
	for _, o := range t.processes[:slices.Index(t.processes, p)] {
		if o.Node == p.Node {
			earlier = append(earlier, o)
		}
	}
	isRestart := len(earlier) > 0
	flags := t.flagsOf(p, isRestart)
	p.chooseDir(earlier)
	dataFlag := ""
	if p.dir != "" {
		dataFlag = " --data " + p.dir
	}
	if isRestart {
		t.writeStep("restart " + p.Node + dedupFlags(flags) + dataFlag)
	} else {
		t.addToStart(p.Node, flags, dataFlag)
		t.started = append(t.started, p.Node)
	}
	p.isUp = true
	t.faults.removeNode(p.Node)
	t.findSides()
	p.hasStaleView = slices.ContainsFunc(t.processes, func(o *process) bool { return o.isUp && o != p })
	switch {
	case p.isAdmitted, p.isStray: // recovered from disk
	case len(t.group) == 0 || t.hasQuorum(p.side):
		p.isAdmitted = true
	default:
		p.isStray = !slices.ContainsFunc(p.side.members, func(o *process) bool { return o.isAdmitted })
	}
	t.group[p.Node] = true
}

// flagsOf returns p's flags other than --data, and records its initial settings in t.initial. A restart spells out even
// the defaults, because it would otherwise inherit the previous start's flags.
func (t *teller) flagsOf(p *process, isRestart bool) (flags string) {
	for _, r := range p.records {
		if s := r.Setting; s.Initial { // recorded only by a node that bootstraps a lot
			t.initial[s.Name] = append(t.initial[s.Name], s.Value)
			if s.Value != defaultSettings[s.Name] || isRestart {
				flags += fmt.Sprintf(" --%s %d", s.Name, s.Value)
			}
		}
	}
	if p == t.processes[0] && p.usesRaft() {
		flags += " --ledger " + p.ledgerKind // a script applies the first node's ledger to all nodes
	}
	return flags
}

// end writes the command that stops or kills p.
func (t *teller) end(p *process) {
	hasLeft := p.end.Text == phrase.Left
	if p.end.Text != "" {
		t.resume(p, p.pauser) // it recorded its own exit, so it can't have been paused
	}
	// A leaving node resumes those it paused. The last awake node must resume all, or no prompt would be left to do it.
	for _, o := range t.processes {
		if o == p || !p.isAwake() {
			continue
		}
		pauserLeaves := hasLeft && o.pauser == p
		if pauserLeaves || len(t.awake()) == 1 {
			t.resume(o, p)
		}
	}
	t.settle()
	t.beginParagraph("")
	killer := t.find(strings.TrimPrefix(p.end.Text, phrase.KilledBy))
	switch {
	case hasLeft:
		t.writeStep("stop " + p.Node)
		t.faults.removeNode(p.Node)
		if t.handsOverVote(p) {
			delete(t.group, p.Node)
		}
	case killer != nil && killer.isAwake():
		t.writeStep(killer.at("kill-node %s", p.Node))
	default:
		t.writeStep("kill " + p.Node)
	}
	p.isUp = false
	p.pauser = nil
	maps.DeleteFunc(t.pauses, func(_ uint64, o *process) bool { return o == p })
	t.findSides()
	if len(t.sides) == 0 {
		t.faults = nil // no node is left to remember them
	}
}

// handsOverVote reports whether the group is sure to be as robust after p's leave as one that never included p. A node
// that is cut off or paused may have lost its vote, and a script can't await its promotion. The leave then counts as a crash.
func (t *teller) handsOverVote(p *process) bool {
	if p.dir != "" || !p.isAwake() {
		return false
	}
	isAway := func(o *process) bool { return o.isUp && o.side != p.side }
	return t.hasQuorum(p.side) && len(p.side.members) > 1 && !slices.ContainsFunc(t.processes, isAway)
}

// startGate writes a "gate N move" if r must have been a manual move. Histories don't record who moved a gate, so that
// is certain only if the previous owner stayed up and there have been no faults.
func (t *teller) startGate(r *record) {
	p := r.by
	owner := t.gates[r.Gate]
	t.gates[r.Gate] = p
	if owner == nil || owner == p {
		return
	}
	mayBeAutomatic := !owner.isUp || owner.leavesAfter(r) || len(t.toldFaults) > 0
	if mayBeAutomatic {
		return
	}
	t.awaitMembers(p.side.members...)
	t.awaitChanges(p.side)
	t.writeStep(mayFail + p.at("gate %d move %s", r.Gate, p.Node)) // in a replay, the gate may already be there
}

// find returns node's current process, or nil if the node is down.
func (t *teller) find(node string) *process {
	if i := slices.IndexFunc(t.processes, func(p *process) bool { return p.isUp && p.Node == node }); i >= 0 {
		return t.processes[i]
	}
	return nil
}

func (t *teller) awake() []*process {
	return slices.DeleteFunc(slices.Clone(t.processes), func(p *process) bool { return !p.isAwake() })
}

// pickPrompt returns an awake process to run a command on, preferably p, or nil if there is none.
func (t *teller) pickPrompt(p *process) *process {
	if p.isAwake() {
		return p
	}
	if awake := t.awake(); len(awake) > 0 {
		return awake[0]
	}
	return nil
}
