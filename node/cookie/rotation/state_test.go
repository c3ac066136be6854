package rotation

import (
	cryptorand "crypto/rand"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node/cookie"
	"parking/node/core/credential"
	"parking/node/testkit"
)

var begin = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

var testKeys = func() map[string]*cookie.Keys {
	all := make(map[string]*cookie.Keys)
	for _, text := range []string{"a", "b", "c"} {
		all[text], _ = quickKeys(text)
	}
	return all
}()

func newInput(k inputKind, rotation uint64, coordinator, text string) input {
	in := input{kind: k, rotation: rotation, coordinator: coordinator, text: text, keys: testKeys[text]}
	if in.keys != nil {
		in.fingerprint = in.keys.Fingerprint()
	}
	return in
}

// stepInput returns an input for rotation 1, coordinated by larry.
func stepInput(k inputKind, text string) input { return newInput(k, 1, "larry", text) }

type fakeNode struct {
	state
	ring *cookie.Ring
}

// newFakeNode returns a node whose cookie is "a".
func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	ring, err := cookie.NewRing(testKeys["a"], credential.Identity{Cluster: "parking", Name: "larry"}, cryptorand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return &fakeNode{ring: ring}
}

// accepted returns the accepted cookies, primary first.
func (n *fakeNode) accepted() (all []string) {
	for _, fingerprint := range n.ring.Fingerprints() {
		for text, keys := range testKeys {
			if keys.Fingerprint() == fingerprint {
				all = append(all, text)
			}
		}
	}
	return all
}

// String returns the primary cookie, followed by any secondary in parentheses.
func (n *fakeNode) String() string {
	all := n.accepted()
	second, isStaged := n.ring.Beside()
	switch {
	case second == nil:
		return all[0]
	case isStaged:
		return all[0] + " (next " + all[1] + ")"
	}
	return all[0] + " (former " + all[1] + ")"
}

func (e effects) String() string {
	var all []string
	if e.ringChanged {
		all = append(all, "change")
	}
	if e.primaryChanged {
		all = append(all, "use")
	}
	if e.save != "" {
		all = append(all, "save "+e.save)
	}
	if e.closeConns {
		all = append(all, "close")
	}
	return strings.Join(all, ", ")
}

// Each case feeds rotation messages and clock ticks to one node, which starts with the cookie "a". A refused message
// must leave the state unchanged.
func TestSteps(t *testing.T) {
	type step struct {
		after   time.Duration // time since the previous step
		in      input
		state   string // expected state after the step
		effects string
		refusal string // substring of the expected error
	}
	for name, steps := range map[string][]step{
		"a rotation": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, stepInput(use, "b"), "b (former a)", "change, use, save b", ""},
			{0, stepInput(drop, "a"), "b", "change", ""},
			{closeDelay, input{}, "b", "close", ""},
			{time.Hour, input{}, "b", "", ""},
		},
		"each step arrives twice": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, stepInput(stage, "b"), "a (next b)", "", ""},
			{0, stepInput(use, "b"), "b (former a)", "change, use, save b", ""},
			{0, stepInput(use, "b"), "b (former a)", "save b", ""},
			{0, stepInput(drop, "a"), "b", "change", ""},
			{0, stepInput(drop, "a"), "b", "", ""},
		},
		"the rotation is cancelled": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, stepInput(drop, "b"), "a", "change", ""},
			{0, newInput(stage, 2, "gary", "c"), "a (next c)", "change", ""},
		},
		"the coordinator dies after the first step": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{stagedTTL - 1, input{}, "a (next b)", "", ""},
			{1, input{}, "a", "change", ""},
		},
		"the coordinator dies after the second step": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, stepInput(use, "b"), "b (former a)", "change, use, save b", ""},
			{formerTTL, input{}, "b", "change", ""},
		},
		"the node misses the order to use the cookie": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, stepInput(drop, "a"), "a (next b)", "", ""},
			{0, newInput(follow, 0, "", "b"), "b (former a)", "change, use, save b", ""},
		},
		"the node has not staged the cookie": {
			{0, stepInput(use, "b"), "b (former a)", "change, use, save b", ""},
		},
		"another rotation must wait": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, newInput(stage, 2, "gary", "c"), "a (next b)", "", "a rotation started by larry is under way"},
			{0, newInput(use, 2, "gary", "c"), "a (next b)", "", "under way"},
			{0, newInput(drop, 2, "gary", "b"), "a (next b)", "", ""},
			{0, newInput(adopt, 0, "moe", "c"), "a (next b)", "", "under way"},
			{LockLease, newInput(stage, 2, "gary", "c"), "a (next c)", "change", ""},
			{0, stepInput(drop, "b"), "a (next c)", "", ""},
		},
		"back to the former cookie": {
			{0, stepInput(use, "b"), "b (former a)", "change, use, save b", ""},
			{0, stepInput(use, "a"), "a (former b)", "change, use, save a", ""},
		},
		"the cookie in use": {
			{0, stepInput(stage, "a"), "a", "", "in use already"},
			{0, newInput(adopt, 0, "moe", "a"), "a", "", "in use already"},
			{0, stepInput(use, "a"), "a", "save a", ""},
		},
		"the user of one node accepts a cookie": {
			{0, newInput(adopt, 0, "moe", "b"), "b (former a)", "change, use, save b", ""},
			{0, stepInput(stage, "c"), "b (next c)", "change", ""},
		},
		"an unknown cookie": {
			{0, stepInput(stage, "b"), "a (next b)", "change", ""},
			{0, newInput(follow, 0, "", "c"), "a (next b)", "", ""},
			{0, stepInput(drop, ""), "a (next b)", "", ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, now := newFakeNode(t), begin
			for i, step := range steps {
				now = now.Add(step.after)
				next, do, err := n.step(now, n.ring, step.in)
				if n.String() != step.state || do.String() != step.effects {
					t.Errorf("step %d leads to %v and %q, want %s and %q", i, n, do, step.state, step.effects)
				}
				if step.refusal == "" {
					if err != nil {
						t.Errorf("step %d returned %v, want no error", i, err)
					}
				} else {
					if err == nil || !strings.Contains(err.Error(), step.refusal) {
						t.Errorf("step %d returned %v, want an error containing %q", i, err, step.refusal)
					}
					if next != n.state {
						t.Errorf("step %d changed the state to %+v, want a refusal to leave it at %+v", i, next, n.state)
					}
				}
				n.state = next
			}
		})
	}
}

