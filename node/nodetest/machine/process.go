package machine

import (
	"context"
	"sync/atomic"
	"testing/synctest"
	"time"

	"parking/node"
	"parking/node/lab/simnet"
	"parking/node/testkit"
	"parking/node/wait"
)

// A Process is one run of a node. Edit its Config, then call Start, or Build, Launch and AwaitReady in turn.
type Process struct {
	node.Internals // set by Build
	Config         node.Config
	Host           *simnet.Host
	Port           int

	// Launch sets these.
	Stop   context.CancelFunc // tells the node to leave, without waiting for it
	Result chan error         // receives Run's result; put it back after reading

	machine  *Machine
	isKilled atomic.Bool
}

// Start builds and launches the node, and waits until it is ready.
func (p *Process) Start() {
	p.machine.t.Helper()
	p.Build()
	p.Launch()
	p.AwaitReady()
}

// Build creates the node, and fails the test if Config is invalid.
func (p *Process) Build() {
	p.machine.t.Helper()
	n, err := node.New(p.Config)
	if err != nil {
		p.machine.t.Fatalf("%s did not start: %v", p.Config.Name, err)
	}
	p.Internals = n.Internals()
}

// Launch runs the node in the background.
func (p *Process) Launch() {
	ctx, stop := context.WithCancel(p.machine.ctx)
	p.Stop = stop
	p.Result = make(chan error, 1)
	p.machine.running.Go(func() { p.Result <- p.Run(ctx) })
}

// AwaitReady waits for a launched node to become ready, and fails the test otherwise.
func (p *Process) AwaitReady() {
	p.machine.t.Helper()
	select {
	case <-p.Ready():
	case <-p.Done():
		p.machine.t.Fatalf("%s did not start: %v", p.Name(), p.Err())
	case <-time.After(testkit.Patience):
		_, why := p.Readiness()
		p.machine.t.Fatalf("%s did not become ready: %s", p.Name(), why)
	}
}

// IsRunning reports whether a launched node has neither exited nor been killed.
func (p *Process) IsRunning() bool {
	return !wait.IsClosed(p.Done()) && !p.isKilled.Load()
}

// Leave shuts the node down gracefully and waits for it to exit. An error from Run fails the test.
func (p *Process) Leave() {
	p.machine.t.Helper()
	p.machine.Dir.Unlist(p.Name())
	p.Stop()
	err := <-p.Result
	p.Result <- err
	if err != nil {
		p.machine.t.Errorf("%s left with %v", p.Name(), err)
	}
}

// Die simulates kill -9: the node's connections are reset and its port refuses new ones. Its goroutines linger for a
// while.
func (p *Process) Die() {
	p.isKilled.Store(true)
	p.machine.Dir.Unlist(p.Name())
	_ = p.Host.Shutdown()
	p.Stop()
}

// SaveHistory stops the node's history from growing. Call it just before Die, so that the verdict ignores whatever the
// lingering goroutines record.
func (p *Process) SaveHistory() {
	synctest.Wait() // let the node flush its history
	p.machine.Histories.MarkKilled(p.Self, p.History())
}
