package tab

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"parking/cmd/internal/session"
	"parking/lot"
	"parking/node"
	"parking/node/consensus/raft"
	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/disk"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/simnet"
	"parking/node/lab/watch"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl"
)

// launchTime simulates process startup. Without it, nodes started in sequence would be the same age in virtual time,
// and Raft couldn't pick the oldest as its first leader.
const launchTime = 20 * time.Millisecond

// maxNodes is how many nodes fit on the page. It limits the user's "start" command, but not sessions.
const maxNodes = 5

// nodes manages a tab's simulated processes. It implements [session.Nodes]. New and newCarrier set the callbacks.
type nodes struct {
	ledger    string // default for --ledger; fixed once a node has started
	keys      *cookie.Keys
	keyLog    keyLog
	network   *simnet.Network
	onDrop    func(from, toAddress string, packet []byte) // if non-nil, called when a fault drops a packet
	delayed   sync.Map                                    // ciphertext → original send time, for data delayed by a fault
	onTimer   func(name string, t raft.Timer)             // if non-nil, called when an election timer changes
	hub       *watch.Hub
	histories history.Memory
	board     fault.MemoryBoard
	running   sync.WaitGroup

	// The entries and exits that no history has.
	refused    atomic.Int64 // their node was dead
	unanswered atomic.Int64 // still waiting, or their node died first

	mu     sync.Mutex
	latest []*process                 // each node's latest process, in order of first start
	disks  map[[2]string]*disk.Memory // keyed by --data and node name
}

func newNodes(ledger string, hub *watch.Hub) (*nodes, error) {
	keys, err := credential.FromSecret(make([]byte, credential.SecretSize)) // all zeros is safe: no traffic leaves the tab
	return &nodes{
		ledger:  ledger,
		keys:    keys,
		network: simnet.New(0, 0),
		hub:     hub,
		disks:   make(map[[2]string]*disk.Memory),
	}, errors.Join(err, node.CheckLedger(ledger))
}

// A process is one incarnation of a node. It implements [repl.Session]. See nodes.run for leave, kill and exit.
type process struct {
	repl.Engine
	nodes    *nodes
	node     node.Internals
	host     *simnet.Host
	flags    []string
	disk     [2]string // key into nodes.disks; zero without --data
	shell    repl.Shell
	leave    context.CancelFunc
	kill     func()
	lifetime context.Context // cancelled by exit
	exit     context.CancelFunc

	isPublished bool // visible in the directory; guarded by nodes.mu
}

func (p *process) isRunning() bool { return p.lifetime.Err() == nil }

