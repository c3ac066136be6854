package exercise

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"parking/lot"
	"parking/repl"
	"parking/repl/lab/session"
)

// A step is a step that the session has played.
type step struct {
	session.Step
	refusal lot.Code // the code with which the node has refused the command; empty: the step has succeeded
	before  network  // the network in which the step has begun
}

// is reports whether the step has succeeded, and has one of these names.
func (s step) is(names ...string) bool { return s.refusal == "" && slices.Contains(names, s.Name) }

// arg returns an argument of the step, or "" if the step has fewer arguments.
func (s step) arg(i int) string {
	if i >= len(s.Args) {
		return ""
	}
	return s.Args[i]
}

// entering returns the plate that the step tries to let in, or "" if the step does something else.
func (s step) entering() string { return s.plate("track_entry", "enter") }

// leaving returns the plate that the step tries to let out, or "" if the step does something else.
func (s step) leaving() string { return s.plate("track_exit", "exit") }

func (s step) plate(command, gateAction string) string {
	switch {
	case s.Name == command:
		return strings.TrimSpace(s.arg(0))
	case s.Name == "gate" && s.arg(1) == gateAction:
		return strings.TrimSpace(s.arg(2))
	}
	return ""
}

// usesGate reports whether the step tries to send a vehicle through a gate.
func (s step) usesGate() bool {
	if s.Name != "gate" {
		return false
	}
	return s.entering() != "" || s.leaving() != ""
}

// stopsNode reports whether the step has ended the process of a node.
func (s step) stopsNode() bool { return s.is("kill", "stop", "restart", "kill-node", "quit") }

// A run follows a session while it plays, and applies the rules of an exercise. It implements session.Observer.
type run struct {
	exercise Exercise
	options  session.Options
	nodes    session.Nodes
	ledger   string

	steps        []step // the steps so far
	now          network
	atPausedNode bool // the step that has begun last is a command at a paused node

	hasSeenTakeover  bool // lesson 6: the other nodes have run all gates while larry was silent
	hasSeenOvercount bool // lesson 4: a gate has counted more vehicles than have passed it
}

// Begin implements session.Observer.
func (r *run) Begin(nodes session.Nodes, ledger string) {
	r.nodes = nodes
	r.ledger = ledger
	r.now = network{started: make(map[string]int), paused: make(map[string]bool)}
}

// BeforeStep implements session.Observer.
func (r *run) BeforeStep(ctx context.Context, s session.Step) {
	r.atPausedNode = r.now.paused[s.Node]
	if r.exercise.beforeStep != nil {
		r.exercise.beforeStep(ctx, r, s)
	}
}

// AfterStep implements session.Observer.
func (r *run) AfterStep(ctx context.Context, played session.Step, refusal lot.Code) error {
	s := step{Step: played, refusal: refusal, before: r.now}
	r.steps = append(r.steps, s)
	r.updateNetwork(ctx, s)
	switch {
	case r.exercise.ledger != "" && r.exercise.ledger != r.ledger:
		return unsolved("its nodes must use --ledger %s", r.exercise.ledger)
	case s.is("source"):
		return unsolved("line %d runs commands from another file, which this check cannot follow; put them in the session", s.Line)
	case r.exercise.checkStep != nil:
		return r.exercise.checkStep(ctx, r, s)
	}
	return nil
}

// End implements session.Observer.
func (r *run) End(ctx context.Context) error {
	if r.exercise.checkEnd == nil {
		return nil
	}
	return r.exercise.checkEnd(ctx, r)
}

