// Package tab runs a whole cluster in one process, on an in-memory network, so that the site can run it in a browser tab.
//
// The page sends inputs, such as commands, and the cluster pushes events back. The page never polls, because any call
// into the program perturbs goroutine scheduling. Given the same clock and random numbers (see cmd/site/static/clock.js),
// the same inputs at the same times therefore reproduce a run exactly.
//
// Start with tab.go. nodes.go simulates processes and carrier.go delivers their messages, which packets.go and
// streams.go decode for display.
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

	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/lot"
	"parking/node"
	"parking/node/consensus/raft"
	"parking/node/event/news"
	"parking/node/lab/audit"
	"parking/node/lab/verdict"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/spelling"
)

// A Setup describes what a tab runs. The zero value is free play: three CRDT nodes and an empty lot, with every gate on
// larry. Setups are encoded in shared links, so the fields must stay backward compatible.
type Setup struct {
	Ledger       string      // empty for the default
	Spaces       int         // 0 for the default
	SpreadsGates bool        // rebalance the gates at startup
	Vehicles     []lot.Plate // parked at startup
	HasDisks     bool        // give each node a simulated disk

	Lesson int     // lesson to play, or 0 for free play
	Slide  int     // slide to skip to
	Answer *string // if non-nil, a solution to the lesson's exercise, which is checked instead
}

// An Input is a user action. Its Kind determines which fields apply.
type Input struct {
	Kind       string // command, measure, next, lose, hold or release
	Number     int    // sequence number, echoed in the reply to command or measure
	Node, Line string // command: where it was typed, and its text
	Slide      int    // next: the slide to advance from
	Text       string // next: the reader's prediction
	Messages   []int  // lose, hold, release: message IDs
}

// A reply is the response to an Input. Reply 0 reports the result of the setup.
type reply struct {
	Kind   string `json:"kind"`
	Number int    `json:"number"`
	repl.PageReply

	IsRequest bool `json:"isRequest,omitempty"` // the command was an entry or exit, so the figures count it

	// Set only for measure.
	Figures [][2]string `json:"figures,omitempty"` // label and formatted value
	Values  any         `json:"values,omitempty"`  // see [repl.FiguresDocument]
}

// A Tab is a simulated cluster driven by one page.
type Tab struct {
	setup   Setup
	lesson  session.Lesson
	nodes   *nodes
	carrier *carrier
	slides  *slides.Presentation // nil without a lesson
	ready   chan struct{}        // closed when the setup is complete
	readyAt time.Time            // set before ready is closed
	running sync.WaitGroup

	mu   sync.Mutex
	send func(event []byte)
}

// startupTime is the duration to which free play's setup is padded. Both ledgers then become ready at the same time, so
// a comparison can replay the inputs on the same schedule.
const startupTime = time.Second

// joinTime is long enough for every node to learn that a new one is ready.
const joinTime = 200 * time.Millisecond

// New returns a Tab. It starts no nodes; see [Tab.Run]. The Tab calls send, never concurrently, with each JSON-encoded
// event: the live page's usual ones, plus messages, election timers and replies.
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

// start carries out the setup. A lesson keeps playing in the background after it returns.
func (t *Tab) start(ctx context.Context) error {
	options := session.DefaultOptions()
	options.Resume = 3 * time.Second // a paused node is only cut off here, so give it time to respond before it resumes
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

// openLot sets up the cluster for free play.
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

// Run starts the cluster and handles inputs until ctx is done. It returns once every node has exited.
func (t *Tab) Run(ctx context.Context, inputs <-chan Input) {
	defer t.nodes.close()
	defer t.running.Wait()
	t.running.Go(func() {
		defer close(t.ready)
		err := t.start(ctx)
		t.readyAt = time.Now()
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
		t.emit(reply{Kind: "reply", Number: in.Number, PageReply: result, IsRequest: repl.Parse(in.Line).IsRequest()})
	case "measure":
		figures, err := t.measure(ctx)
		r := newReply(in.Number, err)
		r.Figures = session.FigureRows(figures)
		r.Values = repl.FiguresDocument(figures)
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

// settleTime is how long commands that are still waiting at the end of a run get for their answers.
const settleTime = 3 * time.Second

// measure returns the figures of the run so far, leaving out the requests of the setup.
func (t *Tab) measure(ctx context.Context) (verdict.Figures, error) {
	end := time.Now()
	wait.For(ctx, settleTime)
	figures, err := audit.Measure(t.nodes.storedHistories(), t.readyAt, end)
	figures.Refused += int(t.nodes.refused.Load())
	figures.Unknown += int(t.nodes.unanswered.Load())
	return figures, err
}

// execOn runs a line, stripped of any "NAME>" prefix, on the named node.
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

// startLine matches the tab-only "start" command and captures its argument.
var startLine = regexp.MustCompile(`^\s*(?:[a-z0-9-]+>)?start(\s.*)?$`)

// exec runs a command on the named node. It intercepts what the node can't do on its own: starting another node, and
// restarting, pausing or stopping itself.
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
	case line.Name() == "restart" && (target == name || !p.isRunning() || t.nodes.isDead(target)): // even with --no-faults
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
	p.Typed.Emit(news.Typed{Line: line.Text, Began: began, Answer: answer}) // so that replays show the command
	_, err = io.WriteString(out, answer)
	return err
}

// reportTimer sends a node's election timer to the page. See Timer in cmd/internal/page/static/timers.js.
func (t *Tab) reportTimer(name string, timer raft.Timer) {
	due := max(0, timer.Deadline.UnixMilli())
	t.emit(map[string]any{"kind": "timer", "at": now(), "node": name, "due": due, "attempts": timer.Attempts})
}

func (t *Tab) emit(event any) {
	text, err := json.Marshal(event)
	if err != nil {
		panic(err) // every event type is encodable
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.send(text)
}

func now() watch.Millis { return millis(time.Now()) }

func millis(t time.Time) watch.Millis { return watch.Millis(float64(t.UnixMicro()) / 1000) }
