package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"parking/cmd/internal/session"
	"parking/lot"
	"parking/node"
	"parking/node/lab/story"
	"parking/node/testkit"
)

var (
	storySeed   = flag.Uint64("story-seed", 0, "the first seed of the random stories; 0: see testkit.Seed")
	storyRounds = flag.Int("story-rounds", 0, "the number of random stories under each ledger")
)

// The "story" command writes a script that reproduces a session. After random crashes and link faults on simulated
// nodes, that script must replay without error. Each node must end up with the same vehicles as before, unless the
// script warns that the outcome depends on timing.
func TestRandomStories(t *testing.T) {
	t.Parallel()
	rounds := 2
	if testkit.Long {
		rounds = 8
	}
	checkStories(t, cmp.Or(*storyRounds, rounds), func(t *testing.T, c *crowd) {
		c.typesAtPaused = true // safe because a simulated pause only cuts links, so the node's prompt still works
		inVirtualTime(t, func(t *testing.T) {
			c.check(t, func(script *session.Script, opt session.Options) error { return simulate(t, script, opt, c.ledger) })
		})
	})
}

// This is TestRandomStories with real processes, which take about half a minute per seed.
func TestRandomStoriesOfProcesses(t *testing.T) {
	t.Parallel()
	if *storyRounds == 0 {
		testkit.NeedsLong(t, "races the timeouts of real processes")
	}
	checkStories(t, cmp.Or(*storyRounds, 1), func(t *testing.T, c *crowd) {
		c.check(t, func(script *session.Script, opt session.Options) error {
			cfg := session.DefaultConfig()
			cfg.Exe, cfg.Env, cfg.Temp, cfg.Options = parking, testkit.Env(t), testkit.ShortDir(t), opt
			return session.Run(t.Context(), cfg, script).Err
		})
	})
}

// checkStories calls check for successive seeds under each ledger, and logs how many stories warned about timing.
func checkStories(t *testing.T, rounds int, check func(*testing.T, *crowd)) {
	first := testkit.SeedFrom(t, *storySeed)
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		var doubted, differed atomic.Int32
		t.Cleanup(func() {
			t.Logf("%s: %d of %d stories warn of timing, and %d of these have ended differently", ledger, doubted.Load(), rounds, differed.Load())
		})
		for seed := first; seed < first+uint64(rounds); seed++ {
			t.Run(fmt.Sprintf("%s/%d", ledger, seed), func(t *testing.T) {
				t.Parallel()
				c := &crowd{ledger: ledger, rand: rand.New(rand.NewPCG(seed, 0))}
				t.Cleanup(func() {
					if t.Failed() || testing.Verbose() {
						t.Logf("-story-seed %d -story-rounds 1 repeats the session\n%s\nThe story is\n%s", seed, c.log.String(), c.story)
					}
					if len(story.Doubts(c.story)) > 0 {
						doubted.Add(1)
					}
					if c.hasDiffered {
						differed.Add(1)
					}
				})
				check(t, c)
			})
		}
	}
}

// check plays a random session, replays its story on fresh nodes, and compares the vehicles.
func (c *crowd) check(t *testing.T, play func(*session.Script, session.Options) error) {
	// vehiclesAfter plays text as a session, runs the callback before the nodes shut down, and returns each awake
	// node's plates.
	vehiclesAfter := func(text string, more func(context.Context) error) (plates map[string]string, _ error) {
		script, err := session.Parse("story.park", strings.NewReader(text))
		if err != nil {
			return nil, err
		}
		opt := session.DefaultOptions()
		opt.Show, opt.Observer = session.ShowNothing, &epilogue{nodes: &c.nodes, run: func(ctx context.Context) error {
			moreErr := more(ctx)
			plates, err = c.readPlates(ctx)
			return errors.Join(moreErr, err)
		}}
		err = play(script, opt)
		return plates, err
	}
	want, err := vehiclesAfter(c.firstLine(), c.improvise)
	if err != nil {
		t.Fatalf("the session has failed: %v", err)
	}
	got, err := vehiclesAfter(c.story, func(context.Context) error { return nil })
	if err != nil {
		t.Fatalf("the story does not play: %v", err)
	}
	if c.hasDiffered = !maps.Equal(got, want); c.hasDiffered && len(story.Doubts(c.story)) == 0 {
		t.Errorf("the story ends with %v without a warning, and the session with %v", got, want)
	}
}

// An epilogue is a session.Observer that runs a function after the last step.
type epilogue struct {
	nodes *session.Nodes
	run   func(context.Context) error
}

func (e *epilogue) Begin(nodes session.Nodes, _ string)                   { *e.nodes = nodes }
func (*epilogue) BeforeStep(context.Context, session.Step)                {}
func (*epilogue) AfterStep(context.Context, session.Step, lot.Code) error { return nil }
func (e *epilogue) End(ctx context.Context) error                         { return e.run(ctx) }
