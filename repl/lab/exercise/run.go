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

// A step is a session step that has been played, with its outcome.
type step struct {
	session.Step
	refusal lot.Code // the command's error code, or empty on success
	before  network  // state when the step began
}

// is reports whether s is one of the named commands and succeeded.
func (s step) is(names ...string) bool { return s.refusal == "" && slices.Contains(names, s.Name) }

// arg returns argument i, or "" if there is none.
func (s step) arg(i int) string {
	if i >= len(s.Args) {
		return ""
	}
	return s.Args[i]
}

// entering returns the plate if s is an attempted entry, or "" otherwise.
func (s step) entering() string { return s.plate("track_entry", "enter") }

// leaving returns the plate if s is an attempted exit, or "" otherwise.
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

// usesGate reports whether s tries to send a vehicle through a gate.
func (s step) usesGate() bool {
	if s.Name != "gate" {
		return false
	}
	return s.entering() != "" || s.leaving() != ""
}

func (s step) stopsNode() bool { return s.is("kill", "stop", "restart", "kill-node", "quit") }

// A run is the [session.Observer] that records one playthrough of an answer and applies the exercise's rules to it.
type run struct {
	exercise Exercise
	options  session.Options
	nodes    session.Nodes
	ledger   string

	steps        []step // played so far
	now          network
	atPausedNode bool // the latest step was sent to a paused node

	hasSeenTakeover  bool // lesson 6: the others took over larry's gates while it was silenced
	hasSeenOvercount bool // lesson 4: a gate's counter exceeded its real traffic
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

// updateNetwork advances r.now past s. It clones the maps because earlier steps still refer to them.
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
	// "faults" is slow, especially with a paused node, so run it only if the links may have changed.
	startsDuringFault := s.is("start", "restart") && len(r.now.links) > 0
	if s.is("partition", "isolate", "link", "heal") || startsDuringFault {
		faults := r.query(ctx, r.now.firstUnpaused(), "faults")
		r.now.links = parseLinks(faults)
	}
}

// query runs a command on a running node and returns its JSON output, which has an "error" field on failure. As in a
// session, a paused node is resumed shortly after the command is sent.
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
	opt := repl.Options{Format: repl.Table, Document: &document} // the live page displays the table form
	line := repl.Parse(fmt.Sprintf(format, args...))
	if err := r.nodes.Shell(node).Session.Exec(ctx, line, opt, io.Discard, io.Discard); err != nil {
		repl.WriteFailure(err, repl.Options{Format: repl.JSON}, &document, io.Discard)
	}
	return gjson.ParseBytes(document.Bytes())
}

func (r *run) succeeds(ctx context.Context, node, format string, args ...any) bool {
	return !r.query(ctx, node, format, args...).Get("error").Exists()
}

// plates returns the plates that "read" lists on node, which must be running.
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

func (r *run) requireRunning(names ...string) error {
	for _, name := range names {
		if !r.now.isRunning(name) {
			return unsolved("a node named %s must be running at the end", name)
		}
	}
	return nil
}

// requireOnly checks that the session started exactly the named nodes and that all are running. names must be sorted.
func (r *run) requireOnly(names ...string) error {
	if started := r.now.allNodes(); !slices.Equal(started, names) {
		return unsolved("it must start exactly these nodes: %s (it starts %s)", strings.Join(names, ", "), strings.Join(started, ", "))
	}
	return r.requireRunning(names...)
}

// networksSince returns every state of the network from just before step i until now.
func (r *run) networksSince(i int) (all []network) {
	for _, s := range r.steps[i:] {
		all = append(all, s.before)
	}
	return append(all, r.now)
}

// stepsSinceFault returns the steps from the first network fault, pause or node exit onward, or nil if there was none.
func (r *run) stepsSinceFault() []step {
	for i, s := range r.steps {
		if s.is("partition", "isolate", "link", "pause") || s.stopsNode() {
			return r.steps[i:]
		}
	}
	return nil
}

// lastStep returns the index of the last matching step, or -1.
func (r *run) lastStep(isWanted func(step) bool) int {
	for i, s := range slices.Backward(r.steps) {
		if isWanted(s) {
			return i
		}
	}
	return -1
}
