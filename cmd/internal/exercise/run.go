package exercise

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/tidwall/gjson"

	"parking/cmd/internal/session"
	"parking/lot"
	"parking/repl"
)

// A run is the [session.Observer] that records one playthrough of an answer and applies the exercise's rules to it.
type run struct {
	exercise Exercise
	rules    rules
	options  session.Options
	nodes    session.Nodes
	ledger   string

	steps   []step // played so far
	current step   // being played, or else the last one
	now     network
	unmet   error // the result of the exercise's necessary condition
}

// observe starts a run of e, and hooks it into opt.
func (e Exercise) observe(opt *session.Options) *run {
	r := &run{exercise: e, options: *opt}
	if e.newRules != nil {
		r.rules = e.newRules()
	}
	opt.Observer = r
	opt.Show = r.show
	return r
}

// show passes a scene on, and keeps the current step's text for feedback. It aborts a command that can never be answered.
func (r *run) show(ctx context.Context, c session.Scene) error {
	if err := r.options.Show(ctx, c); err != nil {
		return err
	}
	switch {
	case c.Answer != "":
		r.current.answer = text.StripEscape(c.Answer)
	case c.Command != "":
		r.current.typed = c.Typed()
		if c.Node != "" {
			return r.requireAwakeNode(c.Node)
		}
	}
	return nil
}

// Begin implements session.Observer.
func (r *run) Begin(nodes session.Nodes, ledger string) {
	r.nodes = nodes
	r.ledger = ledger
	r.now = network{started: make(map[string]int), paused: make(map[string]bool)}
}

// BeforeStep implements session.Observer.
func (r *run) BeforeStep(ctx context.Context, s session.Step) {
	r.forgetExpiredPauses(ctx)
	r.current = step{Step: s, before: r.now, began: time.Now()}
	if r.current.stopsNode() && len(r.now.awake()) == 1 {
		r.forgetEndedPauses(ctx) // there may be nobody to ask afterwards
	}
	if r.rules.beforeStep != nil {
		r.rules.beforeStep(ctx, r, s)
	}
}

// AfterStep implements session.Observer.
func (r *run) AfterStep(ctx context.Context, _ session.Step, refusal lot.Code) error {
	s := r.current
	s.refusal = refusal
	r.steps = append(r.steps, s)
	r.updateNetwork(ctx, s)
	switch {
	case r.rules.ledger != "" && r.rules.ledger != r.ledger:
		return unsolved("its nodes must use --ledger %s", r.rules.ledger)
	case s.is("source"):
		return unsolved("line %d runs commands from another file, which this check cannot follow; put them in the session", s.Line)
	case r.rules.checkStep != nil:
		return r.rules.checkStep(ctx, r, s)
	}
	return nil
}

// End implements session.Observer.
func (r *run) End(ctx context.Context) error {
	r.forgetExpiredPauses(ctx)
	if r.rules.checkEnd != nil {
		if err := r.rules.checkEnd(ctx, r); err != nil {
			return err
		}
	}
	if r.rules.necessary != nil {
		r.unmet = r.rules.necessary(ctx, r)
	}
	return nil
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
	r.updatePauses(s)
	if s.is("pause") && s.arg(0) == s.Node {
		r.awaitSelfPause(ctx, s.Node)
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
		if err := r.requireAwakeNode(name); err != nil {
			return err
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
		isFault := s.triesFault() && s.refusal == ""
		if isFault || s.stopsNode() {
			return r.steps[i:]
		}
	}
	return nil
}

// missingStep reports a problem that a step of the kind matched by isAttempt would solve. If the session has such a step
// but it failed, missingStep quotes that step instead of giving the advice to add one.
func (r *run) missingStep(isAttempt func(step) bool, problem, advice string) *Unsolved {
	i := r.lastStep(isAttempt)
	switch {
	case i >= 0 && r.steps[i].refusal != "":
		u := unsolved("%s; line %d tries, but fails", problem, r.steps[i].Line)
		u.Failure = r.steps[i].quote()
		return u
	case advice != "":
		return unsolved("%s; %s", problem, advice)
	}
	return unsolved("%s", problem)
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
