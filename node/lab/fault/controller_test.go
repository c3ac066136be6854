package fault_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/fault"
	"parking/node/member"
)

var cut = fault.Effect{Cut: true}

func link(s string) fault.Link {
	from, to, _ := strings.Cut(s, ">")
	return fault.Link{From: from, To: to}
}

func TestSides(t *testing.T) {
	inLab(t, "larry gary harry moe", func(t *testing.T, l *lab, nodes []*node) {
		l.change(func() { nodes[3].status = member.Failed }) // moe still responds, so it must get a side despite its status
		for _, test := range []struct{ groups, want, refusal string }{
			{groups: "larry", want: "[[larry] [gary harry moe]]"},
			{groups: "larry|gary harry", want: "[[larry] [gary harry] [moe]]"},
			{groups: "larry gary|harry moe", want: "[[larry gary] [harry moe]]"},
			{groups: "larry gary harry moe", refusal: "all nodes are on one side"},
			{groups: "larry|gary larry", refusal: "larry is named twice"},
			{groups: "bob", refusal: "unknown node bob"},
		} {
			var groups [][]string
			for group := range strings.SplitSeq(test.groups, "|") {
				groups = append(groups, strings.Fields(group))
			}
			sides, err := nodes[0].Sides(t.Context(), groups)
			if test.refusal != "" {
				l.wantRefusal(err, test.refusal)
				continue
			}
			l.wantNoError(err)
			l.want(test.groups, sides, test.want)
		}
		_ = nodes[3].host.Shutdown()
		sides, err := nodes[0].Sides(t.Context(), [][]string{{"larry"}})
		l.wantNoError(err)
		l.want("without a dead node", sides, "[[larry] [gary harry]]")
	})
}

// Any node must be able to inject or heal a fault on any link, and both endpoints must store the fault.
func TestFaultsOfLinks(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary, harry := nodes[0], nodes[1], nodes[2]
		_, err := harry.Inject(t.Context(), "one way", map[fault.Link]fault.Effect{link("larry>gary"): cut})
		l.wantNoError(err)
		l.sleep(time.Second)
		_, err = larry.Partition(t.Context(), [][]string{{"harry"}}, "isolate harry")
		l.wantNoError(err)
		l.want("in force", gary.inForce(), "one way on gary larry, isolate harry on gary harry larry")

		healed, unreached, apart, err := harry.HealLinks(t.Context(), fault.Selection{Nodes: []string{"gary"}})
		l.wantNoError(err)
		l.want("healed", healed, "[gary>harry harry>gary larry>gary]")
		l.want("unreached and apart", len(unreached)+len(apart), 0)
		l.want("in force", gary.inForce(), "isolate harry, now only harry<>larry on harry larry")
		_, _, _, err = gary.HealLinks(t.Context(), fault.Selection{All: true})
		l.wantNoError(err)
		l.want("in force", larry.inForce(), "")
		l.want("events", strings.Join(gary.events, ", "),
			"one way begins harry, isolate harry begins larry, one way ends harry, isolate harry ends harry, isolate harry ends gary")
	})
}

// If one node refuses a fault, the others must roll it back.
func TestRefusedFault(t *testing.T) {
	inLab(t, "larry gary harry!", func(t *testing.T, l *lab, nodes []*node) {
		_, err := nodes[0].Partition(t.Context(), [][]string{{"larry"}}, "isolate larry")
		l.wantRefusal(err, "harry was started with --no-faults")
		l.want("in force", nodes[0].inForce(), "")
		l.wantRefusal(nodes[2].Kill(t.Context(), "larry"), "harry was started with --no-faults")
		l.wantRefusal(nodes[0].Kill(t.Context(), "harry"), "harry was started with --no-faults")
		_, err = nodes[0].Pause(t.Context(), "harry", 0, "pause harry")
		l.wantRefusal(err, "harry was started with --no-faults")
		l.want("signals", l.signals, "[]")
	})
}

