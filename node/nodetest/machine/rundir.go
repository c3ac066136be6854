package machine

import (
	"net/netip"
	"slices"
	"sync"

	"parking/node"
	"parking/node/core/cluster"
)

// A RunDir fakes the runtime directory through which nodes on one computer find each other. The zero value is empty.
type RunDir struct {
	mu      sync.Mutex
	entries []cluster.Neighbour
}

// Edit replaces the entries with the result of f.
func (d *RunDir) Edit(f func([]cluster.Neighbour) []cluster.Neighbour) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries = f(d.entries)
}

// Unlist removes a node's entry.
func (d *RunDir) Unlist(name string) {
	d.Edit(func(all []cluster.Neighbour) []cluster.Neighbour { return without(all, name) })
}

// For returns the directory as the named node sees it.
func (d *RunDir) For(name string) node.Directory { return dirView{d, name} }

type dirView struct {
	dir  *RunDir
	self string
}

func (v dirView) Publish(addr string, incarnation uint64) error {
	pid := int(netip.MustParseAddrPort(addr).Port()) // the port stands in for the process ID
	entry := cluster.Neighbour{Name: v.self, Addr: addr, PID: pid, Incarnation: incarnation}
	v.dir.Edit(func(all []cluster.Neighbour) []cluster.Neighbour { return append(without(all, v.self), entry) })
	return nil
}

func (v dirView) Neighbours() ([]cluster.Neighbour, error) {
	v.dir.mu.Lock()
	defer v.dir.mu.Unlock()
	return without(v.dir.entries, v.self), nil
}

func (dirView) Accept(_, _ []string) error { return nil }

func without(all []cluster.Neighbour, name string) []cluster.Neighbour {
	return slices.DeleteFunc(slices.Clone(all), func(n cluster.Neighbour) bool { return n.Name == name })
}