// Two concurrent rotations, with lost and duplicated messages, must never leave a pair of nodes without a shared
// cookie. All nodes must eventually converge on a single one.
func TestTwoNodesAlwaysHaveACookieInCommon(t *testing.T) {
	seeds := uint64(2000)
	if !testkit.Long {
		seeds = 200
	}
	for seed := range seeds {
		c := &fakeCluster{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), now: begin, nodes: make([]*fakeNode, 4)}
		for i := range c.nodes {
			c.nodes[i] = newFakeNode(t)
		}
		coordinators := []*fakeCoordinator{{rotation: 1, next: "b"}, {rotation: 2, next: "c"}}
		for len(coordinators) > 0 {
			p := coordinators[c.rand.IntN(len(coordinators))]
			if c.rand.IntN(2) == 0 {
				c.connect(c.rand.IntN(4), c.rand.IntN(4))
			} else if !c.sendNextOrder(p) {
				coordinators = slices.DeleteFunc(coordinators, func(other *fakeCoordinator) bool { return other == p })
			}
		}
		for range 3 {
			for i := range 16 {
				c.connect(i/4, i%4)
			}
			c.now = c.now.Add(stagedTTL)
			for i := range c.nodes {
				c.step(i, input{})
			}
		}
		for _, n := range c.nodes {
			if n.String() != c.nodes[0].String() || len(n.accepted()) != 1 {
				t.Fatalf("seed %d ends with %v", seed, c.nodes)
			}
		}
	}
}

// A fakeCluster simulates four nodes' state machines, with no network.
type fakeCluster struct {
	t     *testing.T
	seed  uint64
	rand  *rand.Rand
	now   time.Time
	nodes []*fakeNode
}

// step applies an input to a node, and fails the test unless every pair of nodes still shares a cookie.
func (c *fakeCluster) step(node int, in input) error {
	n := c.nodes[node]
	next, _, err := n.step(c.now, n.ring, in)
	n.state = next
	for i, a := range c.nodes {
		for j, b := range c.nodes[:i] {
			if !slices.ContainsFunc(a.accepted(), func(cookie string) bool { return slices.Contains(b.accepted(), cookie) }) {
				c.t.Fatalf("seed %d: nodes %d and %d have nothing in common after %+v: %v", c.seed, i, j, in, c.nodes)
			}
		}
	}
	return err
}

// connect simulates a handshake, which uses the first of the dialler's cookies that the other node accepts.
func (c *fakeCluster) connect(dialler, other int) {
	for _, cookie := range c.nodes[dialler].accepted() {
		if slices.Contains(c.nodes[other].accepted(), cookie) {
			c.step(dialler, newInput(follow, 0, "", cookie))
			c.step(other, newInput(follow, 0, "", cookie))
			return
		}
	}
}

type fakeCoordinator struct {
	rotation uint64
	next     string
	former   string
	step     inputKind // the step being sent, or tick before the rotation starts
	pending  []int     // nodes still waiting for the current step
	failed   bool      // some node didn't confirm staging
}

// sendNextOrder sends p's current step to one more node. It returns false once the rotation is over.
func (c *fakeCluster) sendNextOrder(p *fakeCoordinator) bool {
	if len(p.pending) == 0 {
		switch {
		case p.step == tick:
			p.step, p.former = stage, c.nodes[0].accepted()[0]
		case p.step == drop:
			return false
		case p.failed:
			p.step, p.former = drop, p.next // abort by dropping the new cookie instead
		case p.step == stage:
			p.step = use
		default:
			p.step = drop
		}
		p.pending = c.rand.Perm(len(c.nodes))
	}
	node := p.pending[0]
	p.pending = p.pending[1:]
	in := newInput(p.step, p.rotation, "larry", p.next)
	if p.step == drop {
		in = newInput(drop, p.rotation, "larry", p.former)
	}
	lost := c.rand.IntN(5) == 0
	if !lost || c.rand.IntN(2) == 0 { // in half of the losses, only the reply is lost and the step still applies
		lost = c.step(node, in) != nil || lost
	}
	p.failed = p.failed || p.step == stage && lost
	if c.rand.IntN(5) == 0 {
		c.step(node, in)
	}
	return true
}
