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

	"parking/cmd/internal/process"
	"parking/node"
	"parking/repl"
)

// Config configures a session whose nodes are local processes.
type Config struct {
	process.Config // how to start nodes
	Options

	Grace          time.Duration   // how long nodes get to shut down before they are killed
	CleanupContext context.Context // if non-nil, cancelling it cuts Grace short
}

// DefaultConfig returns a Config with the default timeouts. The caller must set Exe, Env, Temp and Show.
func DefaultConfig() Config { return Config{Options: DefaultOptions(), Grace: 5 * time.Second} }

func (c *Config) validate() error {
	if c.Exe == "" || c.Temp == "" || c.Show == nil || c.Step <= 0 || c.Start <= 0 || c.Grace <= 0 {
		return errors.New("session: Config needs Exe, Temp, Show and positive time limits")
	}
	return nil
}

// Run plays a script on fresh local processes, then stops them and removes their directory. Each step and the cleanup
// have a timeout. Use [Open] to keep the nodes running afterwards.
func Run(ctx context.Context, cfg Config, s *Script) Report {
	p, err := Open(cfg, s)
	if err != nil {
		return Report{Script: s.Name, Err: err}
	}
	r := p.Play(ctx)
	closeErr := p.Close()
	r.Err = cmp.Or(r.Err, closeErr) // a failed step is the root cause, so it takes precedence
	return r
}

// A Player owns the processes that one script plays on. It is not safe for concurrent use.
type Player struct {
	Group *process.Group // the nodes, which run until Close

	cfg    Config
	script *Script
}

// Open prepares to play a script, but starts no nodes yet. The caller must close the Player.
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

// Play calls [Play] on the Player's processes, and leaves them running.
func (p *Player) Play(ctx context.Context) Report {
	r := Play(ctx, p.cfg.Options, p.script, processes{p}, p.cfg.Ledger)
	for _, n := range p.Group.Running() {
		n.Disconnect()
	}
	return r
}

// Close stops all nodes and removes their directory. The error lists the nodes killed for outlasting Grace.
func (p *Player) Close() error {
	return p.Group.Close(cmp.Or(p.cfg.CleanupContext, context.Background()), p.cfg.Grace)
}

// processes adapts a Player to [Nodes].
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
			_ = p.cfg.Show(ctx, Scene{Event: name + "  " + line}) // the next step will hit the same error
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
	return cmp.Or(FirstAwake(ctx, p.Group), p.Group.Nodes()[0]).Name // if all have just exited, let the command fail
}

// probeTimeout can be short: if FirstAwake mistakes a busy node for a paused one, it just tries the next.
const probeTimeout = time.Second

// FirstAwake returns the first running node that isn't paused, or nil if none is running. If all are paused, it resumes
// the first. It has to probe them, because a pause can expire, or come from a sourced file or the live page.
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
	_ = running[0].Signal(syscall.SIGCONT) // a failure surfaces through the caller's command
	return running[0]
}
