package tab

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parking/cmd/internal/session"
	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/watch"
	"parking/node/testkit"
	"parking/repl"
)

var faultSeeds = flag.Int("faults.seeds", 0, "number of seeds for TestFaultsAgree, with up to 30 nodes (0: a few small ones)")

// After random faults among awkwardly named nodes, replaying the story must reproduce the faults, and a newly opened live
// page must show the past cuts and delays. A vehicle enters after each step, marking the moment at which links are compared.
func TestFaultsAgree(t *testing.T) {
	t.Parallel()
	seeds, maxSize := 10, 8
	if *faultSeeds > 0 {
		seeds, maxSize = *faultSeeds, 30
	} else if testkit.Race {
		seeds, maxSize = 1, 4
	}
	first := testkit.Seed(t)
	for i := range uint64(seeds) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			r := rand.New(rand.NewPCG(first+i, 0))
			checkFaultsAgree(t, r, drawNames(r, 2+r.IntN(maxSize-1)))
		})
	}
}

func checkFaultsAgree(t *testing.T, r *rand.Rand, names []string) {
	t.Logf("%d nodes: %v", len(names), names)
	var story string
	original := make(marks)
	withNodes(t, func(t *testing.T, n *nodes) {
		if err := n.Start(t.Context(), names, nil); err != nil {
			t.Fatalf("starting the nodes: %v", err)
		}
		for _, name := range names {
			typeLine(t, n.find(name), fmt.Sprintf("await members %d 1m", len(names)))
		}
		for i := range 6 {
			time.Sleep(50 * time.Millisecond)
			p := n.find(pick(r, names...))
			runRandomStep(t, r, p, names)
			time.Sleep(50 * time.Millisecond)
			plate := fmt.Sprint("MARK", i)
			original[plate] = linksInForce(t, p)
			typeLine(t, p, "track_entry "+plate+" 1")
		}
		p := n.find(pick(r, names...))
		time.Sleep(50 * time.Millisecond)
		typeLine(t, p, "heal") // so that the page can only learn of the faults from history
		typeLine(t, p, fmt.Sprintf("await converged %d nodes 1m", len(names)))

		if diff := cmp.Diff(original.drawn(), readPast(t, p.node.Hub(), len(original))); diff != "" {
			t.Errorf("links in the page's past (-in force +shown):\n%s", diff)
		}
		var err error
		if story, err = p.node.Story(t.Context()); err != nil {
			t.Fatalf("writing the story: %v", err)
		}
	})

	script, err := session.Parse("story.park", strings.NewReader(story))
	if err != nil {
		t.Fatalf("parsing the story: %v\n%s", err, story)
	}
	withNodes(t, func(t *testing.T, n *nodes) {
		replay := marker{nodes: n, t: t, marks: make(marks)}
		opt := session.DefaultOptions()
		opt.Show = session.ShowNothing
		if report := session.Play(t.Context(), opt, script, replay, node.Ledger); report.Err != nil {
			t.Fatalf("playing the story: %v\n%s", report.Err, story)
		}
		if diff := cmp.Diff(original, replay.marks); diff != "" {
			t.Errorf("links in the replay (-original +replayed):\n%s\n%s", diff, story)
		}
	})
}

