// Package machine simulates the computer under a test's nodes: its processes, ports and runtime directory. It is the
// unstable layer beneath package nodetest, for parking's own tests, which also need to start nodes that are
// misconfigured, share a name or never become ready.
package machine

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/cookie"
	"parking/node/core/credential"
	"parking/node/lab/history"
	"parking/node/lab/simnet"
)

// IP is shared by all simulated nodes, which differ by port.
const IP = "10.0.0.1"

// A Machine runs nodes on a simulated network. Its methods are safe for concurrent use.
type Machine struct {
	Net       *simnet.Network
	Dir       RunDir
	Histories history.Memory

	t       testing.TB
	seed    uint64
	ctx     context.Context
	stopAll context.CancelFunc
	running sync.WaitGroup
	ports   atomic.Int32
	starts  atomic.Uint64
}

// New returns a machine without processes.
func New(t testing.TB) *Machine {
	m := &Machine{t: t}
	m.ctx, m.stopAll = context.WithCancel(context.Background())
	m.Seed(1)
	return m
}

// Seed sets the seed for packet loss and the nodes' random sources. It replaces Net, so call it first.
func (m *Machine) Seed(seed uint64) {
	m.seed = seed
	m.Net = simnet.New(seed, 200*time.Microsecond)
}

// Close stops all processes and waits for them. It must run in a synctest bubble.
func (m *Machine) Close() {
	m.stopAll()
	m.running.Wait()
	time.Sleep(15 * time.Second) // let memberlist's last probes time out, since virtual time stops when the test returns
}

// NextPort returns the next port in sequence, starting at 7001.
func (m *Machine) NextPort() int { return 7000 + int(m.ports.Add(1)) }

// Add opens a port and returns a process for it, configured with logging off.
func (m *Machine) Add(name string, port int) *Process {
	m.t.Helper()
	host, err := m.Net.Host(IP, port)
	if err != nil {
		m.t.Fatal(err)
	}
	p := &Process{Config: node.DefaultConfig(), Host: host, Port: port, machine: m}
	p.Config.Name = name
	p.Config.Keys = Keys()
	p.Config.Network = host
	p.Config.Directory = m.Dir.For(name)
	p.Config.History = &m.Histories
	p.Config.Die = p.Die
	p.Config.Rand = rand.New(rand.NewPCG(m.seed, uint64(port)<<32|m.starts.Add(1)))
	p.Config.Log = slog.New(slog.DiscardHandler)
	return p
}

// Keys returns the default keys for test nodes.
var Keys = sync.OnceValue(func() *cookie.Keys { return KeysOf("k") })

// KeysOf returns fixed keys for a letter, skipping the slow derivation from a cookie.
func KeysOf(letter string) *cookie.Keys {
	keys, err := credential.FromSecret([]byte(strings.Repeat(letter, credential.SecretSize)))
	if err != nil {
		panic(err)
	}
	return keys
}
