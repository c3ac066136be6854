package node_test

import (
	"context"
	"log/slog"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/disk"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
	"parking/node/nodetest"
)

// With the program and the examples in docs/go-programs.md, this is the stable API. The file only has to compile.

var _ interface {
	Run(context.Context) error
	Ready() <-chan struct{}
	Readiness() (bool, string)
	Done() <-chan struct{}
	Err() error
	Name() string
	Addr() string

	Enter(context.Context, lot.GateID, lot.Plate) error
	Exit(context.Context, lot.GateID, lot.Plate) error
	TrackEntry(context.Context, lot.Plate, lot.GateID) (lot.Spaces, error)
	TrackExit(context.Context, lot.Plate, lot.GateID) (lot.Spaces, error)
	Track(context.Context, ...lot.Movement) (lot.Spaces, error)
	SetSpaces(context.Context, int) error
	SetGates(context.Context, int) error

	Read() node.Reading
	Vehicle(lot.Plate) (lot.Vehicle, bool)
	Spaces() lot.Spaces
	Members() []node.Member
	GateStates() []node.GateState

	Changed() <-chan struct{}
	CatchUp(context.Context) error
	CompareDigests(context.Context) node.Comparison
	Subscribe() *node.Subscription
	Follow(bool) *node.Subscription

	Partition(context.Context, [][]string, string) ([]string, error)
	Heal(context.Context, node.Selection) ([]fault.Link, []string, []fault.Link, error)
	Verdict(context.Context) (verdict.Report, error)
} = (*node.Node)(nil)

var _ interface {
	Start(string, ...func(*node.Config)) *node.Node
	Restart(string) *node.Node
	Stop(string)
	Crash(string)
	Partition(...[]string)
	Heal()
	AwaitMembers(int, ...string)
	AwaitGates(...string)
	AwaitConverged(...string)
	Verdict() verdict.Report
} = (*nodetest.Cluster)(nil)

var _ = node.Config{
	Name: "", Cluster: "", Keys: nil, Network: nil, Join: []string{}, MustJoin: true,
	Gates: node.Setting{Value: 4}, Spaces: node.Setting{Value: 100}, Ledger: node.RaftLedger, Profile: node.LAN, Push: node.Fanout,
	Ack: node.MaxAck, Gossip: time.Second, Pull: time.Second, Data: new(disk.Dir), History: new(history.Memory),
	NoFaults: true, Die: func() {}, Now: time.Now, Rand: nil, Log: slog.Default(),
}

var _ = []any{
	node.Ledger, node.Laptop, node.Gossip, node.WithAck, new(node.NameTakenError), new(node.UnreachableError),
	nodetest.Run, nodetest.WithDisk,
	[]verdict.Level{verdict.Kept, verdict.Allowed, verdict.Inconclusive, verdict.Broken},
	lot.CodeOf, []lot.Code{lot.Full, lot.Present, lot.Absent, lot.Unknown, lot.Unreachable, lot.Usage},
	lot.Movement{Plate: "", Gate: 1, Out: true}, node.Selection{All: true, Nodes: []string{}},
	[]node.Kind{node.NodeJoined, node.NodeLeft, node.NodeFailed, node.VehicleCame, node.VehicleLeft},
	func(s lot.Spaces) []int { return []int{s.Total, s.Taken, s.Free(), s.Over()} },
	func(v lot.Vehicle) []any { return []any{v.Plate, v.Gate, v.Node, v.Since} },
	func(r node.Reading) []any { return []any{r.Spaces, r.Vehicles("")} },
	func(m node.Member) []any { return []any{m.Name, m.Addr, m.Status} },
	func(g node.GateState) []any { return []any{g.Gate, g.Owners} },
	func(c node.Comparison) [][]string { return [][]string{c.Same, c.Differ, c.NoAnswer} },
	func(e node.Event) []any { return []any{e.Kind, e.Node, e.Plate, e.Parked, e.Gate} },
	func(r verdict.Report) []any { return []any{r.Outcome, r.Checks[0].Name, r.Checks[0].Worst()} },
}