// Exec implements [repl.Session]. The command is cancelled if the process exits.
func (p *process) Exec(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) (err error) {
	if line.Name() == "cookie" && len(line.Args) > 0 {
		return lot.Refuse(lot.Refused,
			`the nodes in a browser tab keep their cookie; "parking demo cookie" shows how real processes change it`)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(p.lifetime, cancel)
	defer stop()
	isRequest := line.IsRequest()
	isPending := isRequest && p.isRunning()
	if isPending {
		p.nodes.unanswered.Add(1)
	} else if isRequest {
		p.nodes.refused.Add(1)
	}
	if p.isRunning() {
		err = p.Engine.Exec(ctx, line, opt, out, remarks)
	}
	switch {
	case isPending && p.isRunning():
		p.nodes.unanswered.Add(-1)
	case isPending:
		return lot.Refuse(lot.Unknown, `%s stopped before it answered, so the outcome is unknown; check with "read"`, p.node.Name())
	case !p.isRunning():
		return lot.Refuse(lot.Unreachable, `%s does not run; "restart %[1]s" starts it again`, p.node.Name())
	case errors.Is(err, repl.ErrDie):
		time.AfterFunc(time.Millisecond, p.kill) // let the command's event reach the page first
	}
	return err
}

// parseFlags applies the flags that a tab supports to cfg and returns the value of --data.
func parseFlags(cfg *node.Config, flags []string) (data string, err error) {
	f := flag.NewFlagSet("", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&cfg.Ledger, "ledger", cfg.Ledger, "")
	f.StringVar(&data, "data", "", "")
	for name, to := range map[string]*int{"spaces": &cfg.Spaces.Value, "gates": &cfg.Gates.Value, "ack": &cfg.Ack} {
		f.Func(name, "", func(text string) (err error) {
			*to, err = strconv.Atoi(text) // IntVar would parse 010 as octal
			return err
		})
	}
	f.StringVar((*string)(&cfg.Push), "push", string(cfg.Push), "")
	f.StringVar((*string)(&cfg.Profile), "profile", string(cfg.Profile), "")
	f.BoolVar(&cfg.NoFaults, "no-faults", false, "")
	if err := f.Parse(flags); err != nil || f.NArg() > 0 {
		return "", fmt.Errorf("invalid flags %q; a node in a browser tab only accepts "+
			"--ledger KIND, --data DIR, --push LANE, --profile PROFILE, --spaces N, --gates N, --ack N and --no-faults",
			flags)
	}
	return data, checkSettings(cfg)
}

// checkSettings rejects what node.New would, but in the command line's words instead of by Config field.
func checkSettings(cfg *node.Config) error {
	_, pushErr := node.ParsePush(string(cfg.Push))
	_, profileErr := node.ParseProfile(string(cfg.Profile))
	return cmp.Or(
		errors.Join(node.CheckLedger(cmp.Or(cfg.Ledger, node.Ledger)), pushErr, profileErr),
		lot.CheckName("name", cfg.Name),
		errors.Join(node.CheckAck(cfg.Ack), lot.CheckGates(cfg.Gates.Value), lot.CheckSpaces(cfg.Spaces.Value)),
	)
}

// launch starts a node without waiting for it to be ready. A restarted node keeps its address. A new one is refused if
// there are already limit nodes, dead or alive.
func (n *nodes) launch(name string, flags []string, limit int) (p *process, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.IndexFunc(n.latest, func(p *process) bool { return p.node.Name() == name })
	switch {
	case i < 0 && len(n.latest) >= limit:
		return nil, lot.Refuse(lot.Refused, `this page only has room for %d nodes, including dead ones; for more, run "parking lab"`, limit)
	case i < 0:
		i = len(n.latest)
	case n.latest[i].isRunning():
		return nil, lot.Refuse(lot.Refused, "%s is already running", name)
	}
	p = &process{nodes: n, flags: flags}
	cfg := node.DefaultConfig()
	cfg.Name = name
	cfg.Ledger = n.ledger
	cfg.Keys = n.keys
	cfg.KeyLog = &n.keyLog
	cfg.Directory = directory{MemoryBoard: &n.board, nodes: n, self: p}
	cfg.History = &n.histories
	cfg.Die = func() { p.kill() }
	cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	data, err := parseFlags(&cfg, flags)
	if err != nil {
		return nil, err
	}
	if data != "" {
		p.disk = [2]string{data, name}
		if n.disks[p.disk] == nil {
			n.disks[p.disk] = new(disk.Memory)
		}
		cfg.Data = n.disks[p.disk]
	}
	p.host, err = n.network.Host("10.0.0.1", 7001+i)
	if err != nil {
		return nil, err
	}
	cfg.Network = witness{Host: p.host, nodes: n, name: name}
	built, err := node.New(cfg)
	if err != nil {
		return nil, err
	}
	p.node = built.Internals()
	p.Engine = repl.Engine{
		Node:    p.node,
		Restart: n.restart,
		IsInTab: true,
		Typed:   event.On[news.Typed](p.node.Events()),
	}
	p.shell = repl.Shell{Session: p, Name: name}
	if i < len(n.latest) {
		n.latest[i] = p
	} else {
		n.latest = append(n.latest, p)
	}
	n.run(p)
	return p, nil
}

// run starts p's goroutines and forwards its events to the hub.
func (n *nodes) run(p *process) {
	membership, leave := context.WithCancel(context.Background())
	p.lifetime, p.exit = context.WithCancel(context.Background())
	p.leave = leave
	p.kill = func() {
		n.histories.MarkKilled(p.node.Self, p.node.History())
		n.detachDisk(p)
		p.exit()
		_ = p.host.Shutdown()
		leave() // goroutines can't be killed, so let the node shut down with its network gone
	}
	event.On[raft.Timer](p.node.Events()).Attach(func(t raft.Timer) {
		if n.onTimer != nil && p.isRunning() {
			n.onTimer(p.node.Name(), t)
		}
	})
	tracer := p.node.Tracer()
	tracer.AtOnce = true
	n.running.Go(func() {
		n.hub.Follow(context.Background(), watch.Source{
			Host: p.node.Self,
			Dead: func() bool { return !p.isRunning() },
			Events: func(_ context.Context, withDetails bool, receive func([]*watch.Event, time.Time) error) error {
				return tracer.Follow(p.lifetime, withDetails, func(events []*watch.Event, now time.Time) error {
					if err := p.lifetime.Err(); err != nil {
						return err
					}
					return receive(events, now)
				})
			},
		})
	})
	n.running.Go(func() {
		defer p.exit()
		_ = p.node.Run(membership) // nodes.start reports startup errors
	})
}

// detachDisk snapshots p's disk for the next incarnation. A killed process's goroutines linger, and their writes must
// not survive.
func (n *nodes) detachDisk(p *process) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if d := n.disks[p.disk]; d != nil && p.isRunning() {
		n.disks[p.disk] = d.AfterKill()
	}
}

// Start implements [session.Nodes].
func (n *nodes) Start(ctx context.Context, names, flags []string) error {
	return n.start(ctx, names, flags, math.MaxInt)
}