// updateNetwork records what a step has done to the network.
func (r *run) updateNetwork(ctx context.Context, s step) {
	r.now = network{
		running: r.nodes.Running(),
		started: maps.Clone(r.now.started),
		paused:  maps.Clone(r.now.paused),
		links:   r.now.links,
	}
	if s.is("start", "restart") {
		for _, name := range s.Args {
			r.now.started[name] = s.Line
		}
	}
	healsAll := s.is("heal") && len(s.Args) == 0
	maps.DeleteFunc(r.now.paused, func(name string, _ bool) bool {
		isResumed := s.is("resume", "heal", "restart") && slices.Contains(s.Args, name)
		return healsAll || isResumed || name == s.Node || !r.now.isRunning(name)
	})
	if s.is("pause") {
		r.now.paused[s.arg(0)] = true
	}
	// The command faults takes time, especially if a node is paused. So only ask when the links may have changed.
	startsDuringFault := s.is("start", "restart") && len(r.now.links) > 0
	if s.is("partition", "isolate", "link", "heal") || startsDuringFault {
		faults := r.query(ctx, r.now.firstUnpaused(), "faults")
		r.now.links = parseLinks(faults)
	}
}

// query types a command at a running node, and returns the answer as JSON. If the node is paused, it runs the command first
// and then goes on, as in a session.
func (r *run) query(ctx context.Context, node, format string, args ...any) gjson.Result {
	ctx, cancel := repl.WithTimeLimit(ctx, "the step", r.options.Step)
	defer cancel()
	if r.now.paused[node] {
		defer delete(r.now.paused, node)
		other := r.nodes.Shell(r.now.firstUnpaused())
		resumeNow := session.ResumeAfter(ctx, r.options.Resume, other, node)
		defer resumeNow()
	}
	var document bytes.Buffer
	opt := repl.Options{Format: repl.Table, Document: &document} // the live page shows the answer, too
	line := repl.Parse(fmt.Sprintf(format, args...))
	if err := r.nodes.Shell(node).Session.Exec(ctx, line, opt, io.Discard, io.Discard); err != nil {
		repl.WriteFailure(err, repl.Options{Format: repl.JSON}, &document, io.Discard)
	}
	return gjson.ParseBytes(document.Bytes())
}

// succeeds types a command at a running node, and reports whether the command succeeds.
func (r *run) succeeds(ctx context.Context, node, format string, args ...any) bool {
	return !r.query(ctx, node, format, args...).Get("error").Exists()
}

// plates returns the plates that a running node lists.
func (r *run) plates(ctx context.Context, node string) (all []string, err error) {
	list := r.query(ctx, node, "read")
	if refusal := list.Get("error"); refusal.Exists() {
		return nil, unsolved(`"read" must work on %s at the end, but it says: %s`, node, refusal)
	}
	for _, p := range list.Get("vehicles.#.plate").Array() {
		all = append(all, p.String())
	}
	return all, nil
}

// requireRunning returns an error unless all these nodes run.
func (r *run) requireRunning(names ...string) error {
	for _, name := range names {
		if !r.now.isRunning(name) {
			return unsolved("a node named %s must be running at the end", name)
		}
	}
	return nil
}

// requireOnly returns an error unless the session has started exactly these nodes, and all of them run. The names must
// be sorted.
func (r *run) requireOnly(names ...string) error {
	if started := r.now.allNodes(); !slices.Equal(started, names) {
		return unsolved("it must start exactly these nodes: %s (it starts %s)", strings.Join(names, ", "), strings.Join(started, ", "))
	}
	return r.requireRunning(names...)
}

// networksSince returns the network at the beginning of step i and of each later step, and then the present network.
func (r *run) networksSince(i int) (all []network) {
	for _, s := range r.steps[i:] {
		all = append(all, s.before)
	}
	return append(all, r.now)
}

// stepsSinceFault returns the first step that caused a fault, and all later steps.
func (r *run) stepsSinceFault() []step {
	for i, s := range r.steps {
		if s.is("partition", "isolate", "link", "pause") || s.stopsNode() {
			return r.steps[i:]
		}
	}
	return nil
}

// lastStep returns the index of the last step that fulfils a condition, or -1.
func (r *run) lastStep(isWanted func(step) bool) int {
	for i, s := range slices.Backward(r.steps) {
		if isWanted(s) {
			return i
		}
	}
	return -1
}
