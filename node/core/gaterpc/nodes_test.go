package gaterpc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/simnet"
	"parking/node/member"
)

type fixedMembers []member.Member

func (m fixedMembers) Members() []member.Member     { return m }
func (fixedMembers) Changes() <-chan struct{}       { return nil }
func (fixedMembers) Join(string) error              { return nil }
func (fixedMembers) ReportDeath(member.Death) error { return nil }
func (fixedMembers) RefuteLeave(string)             {}
func (fixedMembers) Deaths() <-chan member.Death    { return nil }

// A gateNode is a minimal node: a replica, gates and links. It acts as its own Merger so that tests can inject failures.
type gateNode struct {
	name   string
	host   *simnet.Host
	ledger *replica.Store
	gates  *gates.Controller
	client *Client
	others map[string]*gateNode

	paced    int      // calls to Pace
	sent     []int    // number of changes in each reply, skipping replies with none
	refused  int      // calls to Refuse
	requests []string // arguments to RequestPull

	isBehind   bool  // pulls succeed but fetch nothing
	pullErr    error // returned by PullFrom
	mergeErr   error // returned by Merge
	notReady   error // returned by gates.Config.Ready
	fakeAnswer func() (*wire.Result, []byte, error)
}

func (n *gateNode) Pace(context.Context) { n.paced++ }

func (n *gateNode) RequestPull(node string) {
	n.requests = append(n.requests, node)
	if !n.isBehind {
		go func() { _ = n.PullFrom(context.Background(), node) }()
	}
}

func (n *gateNode) PullFrom(_ context.Context, node string) error {
	if n.pullErr != nil || n.isBehind {
		return n.pullErr
	}
	var ms []crdt.Mutation
	n.others[node].ledger.View(func(d *crdt.Document) { ms, _ = d.Since(n.ledger.Version()) })
	return n.ledger.Merge(ms, replica.Delivery{Via: event.Pull, From: node})
}

func (n *gateNode) Merge(ms []crdt.Mutation, d replica.Delivery) error {
	if n.mergeErr != nil {
		return n.mergeErr
	}
	return n.ledger.Merge(ms, d)
}

// The calls type serves a node's RPCs. If the node has a fakeAnswer, that function supplies the replies to gate calls.
type calls struct {
	wireconnect.UnimplementedPeerHandler
	Server
	node *gateNode
}

func (c calls) Digest(context.Context, *wire.DigestRequest) (*wire.DigestReply, error) {
	return &wire.DigestReply{}, nil
}

func (c calls) Pass(ctx context.Context, r *wire.PassRequest) (*wire.PassReply, error) {
	if c.node.fakeAnswer == nil {
		return c.Server.Pass(ctx, r)
	}
	v, delta, err := c.node.fakeAnswer()
	return &wire.PassReply{Result: v, Delta: delta}, err
}

func (c calls) Order(ctx context.Context, r *wire.OrderRequest) (*wire.OrderReply, error) {
	if c.node.fakeAnswer == nil {
		return c.Server.Order(ctx, r)
	}
	v, delta, err := c.node.fakeAnswer()
	return &wire.OrderReply{Result: v, Delta: delta}, err
}

func (c calls) Take(ctx context.Context, r *wire.TakeRequest) (*wire.TakeReply, error) {
	if c.node.fakeAnswer == nil {
		return c.Server.Take(ctx, r)
	}
	v, delta, err := c.node.fakeAnswer()
	return &wire.TakeReply{Result: v, Delta: delta}, err
}

// gateCount is large enough to include two-digit gates.
const gateCount = 12

