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
)

// leaveTime is the longest time that a node needs to leave.
const leaveTime = 5 * time.Second

// defaultSettings has the settings of a cluster whose first node starts without flags.
var defaultSettings = map[string]int{"spaces": 100, "gates": 4}

// A teller writes the script of a story. Its fields say what holds in each play, at the current point of the script.
type teller struct {
	script
	changes
	processes []*process // in the order of their starts
	sides     []*side
	group     map[string]bool // the nodes that may be voters

	faults     faults
	pauses     map[uint64]*process // by the ID of the fault
	toldFaults map[uint64]bool

	gates map[lot.GateID]*process // the process that has started each gate last, in the session
}

func newTeller(processes []*process) *teller {
	return &teller{
		changes: changes{
			vehicles: make(map[lot.Plate][]*record),
			settings: make(map[string][]*record),
			initial:  make(map[string][]int),
		},
		processes:  processes,
		group:      make(map[string]bool),
		pauses:     make(map[uint64]*process),
		toldFaults: make(map[uint64]bool),
		gates:      make(map[lot.GateID]*process),
	}
}

// tell writes the commands that repeat what a record describes.
func (t *teller) tell(r *record) error {
	switch {
	case r.Kind == history.Began:
		t.start(r.by)
	case r.Kind == history.FaultBegan && r.First == 0:
		t.heal(r.by, strings.Fields(strings.TrimPrefix(r.Text, "heal")))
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

// start writes the start or the restart of a node.
func (t *teller) start(p *process) {
	if old := t.find(p.Node); old != nil {
		if old.outlives(p) {
			return // the cluster has refused p, because its name was taken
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
	}
	p.isUp = true
	t.faults.removeNode(p.Node)
	t.findSides()
	p.hasStaleView = slices.ContainsFunc(t.processes, func(o *process) bool { return o.isUp && o != p })
	switch {
	case p.isAdmitted, p.isStray: // it has read its place from the disk
	case len(t.group) == 0 || t.hasQuorum(p.side):
		p.isAdmitted = true
	default:
		p.isStray = !slices.ContainsFunc(p.side.members, func(o *process) bool { return o.isAdmitted })
	}
	t.group[p.Node] = true
}

// flagsOf returns the flags with which a process starts, except --data. A restart would repeat the flags of the last start.
func (t *teller) flagsOf(p *process, isRestart bool) (flags string) {
	for _, r := range p.records {
		if s := r.Setting; s.Initial { // only a node that opens a lot records initial settings
			t.initial[s.Name] = append(t.initial[s.Name], s.Value)
			if s.Value != defaultSettings[s.Name] || isRestart {
				flags += fmt.Sprintf(" --%s %d", s.Name, s.Value)
			}
		}
	}
	if p == t.processes[0] && p.usesRaft() {
		flags += " --ledger " + p.ledgerKind // this flag of the first node counts for all nodes of a script
	}
	return flags
}

// end writes the command that ends a node.
func (t *teller) end(p *process) {
	hasLeft := p.end.Text == phrase.Left
	if p.end.Text != "" {
		t.resume(p, p.pauser) // it has recorded its end, so it ran
	}
	for _, o := range t.processes { // a node resumes others before it leaves, and no script can do so after the last node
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
		if p.dir == "" && p.isAwake() && t.hasQuorum(p.side) && len(p.side.members) > 1 {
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
		t.faults = nil // only running nodes know faults
	}
}

// startGate writes a command if a user has moved a gate. The nodes themselves move the gates of a node that ends. After the
// first fault, they also move those of nodes that run, and the histories do not say who has moved a gate.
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
	t.writeStep(mayFail + p.at("gate %d move %s", r.Gate, p.Node)) // in a play, the gate may run there already
}

// find returns the running process of a node, or nil.
func (t *teller) find(node string) *process {
	if i := slices.IndexFunc(t.processes, func(p *process) bool { return p.isUp && p.Node == node }); i >= 0 {
		return t.processes[i]
	}
	return nil
}

// awake returns the processes whose prompts take commands.
func (t *teller) awake() []*process {
	return slices.DeleteFunc(slices.Clone(t.processes), func(p *process) bool { return !p.isAwake() })
}

// pickPrompt returns p if its prompt takes commands, and otherwise another process whose prompt does, or nil.
func (t *teller) pickPrompt(p *process) *process {
	if p.isAwake() {
		return p
	}
	if awake := t.awake(); len(awake) > 0 {
		return awake[0]
	}
	return nil
}