// After healing a link, HealLinks must wait three seconds for its endpoints to see each other alive, and report the link if
// they don't.
func TestHealReportsDisconnectedNodes(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		_, err := nodes[0].Partition(t.Context(), [][]string{{"larry"}}, "isolate larry")
		l.wantNoError(err)
		l.change(func() { nodes[1].status = member.Failed })
		begin := time.Now()
		_, _, apart, err := nodes[0].HealLinks(t.Context(), fault.Selection{All: true})
		l.wantNoError(err)
		l.want("apart", apart, "[larry>gary]")
		l.want("time", time.Since(begin).Round(time.Second), 3*time.Second)
	})
}

// A paused node can't heal its links, so HealFaults must resume it first.
func TestHealFaultsResumesFirst(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry := nodes[0]
		_, err := larry.Partition(t.Context(), [][]string{{"gary"}}, "isolate gary")
		l.wantNoError(err, larry.SetClock(t.Context(), "gary", time.Hour, "clock gary 1h"))
		_, err = larry.Pause(t.Context(), "gary", 0, "pause gary")
		l.wantNoError(err)

		healed, err := larry.HealFaults(t.Context(), fault.Selection{All: true})

		l.wantNoError(err)
		l.want("result of healing", fmt.Sprintf("%+v", healed),
			"{Links:[gary>larry larry>gary] Unreached:[] Down:[] StillCut:[] Resumed:[gary] Clocks:[gary]}")
	})
}

// HealFaults must fail if the nodes still don't see each other afterwards, whichever fault had separated them.
func TestHealFaultsAwaitsRejoin(t *testing.T) {
	for _, c := range []struct{ command, want string }{
		{"isolate gary", `healed, but after 3s larry does not see gary; "members" lists the nodes, and "faults" the active faults`},
		{"pause gary", `resumed, but after 3s larry does not see gary; "members" lists the nodes`},
	} {
		t.Run(c.command, func(t *testing.T) {
			inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
				larry := nodes[0]
				var err error
				if c.command == "pause gary" {
					_, err = larry.Pause(t.Context(), "gary", 0, c.command)
				} else {
					_, err = larry.Partition(t.Context(), [][]string{{"gary"}}, c.command)
				}
				l.wantNoError(err)
				l.change(func() { nodes[1].status = member.Failed })

				_, err = larry.HealFaults(t.Context(), fault.Selection{All: true})

				l.wantRefusal(err, c.want)
				l.want("code of the error", string(lot.CodeOf(err)), string(lot.Timeout))
			})
		})
	}
}

// When a node leaves or restarts, the faults on its links must end, unless they were injected with --keep. A fault
// injected after the restart must stay active.
func TestFaultsExpire(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		larry, harry := nodes[0], nodes[2]
		inject := func(ctx context.Context, what string) {
			_, err := larry.Inject(ctx, what, map[fault.Link]fault.Effect{link("larry>gary"): cut, link("larry>harry"): cut})
			l.wantNoError(err)
			l.sleep(time.Second)
		}
		inject(t.Context(), "old")
		inject(fault.WithKeep(t.Context()), "kept")
		l.restart(nodes[1])
		inject(t.Context(), "new")
		l.want("after a restart", larry.inForce(),
			"old, now only larry>harry on harry larry, kept on gary harry larry, new on gary harry larry")
		harry.die()
		l.change(func() { harry.status = member.Left })
		l.want("after harry left", larry.inForce(), "kept on gary larry, new, now only larry>gary on gary larry")
	})
}

