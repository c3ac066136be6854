// Package tab runs a whole cluster in one process, on a network in memory. The web site runs it in a browser tab.
//
// The page sends the cluster inputs, such as commands, and the cluster sends events. The page never asks for an event,
// because each call into the program changes the order of its goroutines. So the same inputs at the same moments repeat
// a run exactly, if the browser provides the same clock and the same random numbers: see cmd/site/static/clock.js.
package tab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/raft"
	"parking/node"
	"parking/node/core/wait"
	"parking/node/event/news"
	"parking/node/lab/watch"
	"parking/repl"
	"parking/repl/internal/spelling"
	"parking/repl/lab/session"
	"parking/repl/lab/slides"
)

// A Setup says what a tab runs. The zero Setup starts three nodes with the ledger crdt, and an empty lot whose gates all
// run on larry. Links contain a Setup, so its fields must keep their meaning.
type Setup struct {
	Ledger       string      // the ledger of the three nodes
	Spaces       int         // 0: the default of a node
	SpreadsGates bool        // each node begins with a gate
	Vehicles     []lot.Plate // are in the lot at the beginning
	HasDisks     bool        // each node has --data

	Lesson int     // the number of the lesson to play instead; 0: none
	Slide  int     // the slide at which the lesson first waits for its reader; 0: the first
	Answer *string // the reader's answer to the exercise of this lesson, to check instead; may be nil
}

// An Input is something that the user of the page does.
type Input struct {
	Kind       string // command, measure, next, lose, hold or release
	Number     int    // counts the inputs; the reply to a command or to measure has the same number
	Node, Line string // command: the line, and the node at whose prompt the user has typed it
	Slide      int    // next: the slide whose step to play
	Text       string // next: the reader's prediction
	Messages   []int  // lose, hold and release: the IDs of the messages
}

// A reply is the event that answers an input. The reply with the number 0 says that the setup is complete.
type reply struct {
	Kind   string `json:"kind"`
	Number int    `json:"number"`
	repl.PageReply

	// These fields answer measure.
	Figures [][2]string     `json:"figures,omitempty"` // the meaning and the value of each figure, for people
	Values  session.Figures `json:"values,omitempty"`
}

// A Tab is a cluster with one user.
type Tab struct {
	setup   Setup
	lesson  session.Lesson
	nodes   *nodes
	carrier *carrier
	slides  *slides.Presentation // nil without a lesson
	ready   chan struct{}        // closes when the setup is complete
	running sync.WaitGroup

	mu   sync.Mutex
	send func(event []byte)
}

// startupTime is the time that the tab gives three nodes to start. It does not depend on the ledger, so a comparison can
// repeat each input at the same moment under both ledgers.
const startupTime = time.Second

// joinTime is the time in which all nodes learn of a node that has become ready.
const joinTime = 200 * time.Millisecond

// New returns a tab that has not started. The tab calls send with each event, as JSON: with the events of the live page,
// with those about messages and election timers, and with replies.
func New(s Setup, send func(event []byte)) (t *Tab, err error) {
	t = &Tab{setup: s, send: send, ready: make(chan struct{})}
	if s.Lesson != 0 {
		all := session.Lessons()
		if s.Lesson < 1 || s.Lesson > len(all) {
			return nil, fmt.Errorf("unknown lesson %d; choose a number from 1 to %d", s.Lesson, len(all))
		}
		t.lesson = all[s.Lesson-1]
	}
	hub := watch.NewLocalHub(func(e *watch.Event) { t.emit(t.carrier.addSent(e)) })
	t.nodes, err = newNodes(cmp.Or(s.Ledger, node.Ledger), hub)
	if err != nil {
		return nil, err
	}
	t.carrier = newCarrier(t.nodes, t.emit)
	t.nodes.onTimer = t.reportTimer
	if s.Lesson != 0 {
		t.slides = slides.New(t.lesson.Script, hub)
	}
	return t, nil
}

// start carries out the setup. A lesson goes on after start has returned, because it waits for its reader.
func (t *Tab) start(ctx context.Context) error {
	options := session.DefaultOptions()
	options.Resume = 3 * time.Second // a paused node is only cut off, so it can answer or refuse a command before the pause ends
	switch {
	case t.slides == nil:
		padding := time.After(startupTime)
		defer wait.Until(ctx, padding)
		return t.openLot(ctx)
	case t.setup.Answer == nil:
		t.nodes.ledger = t.lesson.Ledger
		t.startLesson(ctx, options)
	default:
		t.checkAnswer(ctx, options)
	}
	return nil
}

// openLot starts the three nodes of free play, and prepares their lot.
func (t *Tab) openLot(ctx context.Context) error {
	var flags []string
	if t.setup.Spaces != 0 {
		flags = []string{"--spaces", strconv.Itoa(t.setup.Spaces)}
	}
	if t.setup.HasDisks {
		flags = append(flags, "--data", "disks")
	}
	for _, name := range []string{"larry", "gary", "harry"} {
		if err := t.nodes.Start(ctx, []string{name}, flags); err != nil {
			return err
		}
	}
	larry := t.nodes.find("larry").node
	if t.setup.SpreadsGates {
		wait.For(ctx, joinTime)
		if _, err := larry.Rebalance(ctx); err != nil {
			return err
		}
	}
	for _, plate := range t.setup.Vehicles {
		wait.For(ctx, typingTime)
		if err := larry.Enter(ctx, 1, plate); err != nil {
			return err
		}
	}
	return nil
}

