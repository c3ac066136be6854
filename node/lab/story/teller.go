package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

const (
	// maxListed is the number of vehicles that a story lists at the end. If there are more, it only counts them.
	maxListed = 20
	// leaveTime is the longest time that a node needs to leave. In this time, it hands its gates over.
	leaveTime = 5 * time.Second
)

// defaultSettings has the settings of a cluster whose first node starts without flags.
var defaultSettings = map[string]int{"spaces": 100, "gates": 4}

// A teller writes the script of a story. While it writes, it keeps track of the state that each node will have at this
// point when somebody plays the script.
type teller struct {
	strings.Builder
	processes []*process              // in the order of their starts
	gates     map[lot.GateID]*process // the process that started each gate last
	heirs     []*process              // the processes that have taken over gates since a node last ended
	faults    []*fault

	commandCount int // the number of commands that users have typed so far

	newNodes, newFlags, newDataFlag string // the arguments of the next start command, which writeStart will write
}

// tell writes the commands that repeat what a record describes.
func (t *teller) tell(r *record) error {
	switch {
	case r.Kind == history.Began:
		t.start(r.by)
	case r.Kind == history.Ended:
		t.end(r)
	case r.Kind == history.FaultBegan:
		return t.injectFault(r)
	case r.Kind == history.FaultEnded:
		t.endFault(r)
	case r.Kind == history.GateStarted:
		t.startGate(r)
	case r.isTyped():
		if t.commandCount++; t.commandCount > maxCommands {
			return errTooLong
		}
		t.endPauseOf(r)
		t.tellCommand(r)
	}
	return nil
}

// start adds a new node to the next start command, so that nodes which start one after the other share a command. If
// the node ran before, start writes a restart command.
func (t *teller) start(p *process) {
	flags := ""
	for _, r := range p.records {
		if s := r.Setting; s.Initial { // only the first node of a cluster records initial settings
			_ = p.repeat(r)
			if s.Value != defaultSettings[s.Name] {
				flags += fmt.Sprintf(" --%s %d", s.Name, s.Value)
			}
		}
	}
	if p == t.processes[0] && p.needsMajority() {
		flags += " --ledger " + p.ledgerKind // this flag of the first node counts for all nodes of a script
	}
	earlier := slices.DeleteFunc(slices.Clone(t.processes[:slices.Index(t.processes, p)]),
		func(o *process) bool { return o.Node != p.Node })
	dataFlag := ""
	if p.chooseDir(earlier); p.dir != "" {
		dataFlag = " --data " + p.dir
	}
	if len(earlier) > 0 {
		t.writeStep("restart " + p.Node + flags + dataFlag)
	} else {
		if dataFlag != t.newDataFlag {
			t.writeStart() // the nodes of one command have the same flags
		}
		t.newNodes, t.newFlags, t.newDataFlag = t.newNodes+" "+p.Node, t.newFlags+flags, dataFlag
	}
	p.isUp = true
	t.updatePeers()
	t.exchange()
	p.hasOldView, p.isBehind = false, false // a node is up to date when it is ready, and the script waits for this
}

// end writes the command that ends a node. Before that, the script waits until the other nodes have its changes.
func (t *teller) end(r *record) {
	p := r.by
	t.awaitAll(p.peers)
	t.heirs = nil
	t.beginParagraph("")
	killer, _ := strings.CutPrefix(r.Text, "killed by ")
	switch {
	case r.Text == "left":
		t.writeStep("stop " + p.Node)
	case slices.ContainsFunc(t.processes, func(o *process) bool { return o.Node == killer && o.isUp }):
		t.writeStep(killer + "> kill-node " + p.Node)
	default:
		t.writeStep("kill " + p.Node)
	}
	p.isUp = false
	t.updatePeers()
}

// startGate records on which node a gate runs, and writes a command if a user has moved the gate. If the nodes
// themselves have moved the gate, they will do so again when the story is played.
//
// After the first fault, startGate writes nothing. In a partition, both sides may run the same gate. After the heal,
// only one node keeps the gate, and this can be a different node each time the story is played. So the gate may already
// run on the node to which the command would move it, and then the command would fail.
func (t *teller) startGate(r *record) {
	p, owner := r.by, t.gates[r.Gate]
	t.gates[r.Gate] = p
	switch {
	case owner == nil || owner == p || len(t.faults) > 0:
	case !owner.isUp && !slices.Contains(t.heirs, p):
		t.heirs = append(t.heirs, p)
		fmt.Fprintf(t, "# %s takes over gates of %s.\n", p.Node, owner.Node)
	case owner.isUp && (owner.end.Text != "left" || owner.end.Real.Sub(r.Real) >= leaveTime):
		t.await(p)
		t.writeStep(fmt.Sprintf("%s> gate %d move %[1]s", p.Node, r.Gate))
	}
}