// withNodes runs three nodes on a simulated network in virtual time, with every gate on gary.
func withNodes(t *testing.T, f func(t *testing.T, network *simnet.Network, gary, harry, larry *gateNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		keys, err := credential.FromSecret([]byte(strings.Repeat("k", credential.SecretSize)))
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		network, log := simnet.New(1, time.Millisecond), slog.New(slog.DiscardHandler)
		var members fixedMembers
		nodes := make(map[string]*gateNode)
		for i, name := range []string{"gary", "harry", "larry"} {
			h, err := network.Host("10.0.0.1", 7001+i)
			if err != nil {
				t.Fatal(err)
			}
			members = append(members, member.Member{Name: name, Addr: h.Addr(), Incarnation: uint64(i + 1), Status: member.Alive})
			nodes[name] = &gateNode{name: name, host: h, others: nodes}
		}
		var running sync.WaitGroup
		for _, m := range members {
			n, self, bus := nodes[m.Name], lot.Host{Node: m.Name, Incarnation: m.Incarnation}, event.NewBus(lot.Host{Node: m.Name, Incarnation: m.Incarnation})
			certificate, err := keys.Certify(credential.Identity{Cluster: "parking", Name: m.Name, Incarnation: m.Incarnation}, rand.Reader)
			if err != nil {
				t.Fatal(err)
			}
			bus.Sent.Attach(func(e event.Sent) {
				if e.Via != event.Answer || e.Deltas != 1 || e.Bytes == 0 {
					t.Errorf("%s announces %+v for an answer", n.name, e)
				}
				n.sent = append(n.sent, e.Changes)
			})
			n.ledger = replica.New(self, crdt.DefaultLog, time.Now, bus)
			view := cluster.NewView(self, bus)
			view.Open(members)
			links := cluster.NewLinks(n.host.Mux(ctx), certificate, view, log)
			links.Sync()
			defer links.Close()
			n.client = &Client{Links: links, Replica: n.ledger, Ledger: n, Log: log, Refusals: n}
			n.gates = gates.NewController(gates.Config{
				Self: self, Ledger: n.ledger, Changed: bus.LayoutChanged.Next, Log: log, Peers: n.client,
				Members: func() (all []gates.Member) {
					for _, m := range members {
						all = append(all, gates.Member{Host: lot.Host{Node: m.Name, Incarnation: m.Incarnation}, Alive: true})
					}
					return all
				},
				Joined: func() bool { return true }, HasQuorum: func() bool { return true }, Ready: func(context.Context) error { return n.notReady },
				OnRun: func(lot.GateID, bool) {}, OnCrash: func(lot.GateID, string) {}, OnSplit: func([]lot.GateID) {},
			})
			defer n.gates.Close()
			running.Go(func() {
				handlers := peer.Handlers{Calls: calls{Server: Server{Gates: n.gates, Replica: n.ledger, Ledger: n, Bus: bus, Log: log}, node: n}}
				if err := peer.Serve(ctx, n.host.Mux(ctx), certificate, handlers, log); err != nil {
					t.Error(err)
				}
			})
		}
		defer running.Wait()
		defer stop() // must run even after t.Fatal, because synctest waits for every goroutine
		gary, harry, larry := nodes["gary"], nodes["harry"], nodes["larry"]
		_, _ = gary.ledger.Record(ctx, lot.Request{Settings: []lot.Setting{{Name: "gates", Value: gateCount, Initial: true}, {Name: "spaces", Value: 3, Initial: true}}})
		for g := lot.GateID(1); g <= gateCount; g++ {
			if _, err := gary.gates.Take(ctx, "gary", g, "first"); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range []*gateNode{harry, larry} {
			if err := n.PullFrom(ctx, "gary"); err != nil {
				t.Fatal(err)
			}
		}
		f(t, network, gary, harry, larry)
	})
}

