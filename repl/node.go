package repl

import (
	"context"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
)

// A Node has the methods of *node.Node that commands call. Tests use a fake instead.
type Node interface {
	Name() string
	Ready() <-chan struct{}
	Follow(own bool) *node.Subscription
	Status() node.Status
	Members() []node.Member
	Page() string // the address of the node's live page, or ""

	// The vehicles and the settings of the lot.
	LedgerKind() string
	CatchUp(context.Context) error
	Read() node.Reading
	Search(prefix string, limit int) []lot.Vehicle
	Vehicle(lot.Plate) (v lot.Vehicle, in bool)
	TrackEntry(context.Context, lot.Plate, lot.GateID) (lot.Spaces, error)
	TrackExit(context.Context, lot.Plate, lot.GateID) (lot.Spaces, error)
	Load(ctx context.Context, vehicles []lot.Vehicle, spaces, gates int) (node.LoadResult, error)
	Spaces() lot.Spaces
	SetSpaces(context.Context, int) error
	Gates() int
	SetGates(context.Context, int) error

	// The gates, wherever they run.
	GateStates() []node.GateState
	Enter(context.Context, lot.GateID, lot.Plate) error
	Exit(context.Context, lot.GateID, lot.Plate) error
	Crash(context.Context, lot.GateID) error
	Move(ctx context.Context, g lot.GateID, to string) error
	Rebalance(context.Context) (moved int, err error)

	// What has happened in the cluster, and how the lists of the nodes differ.
	Why(context.Context, lot.Plate) (node.Account, error)
	Diff(ctx context.Context, name string) (node.Difference, error)
	CompareDigests(context.Context) node.Comparison
	Spread(context.Context, lot.Plate) (latest node.Story, all []node.Arrival, err error)
	Verdict(context.Context) (verdict.Report, error)
	Story(context.Context) (string, error)

	// Faults. CheckFaults returns an error if this node refuses faults. Consents returns an error if the named node
	// refuses them.
	CheckFaults() error
	Consents(ctx context.Context, name string) error
	Sides(ctx context.Context, groups [][]string) ([][]string, error)
	Partition(ctx context.Context, groups [][]string, command string) (unreached []string, err error)
	Inject(ctx context.Context, command string, links map[fault.Link]fault.Effect) (unreached []string, err error)
	Faults(context.Context) ([]node.FaultState, error)
	Kill(ctx context.Context, name string) error
	// Pause stops the process of a node. If the node runs on another host, Pause cuts its links instead, and isolated is
	// true.
	Pause(ctx context.Context, name string, d time.Duration, command string) (isolated bool, err error)
	Resume(ctx context.Context, name string) error
	SetClock(ctx context.Context, name string, d time.Duration, command string) error
	// Mend resumes the selected nodes and sets their clocks right, and Heal heals links. Back waits until the named nodes
	// and all others see each other again.
	Mend(context.Context, node.Selection) (resumed, clocks []string, err error)
	Heal(context.Context, node.Selection) (healed []fault.Link, unreached []string, apart []fault.Link, err error)
	Back(ctx context.Context, names ...string) error

	// The cookie. If text is empty, RotateCookie creates a random cookie, and AcceptCookie reads the node's cookie
	// file.
	Cookie(context.Context) (node.Cookie, error)
	RotateCookie(ctx context.Context, text string) (node.Rotation, error)
	AcceptCookie(ctx context.Context, text string) (fingerprint string, unsaved, err error)
}