// Run starts the nodes, and handles inputs until ctx ends. It returns when all nodes have ended.
func (t *Tab) Run(ctx context.Context, inputs <-chan Input) {
	defer t.nodes.close()
	defer t.running.Wait()
	t.running.Go(func() {
		defer close(t.ready)
		err := t.start(ctx)
		t.emit(newReply(0, err))
	})
	for {
		select {
		case in := <-inputs:
			t.running.Go(func() { t.handle(ctx, in) })
		case <-ctx.Done():
			return
		}
	}
}

func newReply(number int, err error) reply {
	r := reply{Kind: "reply", Number: number, PageReply: repl.PageReply{OK: err == nil}}
	if err != nil {
		r.Answer = repl.Plain(err)
	}
	return r
}

func (t *Tab) handle(ctx context.Context, in Input) {
	<-t.ready
	switch in.Kind {
	case "command":
		result := repl.ExecFromPage(ctx, in.Node, in.Line, t.execOn)
		t.emit(reply{Kind: "reply", Number: in.Number, PageReply: result})
	case "measure":
		figures, err := t.measure(ctx)
		r := newReply(in.Number, err)
		r.Figures = figures.Rows()
		r.Values = figures
		t.emit(r)
	case "next":
		if t.slides != nil {
			t.slides.Next(in.Slide, in.Text)
		}
	default:
		for _, id := range in.Messages {
			t.carrier.handle(in.Kind, id)
		}
	}
}

// measure returns the figures that the nodes have recorded so far.
func (t *Tab) measure(ctx context.Context) (session.Figures, error) {
	running := t.nodes.filter((*process).isRunning)
	if len(running) == 0 {
		return nil, lot.Refuse(lot.Unreachable, "cannot get the figures because no nodes are running; restart one")
	}
	figures, err := session.Measure(ctx, running[0])
	if figures != nil { // the user has not let in the vehicles of the setup
		figures["accepted"] = max(0, figures["accepted"]-float64(len(t.setup.Vehicles)))
	}
	return figures, err
}

// execOn runs a line without a prefix on a node.
func (t *Tab) execOn(ctx context.Context, name, typed string) (answer string, code lot.Code) {
	if repl.Parse(typed).Name() == "ui" {
		return "you are already on the live page; its menu has a link to this run", lot.Refused
	}
	exec := func(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
		return t.exec(ctx, name, line, opt, out, remarks)
	}
	die := func(string) {} // process.Exec handles kill-node
	return repl.ExecForPage(exec, die)(ctx, typed)
}

// startLine matches the command start, which only a tab has. The group is its argument.
var startLine = regexp.MustCompile(`^\s*(?:[a-z0-9-]+>)?start(\s.*)?$`)

// exec runs a command on a node. A node cannot start another one, or restart,
// pause or end itself, so exec does that for it.
func (t *Tab) exec(ctx context.Context, name string, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	p := t.nodes.find(name)
	others := t.nodes.filter(func(other *process) bool { return other != p && other.isRunning() })
	var err error
	var done string
	began := time.Now()
	target := strings.Join(line.Args, " ")
	start := startLine.FindStringSubmatch(line.Text)
	switch {
	case start != nil:
		target = spelling.Unquote(strings.TrimSpace(start[1]))
		err = t.nodes.add(ctx, target)
		done = target + " has started"
		p = cmp.Or(p, t.nodes.find(target))
	case p == nil:
		running := cmp.Or(strings.Join(t.nodes.Running(), " "), "none")
		return lot.Refuse(lot.Usage, "unknown node %.40s; running nodes: %s", name, running)
	case line.Name() == "restart" && (target == name || !p.isRunning() || t.nodes.isDead(target)): // also with --no-faults
		err = t.nodes.restart(ctx, target)
		done = target + " starts again"
	case line.Name() == "pause" && len(line.Args) > 0 && line.Args[0] == name && len(others) > 0:
		return others[0].Exec(ctx, line, opt, out, remarks) // a node cannot pause itself
	case line.Name() == "quit" && len(line.Args) == 0 && p.isRunning():
		err = t.nodes.End(ctx, name, session.Leave)
		done = name + " has left"
	default:
		return p.Exec(ctx, line, opt, out, remarks)
	}
	if err != nil {
		return err
	}
	answer := "ok   " + done + "\n"
	p.Typed.Emit(news.Typed{Line: line.Text, Began: began, Answer: answer}) // so that a repeated run shows the command, too
	_, err = io.WriteString(out, answer)
	return err
}

// reportTimer tells the page about a node's election timer: see Timer in repl/lab/page/static/timers.js.
func (t *Tab) reportTimer(name string, timer raft.Timer) {
	due := max(0, timer.Deadline.UnixMilli())
	t.emit(map[string]any{"kind": "timer", "at": now(), "node": name, "due": due, "attempts": timer.Attempts})
}

// emit sends an event to the page.
func (t *Tab) emit(event any) {
	text, err := json.Marshal(event)
	if err != nil {
		panic(err) // impossible: all events can be encoded
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.send(text)
}

// now returns the current time in the format that events use.
func now() watch.Millis { return millis(time.Now()) }

func millis(t time.Time) watch.Millis { return watch.Millis(float64(t.UnixMicro()) / 1000) }