// When a vehicle passes a remote gate, the reply must update the caller's replica, so that no pull is needed.
func TestVehiclesPassGatesOfOtherNode(t *testing.T) {
	withNodes(t, func(t *testing.T, _ *simnet.Network, gary, _, larry *gateNode) {
		last := gary.ledger.OwnChanges()
		for round := range 3 {
			for g := lot.GateID(1); g <= gateCount; g++ {
				for _, isOut := range []bool{false, true} {
					p := gates.Passage{Plate: "ABC 1", Out: isOut}
					what := fmt.Sprintf("round %d, gate %d, out: %v", round, g, isOut)
					r, err := larry.client.Pass(t.Context(), "gary", g, p)
					if err != nil {
						t.Fatalf("%s: Pass returned %v, want no error", what, err)
					}
					if want := (lot.Host{Node: "gary", Incarnation: 1}); r.Host != want {
						t.Fatalf("%s: the receipt has Host = %+v, want %+v", what, r.Host, want)
					}
					if r.First != last+1 {
						t.Fatalf("%s: the receipt has First = %d, want gary's next change, %d", what, r.First, last+1)
					}
					if r.Last <= last {
						t.Fatalf("%s: the receipt has Last = %d, want at least %d", what, r.Last, last+1)
					}
					if len(r.Delta) == 0 {
						t.Fatalf("%s: the receipt has an empty Delta, want changes %d to %d", what, r.First, r.Last)
					}
					if got := gary.sent; len(got) == 0 || got[len(got)-1] != int(r.Last-last) {
						t.Errorf("%s: the answers had %v changes, want %d in the last one", what, got, r.Last-last)
					}
					last = r.Last
					if v, isIn := larry.ledger.Vehicle("ABC 1"); isIn == isOut || isIn && (v.Gate != g || v.Node != "gary") {
						t.Errorf("%s: larry's replica has %+v, %v", what, v, isIn)
					}
					want := lot.Present
					if isOut {
						want = lot.Absent
					}
					if _, err := larry.client.Pass(t.Context(), "gary", g, p); !errors.Is(err, want) {
						t.Errorf("%s: the same passage again: %v, want the code %s", what, err, want)
					}
				}
				passed := larry.ledger.Passed()[g]
				if want := uint64(round + 1); passed.In != want || passed.Out != want {
					t.Errorf("%d vehicles have entered through gate %d and %d have left, want %d", passed.In, g, passed.Out, want)
				}
			}
		}
		if want := 4 * 3 * gateCount; gary.paced != want {
			t.Errorf("%d vehicles of %d waited for slow nodes", gary.paced, want)
		}
		if gary.ledger.Digest() != larry.ledger.Digest() || len(gary.requests)+len(larry.requests) > 0 {
			t.Errorf("the replicas differ, or the nodes have pulled from %q and %q", gary.requests, larry.requests)
		}
		for _, g := range []lot.GateID{0, gateCount + 1} {
			if _, err := larry.client.Pass(t.Context(), "gary", g, gates.Passage{Plate: "A"}); !errors.Is(err, gates.ErrElsewhere) {
				t.Errorf("a vehicle at gate %d, which does not exist: %v", g, err)
			}
		}
		if _, err := larry.client.Pass(t.Context(), "gary", 1, gates.Passage{Plate: "a plate with too many letters"}); err == nil {
			t.Error("the gate accepts an invalid plate")
		}
	})
}

// A gate's node must pull the caller's changes before deciding, or it could refuse an exit for a vehicle that the
// caller knows is inside. If the pull times out, the gate must decide anyway.
func TestGateCatchesUpWithCaller(t *testing.T) {
	withNodes(t, func(t *testing.T, _ *simnet.Network, gary, _, larry *gateNode) {
		for i, isBehind := range []bool{false, true, false, true} {
			plate := lot.Plate(fmt.Sprint("NEW ", i))
			if _, err := larry.ledger.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: plate, Gate: 1}}}); err != nil {
				t.Fatal(err)
			}
			gary.isBehind, gary.requests = isBehind, nil
			begin := time.Now()
			_, err := larry.client.Pass(t.Context(), "gary", 1, gates.Passage{Plate: plate, Out: true})
			took := time.Since(begin)
			if isBehind {
				if !errors.Is(err, lot.Absent) {
					t.Errorf("exit of %s when gary can't catch up: got %v, want lot.Absent", plate, err)
				}
				if took < catchUpTimeout {
					t.Errorf("exit of %s when gary can't catch up took %v, want at least catchUpTimeout (%v)", plate, took, catchUpTimeout)
				}
			} else {
				if err != nil {
					t.Errorf("exit of %s when gary can catch up: got %v, want no error", plate, err)
				}
				if took >= catchUpTimeout {
					t.Errorf("exit of %s when gary can catch up took %v, want less than catchUpTimeout (%v)", plate, took, catchUpTimeout)
				}
			}
			if took >= serveTimeout {
				t.Errorf("exit of %s (gary behind: %v) took %v, want less than serveTimeout (%v)", plate, isBehind, took, serveTimeout)
			}
			if !slices.Equal(gary.requests, []string{"larry"}) {
				t.Errorf("gary has pulled from %q", gary.requests)
			}
		}
	})
}

