//go:build unix

package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"parking/node"
	"parking/repl"
	"parking/repl/lab/process"
)

// Config describes how to play scripts with nodes that are processes of this computer.
type Config struct {
	process.Config // how to start nodes
	Options

	Grace          time.Duration   // time limit for nodes to leave at the end of the run
	CleanupContext context.Context // its cancellation ends the wait for leaving nodes; may be nil
}

// DefaultConfig returns the default time limits. The caller must set Exe, Env, Temp and Show.
func DefaultConfig() Config { return Config{Options: DefaultOptions(), Grace: 5 * time.Second} }

func (c *Config) validate() error {
	if c.Exe == "" || c.Temp == "" || c.Show == nil || c.Step <= 0 || c.Start <= 0 || c.Grace <= 0 {
		return errors.New("session: Config needs Exe, Temp, Show and positive time limits")
	}
	return nil
}

// Run plays a script until its end, until a step fails, or until ctx ends. Before it returns, it ends
// its nodes and removes their directory. Every step and the clean-up have a time limit.
func Run(ctx context.Context, cfg Config, s *Script) Report {
	p, err := Open(cfg, s)
	if err != nil {
		return Report{Script: s.Name, Err: err}
	}
	r := p.Play(ctx)
	closeErr := p.Close()
	r.Err = cmp.Or(r.Err, closeErr) // if a step has failed, an error of Close is only a consequence
	return r
}

// A Player plays one script with processes of its own. Only one goroutine may use it.
type Player struct {
	Group *process.Group // the nodes; they run until Close

	cfg    Config
	script *Script
}

// Open returns a player. The caller must close it.
func Open(cfg Config, script *Script) (*Player, error) {
	cfg.Ledger = cmp.Or(script.Ledger, cfg.Ledger, node.Ledger)
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	group, err := process.Open(cfg.Config)
	if err != nil {
		return nil, err
	}
	return &Player{group, cfg, script}, nil
}

// Play plays the script until its end, until a step fails, or until ctx ends. The nodes go on until the caller closes
// the player.
func (p *Player) Play(ctx context.Context) Report {
	r := Play(ctx, p.cfg.Options, p.script, processes{p}, p.cfg.Ledger)
	for _, n := range p.Group.Running() {
		n.Disconnect()
	}
	return r
}

// Close ends all nodes and removes their directory. Its error names the nodes that it had to kill.
func (p *Player) Close() error {
	return p.Group.Close(cmp.Or(p.cfg.CleanupContext, context.Background()), p.cfg.Grace)
}

// processes implements Nodes with the processes of a player.
type processes struct{ *Player }

func (p processes) Start(ctx context.Context, names, flags []string) error {
	started, err := p.Group.Start(ctx, names, flags)
	if err != nil {
		return err
	}
	for _, n := range started {
		n.Shell.FallbackDirs = []string{filepath.Dir(p.script.File)}
		if p.cfg.Verbose {
			p.showEvents(ctx, n)
		}
	}
	return nil
}

// showEvents shows a node's events, except between "events off" and "events on".
func (p processes) showEvents(ctx context.Context, n *process.Node) {
	var isOn atomic.Bool
	isOn.Store(true)
	n.Shell.Events = isOn.Store
	name := paintNode(n.Name, fmt.Sprintf("%-*s", p.script.maxNameLen, n.Name))
	n.ShowEvents(ctx, repl.Options{Format: repl.Table, Color: true}, func(line string) {
		if isOn.Load() {
			_ = p.cfg.Show(ctx, Scene{Event: name + "  " + line}) // the next step reports the same error, too
		}
	})
}

func (p processes) End(ctx context.Context, name string, how Ending) error {
	n := p.Group.Find(name)
	switch how {
	case Kill:
		return n.End(ctx, syscall.SIGKILL)
	case ByCommand:
		return n.AwaitEnd(ctx)
	case Unexpected:
		return n.Wait(ctx)
	}
	if err := n.End(ctx, syscall.SIGTERM); err != nil {
		return err
	}
	return n.CheckExit(0, 128+int(syscall.SIGTERM))
}

func (p processes) Shell(name string) *repl.Shell { return p.Group.Find(name).Shell }

func (p processes) Running() (names []string) {
	for _, n := range p.Group.Running() {
		names = append(names, n.Name)
	}
	return names
}

func (p processes) Check() error {
	for _, n := range p.Group.Nodes() {
		if n.Exited() && !n.MayEnd {
			n.MayEnd = true
			return n.ExitError("exited unexpectedly")
		}
	}
	return nil
}

func (p processes) firstAwake(ctx context.Context) string {
	return cmp.Or(FirstAwake(ctx, p.Group), p.Group.Nodes()[0]).Name // if all have just ended, the command reports that
}

// probeTimeout is how long FirstAwake waits for each node. A busy node that misses it only leaves the work to the next one.
const probeTimeout = time.Second

// FirstAwake returns the first running node that is not paused, or nil if no node runs. It asks the nodes, because a
// pause may also come from a file or from the live page, and may end by itself. If all are paused, it resumes the first.
func FirstAwake(ctx context.Context, group *process.Group) *process.Node {
	running := group.Running()
	for _, n := range running {
		asking, cancel := context.WithTimeout(ctx, probeTimeout)
		err := n.Client.Exec(asking, repl.CommandLine{}, repl.Options{Format: repl.Table}, io.Discard, io.Discard)
		cancel()
		if err == nil {
			return n
		}
	}
	if len(running) == 0 {
		return nil
	}
	_ = running[0].Signal(syscall.SIGCONT) // if this fails, the caller's command fails, too
	return running[0]
}