// add implements the "start" command. A dead node reuses its flags, and a new one copies the first node's.
func (n *nodes) add(ctx context.Context, name string) error {
	if !lot.ValidName(name) {
		return lot.Refuse(lot.Usage, `"start" takes one node name (lowercase letters, digits or hyphens), as in "start mary"`)
	}
	template := n.find(name)
	if template == nil {
		template = n.first(func(*process) bool { return true })
	}
	var flags []string
	if template != nil {
		flags = template.flags
	}
	return n.start(ctx, []string{name}, flags, maxNodes)
}

func (n *nodes) start(ctx context.Context, names, flags []string, limit int) error {
	wait.For(ctx, launchTime)
	var started []*process
	for _, name := range names {
		p, err := n.launch(name, flags, limit)
		if err != nil {
			return err
		}
		started = append(started, p)
	}
	for _, p := range started {
		select {
		case <-p.node.Ready():
		case <-p.node.Done():
			return fmt.Errorf("%s did not start: %w", p.node.Name(), p.node.Err())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", p.node.Name(), context.Cause(ctx))
		}
	}
	return nil
}

// End implements [session.Nodes].
func (n *nodes) End(ctx context.Context, name string, how session.Ending) error {
	p := n.find(name)
	switch {
	case how == session.Kill && p.isRunning():
		p.kill()
	case how == session.Leave:
		p.leave()
	}
	if !wait.Until(ctx, p.lifetime.Done()) {
		return fmt.Errorf("%s still runs: %w", name, context.Cause(ctx))
	}
	return nil
}

// restart stops a node gracefully, if it is running, and starts it with the same flags.
func (n *nodes) restart(ctx context.Context, name string) error {
	p := n.find(name)
	if p == nil {
		return lot.Refuse(lot.Usage, "%.40q has never run here; start NAME starts a new node", name)
	}
	if err := n.End(ctx, name, session.Leave); err != nil {
		return err
	}
	return n.Start(ctx, []string{name}, p.flags)
}

// Shell implements [session.Nodes].
func (n *nodes) Shell(name string) *repl.Shell { return &n.find(name).shell }

// Running implements [session.Nodes].
func (n *nodes) Running() (names []string) {
	for _, p := range n.filter((*process).isRunning) {
		names = append(names, p.node.Name())
	}
	return names
}

// Check implements [session.Nodes]. It never fails, because the user is free to kill nodes during a session.
func (n *nodes) Check() error { return nil }

// filter returns the matching processes in n.latest. It calls match with n.mu held.
func (n *nodes) filter(match func(*process) bool) []*process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.latest), func(p *process) bool { return !match(p) })
}

func (n *nodes) first(match func(*process) bool) *process {
	if matches := n.filter(match); len(matches) > 0 {
		return matches[0]
	}
	return nil
}

// find returns a node's latest process, which may have exited, or nil if the node has never run.
func (n *nodes) find(nameOrAddr string) *process {
	return n.first(func(p *process) bool { return p.node.Name() == nameOrAddr || p.host.Addr() == nameOrAddr })
}

func (n *nodes) isDead(name string) bool {
	p := n.find(name)
	return p != nil && !p.isRunning()
}

// storedHistories returns the history of every process so far. The archive can't read those of running ones.
func (n *nodes) storedHistories() []history.Stored {
	stored, _ := n.histories.Stored() // never fails in memory
	for i, s := range stored {
		if s.Alive {
			stored[i].Segments = n.find(s.Host.Node).node.History
		}
	}
	return stored
}

// close shuts down every node gracefully and waits for their goroutines.
func (n *nodes) close() {
	for _, p := range n.filter((*process).isRunning) {
		p.leave()
	}
	n.running.Wait()
}

// A witness is a process's transport. It implements [fault.Witness] to learn what injected faults do to its traffic.
type witness struct {
	*simnet.Host
	nodes *nodes
	name  string
}

func (w witness) Dropped(packet []byte, to member.Address) {
	if w.nodes.onDrop != nil {
		w.nodes.onDrop(w.name, to.Addr, packet)
	}
}

// Delayed records the real send time of data that is about to reach the carrier.
func (w witness) Delayed(data []byte, sent time.Time) { w.nodes.delayed.Store(string(data), sent) }

// A directory is one process's view of the simulated runtime directory. It implements [node.Directory] and [fault.Board].
type directory struct {
	*fault.MemoryBoard
	nodes *nodes
	self  *process
}

func (directory) Accept(_, _ []string) error { return nil }

func (d directory) Publish(string, uint64) error {
	d.nodes.mu.Lock()
	defer d.nodes.mu.Unlock()
	d.self.isPublished = true
	return nil
}

func (d directory) Neighbours() (all []cluster.Neighbour, err error) {
	isNeighbour := func(p *process) bool { return p != d.self && p.isPublished && p.isRunning() }
	for _, p := range d.nodes.filter(isNeighbour) {
		all = append(all, cluster.Neighbour{Name: p.node.Name(), Addr: p.host.Addr(), Incarnation: p.node.Self.Incarnation})
	}
	return all, nil
}