// When harry moves a gate between two other nodes, harry's replica must show the new owner as soon as the call returns.
func TestGatesMoveBetweenOtherNodes(t *testing.T) {
	withNodes(t, func(t *testing.T, _ *simnet.Network, gary, harry, larry *gateNode) {
		epoch := uint64(1)
		for range 2 {
			for _, way := range [][2]*gateNode{{gary, larry}, {larry, gary}} {
				from, to := way[0], way[1]
				epoch++
				for g := lot.GateID(1); g <= gateCount; g++ {
					if _, err := from.ledger.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: "A", Gate: g, Out: g%2 == 0}}}); err != nil {
						t.Fatal(err)
					}
					reason := gates.ReasonMoved + "harry"
					if err := harry.client.HandOver(t.Context(), from.name, g, to.name, reason); err != nil {
						t.Fatalf("gate %d to %s: %v", g, to.name, err)
					}
					claim := slices.MaxFunc(harry.ledger.Layout().Claims[g], lot.Claim.Compare)
					if want := (lot.Claim{Host: to.gates.Self, Epoch: epoch, Reason: reason}); claim != want || !to.gates.Runs(g) || from.gates.Runs(g) {
						t.Errorf("harry knows the claim %+v, want %+v; %s runs it: %v, %s runs it: %v", claim, want, to.name, to.gates.Runs(g), from.name, from.gates.Runs(g))
					}
					if !to.ledger.Covers(from.ledger.Version()) {
						t.Errorf("%s runs gate %d without all changes of %s", to.name, g, from.name)
					}
					if err := harry.client.HandOver(t.Context(), from.name, g, to.name, reason); !errors.Is(err, gates.ErrElsewhere) {
						t.Errorf("gate %d from a node that does not run it: %v", g, err)
					}
					for range 2 {
						if err := harry.client.Crash(t.Context(), to.name, g); err != nil {
							t.Errorf("gate %d does not crash: %v", g, err)
						}
					}
					if err := harry.client.Crash(t.Context(), from.name, g); !errors.Is(err, gates.ErrElsewhere) {
						t.Errorf("a crash of gate %d where it does not run: %v", g, err)
					}
				}
			}
		}
	})
}

// A node must refuse to take over a gate, and say why, if it isn't ready, if it can't catch up with the current owner,
// or if the gate doesn't exist. The gate must keep running on that owner, and a later handover must succeed.
func TestNodeRefusesToTakeGate(t *testing.T) {
	withNodes(t, func(t *testing.T, _ *simnet.Network, gary, _, larry *gateNode) {
		for round := range 2 {
			if _, err := gary.ledger.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: "A", Gate: 1, Out: round > 0}}}); err != nil {
				t.Fatal(err)
			}
			for _, c := range []struct {
				gate    lot.GateID
				prepare func()
				want    string
			}{
				{1, func() { larry.notReady = lot.Refuse(lot.Refused, "larry is joining") }, "larry is joining"},
				{0, func() {}, "gate 0"},
				{gateCount + 1, func() {}, fmt.Sprint("gate ", gateCount+1)},
				{1, func() { larry.pullErr = errors.New("no answer") }, "larry could not catch up with gary: no answer"},
				{1, func() { larry.isBehind = true }, "larry lacks changes that gate 1 has recorded on gary; try again"},
			} {
				c.prepare()
				if _, err := gary.client.Take(t.Context(), "larry", c.gate, "reason"); err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("round %d: larry answers %v, want %q", round, err, c.want)
				}
				if c.gate == 1 {
					if _, err := gary.gates.HandOver(t.Context(), 1, "larry", "reason"); err == nil || !gary.gates.Runs(1) || larry.gates.Runs(1) {
						t.Errorf("round %d: after the refusal %q, gary runs the gate: %v, %v", round, c.want, gary.gates.Runs(1), err)
					}
				}
				larry.notReady, larry.pullErr, larry.isBehind = nil, nil, false
			}
			for _, way := range [][2]*gateNode{{gary, larry}, {larry, gary}} {
				if _, err := way[0].gates.HandOver(t.Context(), 1, way[1].name, strings.Repeat("r", 100)); err != nil {
					t.Errorf("round %d: the gate does not move to %s: %v", round, way[1].name, err)
				}
				if claim := slices.MaxFunc(way[0].ledger.Layout().Claims[1], lot.Claim.Compare); claim.Reason != strings.Repeat("r", 80) {
					t.Errorf("the reason is %q, want 80 letters", claim.Reason)
				}
			}
		}
	})
}