func withNodes(t *testing.T, f func(*testing.T, *nodes)) {
	synctest.Test(t, func(t *testing.T) {
		n, err := newNodes(node.Ledger, watch.NewLocalHub(func(*watch.Event) {}))
		if err != nil {
			t.Fatal(err)
		}
		defer time.Sleep(time.Minute) // let memberlist's pending probes time out, or synctest panics
		defer n.close()
		f(t, n)
	})
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// drawNames returns distinct random names. Some are prefixes of others, or words used in fault descriptions.
func drawNames(r *rand.Rand, count int) (names []string) {
	const long = "workshop-eu-central-1-parking-00"
	for len(names) < count {
		word := pick(r, "more", "and", "2", "cut", "keep", "link", "pause", "is", "still")
		name := pick(r, word, long[:1+r.IntN(len(long))], fmt.Sprint(long[:30], r.IntN(100)))
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// runRandomStep injects or heals a random fault through p's prompt or its Go API.
func runRandomStep(t *testing.T, r *rand.Rand, p *process, names []string) {
	names = slices.Clone(names)
	r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	drawLink := func() string {
		order := r.Perm(len(names))
		return names[order[0]] + pick(r, ">", "<>") + names[order[1]]
	}
	groups := slices.Collect(slices.Chunk(names[:1+r.IntN(len(names)-1)], 1+r.IntN(6)))
	ctx := t.Context()
	keep := pick(r, "", "", " --keep")
	if keep != "" {
		ctx = fault.WithKeep(ctx)
	}
	description := pick(r, "rack failure", "partition east | west", "isolate the minority", "the switch stood still", "heal")

	var err error
	switch r.IntN(9) {
	case 0, 1:
		var sides []string
		for _, group := range groups {
			sides = append(sides, strings.Join(group, " "))
		}
		typeLine(t, p, "partition "+strings.Join(sides, pick(r, " | ", "|"))+keep)
	case 2:
		typeLine(t, p, "isolate"+keep+" "+names[0])
	case 3:
		effect := pick(r, "cut", "drop 100.0%", "delay 0.002s", "dup 5% jitter 1ms delay 1500us", "dup 12.5%", "drop pushes cut", "drop 0.1%")
		typeLine(t, p, "link "+drawLink()+" "+effect+keep)
	case 4:
		t.Logf("Partition(%v, %q)%s", groups, description, keep)
		_, err = p.node.Partition(ctx, groups, description)
	case 5:
		links := make(map[fault.Link]fault.Effect)
		for _, to := range names[1:min(len(names), 2+r.IntN(3))] {
			links[fault.Link{From: names[0], To: to}] = fault.Effect{Cut: true}
			links[fault.Link{From: to, To: names[0]}] = pick(r, fault.Effect{Cut: true}, fault.Effect{Delay: time.Millisecond})
		}
		t.Logf("Inject(%q, %v)%s", description, links, keep)
		_, err = p.node.Inject(ctx, description, links)
	default:
		line := "heal"
		for range r.IntN(9) {
			line += " " + pick(r, pick(r, names...), drawLink(), drawLink(), drawLink())
		}
		typeLine(t, p, line)
	}
	if err != nil {
		t.Fatalf("injecting %q: %v", description, err)
	}
}

func typeLine(t *testing.T, p *process, line string) {
	t.Helper()
	t.Logf("%s> %s", p.node.Name(), line)
	parsed := repl.Parse(line)
	err := p.Exec(t.Context(), parsed, repl.Options{Format: repl.Table}, io.Discard, io.Discard)
	isStillApart := parsed.Name() == "heal" && errors.Is(err, lot.Timeout) // other faults can keep healed nodes apart
	if err != nil && !isStillApart {
		t.Fatalf("typing %q: %v", line, err)
	}
}

// A faultyLink is what one fault does to one link.
type faultyLink struct {
	Link   string
	Effect fault.Effect
	IsKept bool
}

// marks maps each marker vehicle's plate to the links that were faulty when it entered.
type marks map[string]map[faultyLink]bool

// drawn returns m with only the effects that the live page draws: cuts and delays.
func (m marks) drawn() marks {
	all := make(marks)
	for plate, links := range m {
		all[plate] = make(map[faultyLink]bool)
		for l := range links {
			l.Effect = fault.Effect{Cut: l.Effect.Stops(), Delay: l.Effect.Delay}
			if l.Effect != (fault.Effect{}) {
				all[plate][l] = true
			}
		}
	}
	return all
}

func linksInForce(t *testing.T, p *process) map[faultyLink]bool {
	faults, err := p.node.Faults(t.Context())
	if err != nil {
		t.Errorf("listing the faults: %v", err)
	}
	links := make(map[faultyLink]bool)
	for _, f := range faults {
		for l, e := range f.Links {
			links[faultyLink{l.String(), e, f.Keep}] = true
		}
	}
	return links
}

// readPast reads hub's history as a newly opened page would, until it has seen the given number of vehicles enter. It
// returns the links that were faulty at each entry.
func readPast(t *testing.T, hub *watch.Hub, count int) marks {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	defer hub.Join()()
	shown := make(marks)
	active := make(map[watch.FaultID]map[faultyLink]bool)
	for after := uint64(0); len(shown) < count; {
		lines, err := hub.ReadWithPast(ctx, after)
		if err != nil {
			t.Fatalf("reading the page: got %d marks, want %d: %v", len(shown), count, err)
		}
		for _, line := range lines {
			after = line.ID
			var e watch.Event
			if err := json.Unmarshal(line.JSON, &e); err != nil {
				t.Fatalf("decoding %s: %v", line.JSON, err)
			}
			if e.Kind == watch.KindFault {
				active[e.ID] = linksShownBy(&e)
			}
			if e.Kind == watch.KindChange && len(e.Made) > 0 && e.Made[0].Plate != "" {
				all := make(map[faultyLink]bool)
				for _, links := range active {
					maps.Copy(all, links)
				}
				shown[string(e.Made[0].Plate)] = all
			}
		}
	}
	return shown.drawn()
}

func linksShownBy(e *watch.Event) map[faultyLink]bool {
	if !*e.On {
		return nil
	}
	links := make(map[faultyLink]bool)
	for _, l := range e.Cut {
		links[faultyLink{l, fault.Effect{Cut: true}, e.Effects.Keep}] = true
	}
	for _, l := range e.Effects.Links {
		effect := fault.Effect{Delay: time.Duration(l.Delay * float64(time.Millisecond))}
		links[faultyLink{l.From + ">" + l.To, effect, e.Effects.Keep}] = true
		if l.Both {
			links[faultyLink{l.To + ">" + l.From, effect, e.Effects.Keep}] = true
		}
	}
	return links
}

// A marker sits between a session player and its nodes, and records the links in force at each track_entry.
type marker struct {
	*nodes
	repl.Session
	t     *testing.T
	marks marks
}

func (m marker) Shell(name string) *repl.Shell {
	m.Session = m.find(name)
	shell := m.nodes.Shell(name)
	shell.Session = m
	return shell
}

func (m marker) Exec(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	if line.Name() == "track_entry" {
		m.marks[line.Args[0]] = linksInForce(m.t, m.Session.(*process))
	}
	return m.Session.Exec(ctx, line, opt, out, remarks)
}
