package tab

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
)

var figureRuns = flag.Int("figure-runs", 3, "random runs per setup in TestFiguresMatchAnswers")

var nodeNames = []string{"larry", "gary", "harry"}

// A tally counts a run's figures from nothing but the answers to commands.
type tally struct {
	*page
	codes     map[lot.Code]int
	confirmed []string // plates
	peak      int      // the most vehicles that the running nodes have listed together
	isDead    map[string]bool
}

func (c *tally) run(node, format string, args ...any) reported {
	line := fmt.Sprintf(format, args...)
	r := c.ask(Input{Kind: "command", Node: node, Line: line})
	c.t.Logf("%s> %s\n%s", node, line, strings.TrimSpace(r.Answer))
	return r
}

func (c *tally) enter(node, format, plate string) {
	r := c.run(node, format, plate)
	c.codes[r.Code]++
	if r.OK {
		c.confirmed = append(c.confirmed, plate)
	}
}

var randomPlate = regexp.MustCompile(`CAR\d+`)

// parked returns the vehicles that any running node lists, and updates c.peak.
func (c *tally) parked() map[string]bool {
	plates := make(map[string]bool)
	for _, node := range nodeNames {
		for _, plate := range randomPlate.FindAllString(c.run(node, "read --stale").Answer, -1) {
			plates[plate] = true
		}
	}
	c.peak = max(c.peak, len(plates))
	return plates
}

func (c *tally) kill(node string) {
	if !c.isDead[node] {
		c.parked()
		c.run(node, "kill-node")
		time.Sleep(10 * time.Millisecond)
		c.isDead[node] = true
	}
}

// restart doesn't wait for its answer, since a Raft node without a majority may never be ready.
func (c *tally) restart(nodes ...string) {
	for _, node := range nodes {
		if c.isDead[node] {
			c.inputs <- Input{Kind: "command", Number: -1, Node: node, Line: "restart " + node}
			time.Sleep(300 * time.Millisecond)
			c.isDead[node] = false
		}
	}
	time.Sleep(10 * time.Second)
}

func (c *tally) playRandomly(random *rand.Rand) {
	for i := range 14 {
		node := nodeNames[random.IntN(len(nodeNames))]
		plate := fmt.Sprint("CAR", i)
		switch random.IntN(12) {
		case 0, 1, 2, 3:
			c.enter(node, "track_entry %s 1", plate)
		case 4, 5:
			c.enter(node, "gate 2 enter %s", plate)
		case 6:
			c.codes[c.run(node, "track_exit NOBODY").Code]++
		case 7:
			c.run(node, "isolate %s", node)
		case 8:
			c.run(node, "heal")
		case 9:
			c.kill(node)
		case 10:
			c.restart(node)
		case 11:
			for _, node := range nodeNames {
				c.kill(node)
			}
			c.restart(nodeNames...)
		}
	}
}

func TestFiguresMatchAnswers(t *testing.T) {
	seed := testkit.Seed(t)
	for _, setup := range []Setup{{Ledger: "crdt", Spaces: 3}, {Ledger: "raft", Spaces: 3}, {Ledger: "raft", Spaces: 3, HasDisks: true}} {
		for run := range *figureRuns {
			t.Run(fmt.Sprintf("%s/disks=%v/%d", setup.Ledger, setup.HasDisks, run), func(t *testing.T) {
				inTab(t, setup, func(p *page) {
					c := &tally{page: p, codes: make(map[lot.Code]int), isDead: make(map[string]bool)}
					c.playRandomly(rand.New(rand.NewPCG(seed, uint64(run))))

					got := p.ask(Input{Kind: "measure"}).Values

					want := map[string]int{"accepted": c.codes[""], "unknown": c.codes[lot.Unknown], "refused": 0, "lost": 0}
					for code, count := range c.codes {
						if code != "" && code != lot.Unknown {
							want["refused"] += count
						}
					}
					parked := c.parked()
					for _, plate := range c.confirmed {
						if !parked[plate] && !setup.HasDisks {
							want["lost"]++
						}
					}
					want["over"] = max(0, c.peak-setup.Spaces)
					for name, count := range want {
						if value, ok := got[name]; !ok || value != float64(count) {
							p.t.Errorf("after a random run, %q is %v, but the answers (%v) add up to %d", name, value, c.codes, count)
						}
					}
				})
			})
		}
	}
}

// Downtime must include the time without any node, and exclude the time that measuring takes.
func TestDowntime(t *testing.T) {
	for name, c := range map[string]struct {
		ledger   string
		killed   []string
		restarts bool
		want     float64 // seconds
	}{
		"a CRDT node takes over":    {"crdt", nodeNames[:2], false, 0},
		"Raft has no majority":      {"raft", nodeNames[:2], false, 10},
		"all nodes are dead":        {"crdt", nodeNames, false, 10},
		"all nodes start a new lot": {"crdt", nodeNames, true, 10},
	} {
		t.Run(name, func(t *testing.T) {
			inTab(t, Setup{Ledger: c.ledger}, func(p *page) {
				for _, node := range c.killed {
					p.want(node+"> kill-node", "dies")
				}
				time.Sleep(10 * time.Second)
				if c.restarts {
					p.want("larry> restart larry", "starts again")
					time.Sleep(10 * time.Second)
				}

				got := p.ask(Input{Kind: "measure"}).Values["no_owner_seconds"]

				if math.Abs(got-c.want) > 0.5 {
					p.t.Errorf("10 s after killing %v, the gates were down for %v s, want about %v", c.killed, got, c.want)
				}
			})
		})
	}
}

func TestWaitingRequestIsUnknownAndTypoIsNone(t *testing.T) {
	inTab(t, Setup{Ledger: "raft"}, func(p *page) {
		p.want("larry> kill-node harry", "killed")
		p.want("harry> track_entry", "error: ")
		p.want("larry> link * delay 900ms", "ok")
		time.Sleep(1500 * time.Millisecond)
		p.inputs <- Input{Kind: "command", Number: -1, Node: "gary", Line: "gate 1 enter A"}

		figures := p.ask(Input{Kind: "measure"}).Values

		if answers := p.find(func(e reported) bool { return e.Kind == "reply" && e.Number == -1 }); len(answers) > 0 {
			p.t.Fatalf("the slow request got the answer %q, want it to be still waiting", answers[0].Answer)
		}
		if figures["unknown"] != 1 || figures["refused"] != 0 {
			p.t.Errorf("after a typo and a slow request: got the figures %v, want 1 unknown and none refused", figures)
		}
	})
}

func TestRequestWhoseNodeDiesIsUnknown(t *testing.T) {
	inTab(t, Setup{Ledger: "raft"}, func(p *page) {
		p.want("gary> link larry>gary delay 500ms", "ok")
		p.inputs <- Input{Kind: "command", Number: -1, Node: "gary", Line: "track_entry A 1"}
		time.Sleep(100 * time.Millisecond)
		p.want("gary> kill-node", "dies")

		answer := p.await("the entry's answer", func(e reported) bool { return e.Kind == "reply" && e.Number == -1 })
		figures := p.ask(Input{Kind: "measure"}).Values

		if answer.Code != lot.Unknown {
			p.t.Errorf("gary died during an entry: got %q with the code %q, want unknown", answer.Answer, answer.Code)
		}
		if figures["unknown"] != 1 || figures["refused"] != 0 {
			p.t.Errorf("gary died during an entry: got the figures %v, want 1 unknown and none refused", figures)
		}
	})
}