// Every call to a remote gate must return the right error for each kind of reply, including lost and malformed ones.
func TestEachAnswerToEachCall(t *testing.T) {
	from := crdt.New(crdt.NewReplica("gary", 1), crdt.DefaultLog)
	for from.Version().Max(from.Self()) < 1000 {
		from.Enter(time.Now(), "OLD", 1)
	}
	own, other := crdt.Encode([]crdt.Mutation{from.Enter(time.Now(), "A", 1)}), crdt.Encode([]crdt.Mutation{from.Enter(time.Now(), "B", 1)})
	invalid := crdt.Encode([]crdt.Mutation{from.Enter(time.Now(), "x\ny", 1)})
	ownAndInvalid := crdt.Encode([]crdt.Mutation{from.Enter(time.Now(), "A", 1), from.Enter(time.Now(), "x\ny", 1)})
	full, lost := lot.Refuse(lot.Full, "the lot is full"), connect.NewError(connect.CodeInternal, "the answer is lost")
	forged := errors.New("a forged change")
	withNodes(t, func(t *testing.T, network *simnet.Network, gary, harry, larry *gateNode) {
		for name, call := range map[string]func(to string) error{
			"Pass": func(to string) error {
				_, err := larry.client.Pass(t.Context(), to, 1, gates.Passage{Plate: "A"})
				return err
			},
			"Take":     func(to string) error { _, err := larry.client.Take(t.Context(), to, 1, ""); return err },
			"HandOver": func(to string) error { return larry.client.HandOver(t.Context(), to, 1, "harry", "") },
			"Crash":    func(to string) error { return larry.client.Crash(t.Context(), to, 1) },
		} {
			for _, c := range []struct {
				what      string
				err       error // encoded in the reply's result
				delta     []byte
				failure   error
				mergeErr  error
				want      error
				isRefused bool // the client must call Refuse to report an unreadable change
			}{
				{what: "success", delta: own},
				{what: "success with a change of another plate", delta: other},
				{what: "a refusal", err: full, want: lot.Full},
				{what: "a refusal with a change", err: full, delta: other, want: lot.Full},
				{what: "a gate that has moved", err: gates.ErrElsewhere, want: gates.ErrElsewhere},
				{what: "a lost answer", failure: lost, want: lot.Unknown},
				{what: "garbage", delta: []byte("\xff\xff"), want: crdt.ErrMalformed},
				{what: "an unreadable change of another plate", delta: ownAndInvalid, isRefused: true},
				{what: "a forged change", delta: own, mergeErr: forged, want: forged},
				{what: "success again", delta: own},
			} {
				larry.mergeErr, larry.refused = c.mergeErr, 0
				gary.fakeAnswer = func() (*wire.Result, []byte, error) { return encodeResult(1, c.err), c.delta, c.failure }
				if err := call("gary"); !errors.Is(err, c.want) || (larry.refused > 0) != c.isRefused {
					t.Errorf("%s after %s: %v, want %v; %d refused messages", name, c.what, err, c.want, larry.refused)
				}
			}
			larry.mergeErr, gary.fakeAnswer = nil, func() (*wire.Result, []byte, error) { return encodeResult(1, nil), invalid, nil }
			if err := call("gary"); errors.Is(err, crdt.ErrInvalid) != (name == "Pass") {
				t.Errorf("%s after an unreadable change: %v", name, err)
			}
			unlisted := gates.ErrElsewhere
			if name == "Take" {
				unlisted = lot.Unreachable
			}
			if err := call("moe"); !errors.Is(err, unlisted) {
				t.Errorf("%s at a node that is not a member: %v", name, err)
			}
			network.Cut(larry.host, harry.host)
			time.Sleep(10 * time.Second) // long enough for larry to drop the dead connection
			unreached := gates.ErrUnreached
			if name == "Take" {
				unreached = lot.Unreachable
			}
			if err := call("harry"); !errors.Is(err, unreached) {
				t.Errorf("%s at a node that cannot be reached: %v", name, err)
			}
			if err := larry.client.Ping(t.Context(), "harry"); !errors.Is(err, lot.Unreachable) {
				t.Errorf("harry cannot be reached, but answers %v", err)
			}
			network.Heal(larry.host, harry.host)
			time.Sleep(time.Second)
			if err := larry.client.Ping(t.Context(), "harry"); err != nil {
				t.Errorf("harry can be reached again, but does not answer: %v", err)
			}
		}
		if err := larry.client.Ping(t.Context(), "moe"); !errors.Is(err, lot.Unreachable) {
			t.Errorf("a node that is not a member: %v", err)
		}
	})
}

// An OrderRequest of an unknown kind, as a newer version might send, must be refused as a usage error.
func TestUnknownOrder(t *testing.T) {
	withNodes(t, func(t *testing.T, _ *simnet.Network, _, _, larry *gateNode) {
		if err := larry.client.sendOrder(t.Context(), "gary", &wire.OrderRequest{Gate: 1}); !errors.Is(err, lot.Usage) {
			t.Errorf("an unknown order: %v", err)
		}
	})
}

func (n *gateNode) Refuse(string, string, error) { n.refused++ }