// typist returns the process at whose prompt the story repeats a command of p. This is p, unless a fault has stopped
// it.
func (t *teller) typist(p *process) *process {
	if i := slices.IndexFunc(t.processes, t.isAwake); i >= 0 && !t.isAwake(p) {
		return t.processes[i]
	}
	return p
}

// injectFault writes the command that injects a fault. Several nodes record the same fault, but only the first of these
// records counts.
func (t *teller) injectFault(r *record) error {
	isKnown := slices.ContainsFunc(t.faults, func(f *fault) bool { return f.id == r.First })
	if isKnown || strings.HasSuffix(r.Text, history.Stalled) {
		return nil
	}
	p := t.typist(r.by)
	t.await(p)
	t.awaitAll(t.processes)
	f, err := t.newFault(r.First, r.Text)
	if err != nil {
		return err
	}
	t.faults = append(t.faults, f)
	t.beginParagraph("")
	t.writeStep(p.Node + "> " + f.command)
	t.updatePeers()
	return nil
}

// endFault writes the command that ends a fault. It writes nothing if an earlier command in the story has ended the
// fault already, or if all nodes on one side of it have died.
func (t *teller) endFault(r *record) {
	i := slices.IndexFunc(t.faults, func(f *fault) bool { return f.id == r.First })
	if i < 0 || !t.faults[i].isInForce() {
		return
	}
	p, step := t.typist(r.by), "heal"
	t.await(p)
	t.faults[i].links = nil
	if slices.ContainsFunc(t.faults, (*fault).isInForce) {
		step += " " + t.faults[i].target
	}
	t.updatePeers()
	remark := ""
	if t.exchange() {
		remark = "The nodes exchange what they have missed."
	}
	t.beginParagraph(remark)
	t.writeStep(p.Node + "> " + step)
	for _, o := range t.processes {
		o.hasOldView = false // the heal command waits until the nodes see each other
	}
}

// tellCommand writes a command that has changed the lot or was refused, with the answer that it will get when somebody
// plays the script. This answer can differ from the recorded one, for example because two users typed at almost the
// same time.
func (t *teller) tellCommand(r *record) {
	p, command := r.by, r.by.Node+"> "+r.command()
	isSure := slices.Contains([]lot.Code{"", lot.Full, lot.Present, lot.Absent, lot.Range}, r.Code)
	hasDied := p.end.Kind == history.Ended && p.end.Text != "left"
	switch {
	case r.Code == "" && !r.isShared && hasDied && len(p.peers) > 0:
		t.beginParagraph(command + " also succeeded, but the node died before another node had the change.")
		return
	case p.lacksMajority() && r.Code == lot.Unreachable && r.Text != "set":
		t.await(p)
		t.writeStep("! "+command, refusal(r.Code))
		return
	case !isSure || !t.isAwake(p) || p.lacksMajority() || r.Text == "set" && r.Code != "":
		result := cmp.Or(string(r.Code), "ok")
		t.beginParagraph(fmt.Sprintf("%s had the result %q. A script cannot repeat that.", command, result))
		return
	}
	t.await(p)
	code := p.repeat(r)
	if code != r.Code {
		t.beginParagraph("This command had another result in the session, because users typed at almost the same moment.")
	}
	if code != "" {
		t.writeStep("! "+command, refusal(code))
		return
	}
	if p.acks != r.Need {
		p.acks = r.Need
		t.writeStep(fmt.Sprintf("%s> set ack %d", p.Node, p.acks))
	}
	t.exchange()
	answer := "ok"
	if spaces := p.ledger.Spaces(); r.Kind != history.Set {
		answer = fmt.Sprintf("ok   %d of %d spaces free", spaces.Free(), spaces.Total)
	}
	t.writeStep(command, answer)
}

// refusal returns the expected answer to a command that fails with the given code.
func refusal(code lot.Code) string { return fmt.Sprintf(".code = %q", string(code)) }