func TestPauses(t *testing.T) {
	inLab(t, "larry gary harry far@", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary, harry := nodes[0], nodes[1], nodes[2]
		pause := func(at *node, name string, d time.Duration) (frozen bool) {
			t.Helper()
			frozen, err := at.Pause(t.Context(), name, d, "pause "+name)
			l.wantNoError(err)
			return frozen
		}
		pause(larry, "gary", 0)
		l.want("in force", harry.inForce(), "pause gary on gary")
		_, err := larry.Pause(t.Context(), "gary", 0, "pause gary")
		l.wantRefusal(err, "gary is already paused")
		l.wantNoError(harry.Resume(t.Context(), "gary"))
		l.wantRefusal(harry.Resume(t.Context(), "gary"), "gary is not paused")
		l.want("signals", l.signals, "[stop gary continue gary]")

		l.signals = nil
		pause(larry, "gary", time.Minute)
		l.sleep(time.Minute)
		pause(gary, "gary", time.Minute) // gary has to ask larry or harry to stop it
		l.sleep(2 * time.Minute)
		l.want("signals with a duration", l.signals, "[stop gary continue gary stop gary continue gary]")
		l.want("in force", larry.inForce(), "")

		l.want("far is frozen", pause(larry, "far", time.Minute), true)
		l.want("in force", gary.inForce(), "pause far on far gary harry larry")
		l.sleep(2 * time.Minute)
		l.want("in force a minute later", gary.inForce(), "")

		l.signals = nil
		pause(larry, "gary", 0)
		larry.shutdown()
		l.want("signals after larry has left", l.signals, "[stop gary continue gary]")
	})
}

// If the node that paused gary dies, another node on the same host must still be able to resume gary.
func TestResumeAfterDeathOfPausingNode(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		_, err := nodes[0].Pause(t.Context(), "gary", 0, "pause gary")
		l.wantNoError(err)
		l.wantNoError(nodes[2].SetClock(t.Context(), "harry", time.Hour, "clock harry 1h"), nodes[2].Kill(t.Context(), "larry"))
		l.change(func() { nodes[0].status = member.Failed })
		resumed, clocks, err := nodes[2].HealProcesses(t.Context(), fault.Selection{All: true})
		l.wantNoError(err)
		l.want("resumed and clocks", [][]string{resumed, clocks}, "[[gary] [harry]]")
	})
}

func TestPauseOfDeadProcessEnds(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		_, err := nodes[0].Pause(t.Context(), "gary", 0, "pause gary")
		l.wantNoError(err)
		l.change(func() { nodes[1].dead = true })
		l.want("events", strings.Join(nodes[0].events, ", "), "pause gary begins larry, pause gary ends gary ended")
		nodes[1].host.Freeze(false)
	})
}

func TestClocks(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary := nodes[0], nodes[1]
		l.wantNoError(larry.SetClock(t.Context(), "gary", time.Hour, "ahead"), larry.SetClock(t.Context(), "gary", -time.Hour, "behind"))
		l.want("gary's clock", time.Until(gary.clock.Now()), -time.Hour)
		faults, err := larry.Faults(t.Context())
		l.wantNoError(err)
		if since := time.Since(faults[0].Since); since < 0 || since > time.Second {
			t.Errorf("the fault began %v ago by the right clock", since)
		}
		l.wantNoError(gary.SetClock(t.Context(), "gary", 0, "right"))
		l.want("gary's clock", time.Until(gary.clock.Now()), time.Duration(0))
		l.want("events", strings.Join(gary.events, ", "), "ahead begins larry, ahead ends larry, behind begins larry, behind ends gary")
		l.wantRefusal(larry.SetClock(t.Context(), "gary", 366*24*time.Hour, ""), "off by 365 days at most")
		l.wantRefusal(larry.SetClock(t.Context(), "gary", time.Microsecond, ""), "give whole milliseconds")
	})
}

func TestKill(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		l.wantNoError(nodes[0].Kill(t.Context(), "gary"))
		l.sleep(time.Second)
		l.want("gary is dead", nodes[1].dead, true)
		l.wantRefusal(nodes[0].Kill(t.Context(), "gary"), "gary has failed") // must fail even while larry lists gary as alive
		l.change(func() { nodes[1].status = member.Failed })
		l.wantRefusal(nodes[0].Kill(t.Context(), "gary"), "gary has failed")
		l.wantNoError(nodes[0].Kill(t.Context(), ""))
		l.want("larry is dead", nodes[0].dead, true)
	})
}