// exchange gives each running process the changes that its peers have. It reports whether any process lacked a change.
func (t *teller) exchange() (found bool) {
	for _, p := range t.processes {
		if !p.isUp {
			continue
		}
		for _, o := range p.peers {
			if p.receiveFrom(o) {
				found, p.isBehind = true, !p.needsMajority()
			}
		}
	}
	return found
}

// await makes the script wait until p has noticed which nodes have come and gone, and has received the changes of its
// peers. People type slowly, so this happens between two of their commands. A script types fast, so it has to wait.
func (t *teller) await(p *process) {
	t.awaitMembers(p)
	if !p.isBehind {
		return
	}
	group := append([]*process{p}, p.peers...)
	for _, o := range group {
		o.isBehind = false
	}
	// If a link is cut, only a process that reaches all others directly can ask whether they have the same state.
	i := slices.IndexFunc(group, func(o *process) bool {
		return t.isAwake(o) && !slices.ContainsFunc(group, func(other *process) bool { return t.isCut(o, other) })
	})
	if i < 0 {
		return
	}
	t.awaitMembers(group[i])
	step := group[i].Node + "> await converged"
	if slices.ContainsFunc(t.faults, (*fault).isInForce) {
		step += " 30s" // a longer time limit, because a fault can delay the changes
	}
	t.writeStep(step)
}

func (t *teller) awaitMembers(p *process) {
	if p.hasOldView {
		p.hasOldView = false
		t.writeStep(fmt.Sprintf("%s> await members %d", p.Node, 1+len(p.peers)))
	}
}

// awaitAll makes the script wait until the processes have received all changes that they can receive.
func (t *teller) awaitAll(all []*process) {
	for _, p := range all {
		if p.isBehind && t.isAwake(p) {
			t.await(p)
		}
	}
}

// writeEnding writes commands that check which vehicles the nodes have at the end, and whether they kept all promises.
func (t *teller) writeEnding() {
	t.beginParagraph("")
	seen := make(map[*process]bool)
	for _, p := range t.processes {
		if seen[p] || !t.isAwake(p) {
			continue
		}
		t.await(p)
		for _, o := range p.peers {
			seen[o] = true
		}
		if p.lacksMajority() {
			t.writeStep("! "+p.Node+"> read", refusal(lot.Unreachable))
		} else {
			t.writeStep(p.Node+"> read", p.vehicleRows()...)
		}
	}
	if i := slices.IndexFunc(t.processes, t.isAwake); i >= 0 && !slices.ContainsFunc(t.faults, (*fault).isInForce) {
		t.writeStep(t.processes[i].Node+"> verdict", "kept")
	}
}

// vehicleRows returns the rows that the read command must print.
func (p *process) vehicleRows() []string {
	spaces := p.ledger.Spaces()
	rows := []string{fmt.Sprintf("%d of %d taken", spaces.Taken, spaces.Total)}
	if spaces.Taken > maxListed {
		return rows
	}
	for v := range p.ledger.Read().Vehicles("") {
		row := string(v.Plate)
		if needsQuotes.MatchString(row) {
			row = `"` + row + `"`
		}
		if len(v.Conflicts) == 0 { // after conflicting entries, the gate can differ from run to run
			row += fmt.Sprintf(" %d", v.Gate)
		}
		rows = append(rows, row)
	}
	return rows
}

// needsQuotes matches plates that would have another meaning at the beginning of an expectation: fields, comments and
// ranges of numbers.
var needsQuotes = regexp.MustCompile(`^([.#]|[0-9]+[-–][0-9]+( |$))`)

// writeStart writes a start command for the nodes that have started since the last step.
func (t *teller) writeStart() {
	if t.newNodes != "" {
		t.WriteString("start" + t.newNodes + t.newFlags + t.newDataFlag + "\n")
		t.newNodes, t.newFlags = "", ""
	}
}

// writeStep writes a step, and what its answer must contain.
func (t *teller) writeStep(step string, expected ...string) {
	t.writeStart()
	t.WriteString(step + "\n")
	for _, line := range expected {
		t.WriteString("   " + line + "\n")
	}
}

// beginParagraph begins a new paragraph. If the remark is not empty, the paragraph begins with it.
func (t *teller) beginParagraph(remark string) {
	t.writeStart()
	if !strings.HasSuffix(t.String(), "\n\n") {
		t.WriteString("\n")
	}
	if remark != "" {
		t.WriteString("# " + remark + "\n")
	}
}
