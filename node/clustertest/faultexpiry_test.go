package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/fault"
)

// Restarting a node must clear the faults on its own links and no others. The other nodes must report the cleared
// faults as healed.
func TestFaultsEndAtARestart(t *testing.T) {
	for name, port := range map[string]int{"the same port": 7001, "another port": 7010} {
		t.Run(name, func(t *testing.T) {
			inLabs(t, 3, func(t *testing.T, l *lab) {
				all := l.cluster("larry", "gary", "harry")
				gary, harry := all[1], all[2]
				l.isolate(all[0])
				l.inject(gary, "other", fault.Effect{Dup: 0.1}, fault.Link{From: "gary", To: "harry"}, fault.Link{From: "gary", To: "larry"})
				l.crash("larry")
				harry.clearEvents()
				back := l.await(l.launchAt(port, "larry"))
				t.Logf("settled %v after it was ready", l.settled(3*time.Second))
				l.eventually(2*time.Second, "the faults to be dropped", func() bool {
					return slices.Equal(l.activeFaults(back), []string{"other, now only gary>harry on gary harry"})
				})
				for _, want := range []string{"larry restarted: cut", "larry restarted: gary>larry of other"} {
					if got := harry.reasons(node.FaultHealed); !slices.Contains(got, want) {
						t.Errorf("harry announced the heals %q, want %q", got, want)
					}
				}
				l.healLinks(back, node.Selection{All: true})
				l.wantActiveFaults(gary)
			})
		})
	}
}

// A fault injected just after a restart must stay in force. A node that learns of the restart late could wrongly clear it.
func TestFaultsAfterARestartStay(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		l.crash("larry")
		back := l.launch("larry")
		l.await(back)
		time.Sleep(time.Duration(l.rand.Int64N(int64(300 * time.Millisecond))))
		if _, err := back.Partition(t.Context(), [][]string{{"larry"}}, "isolate larry"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		l.wantActiveFaults(back, "isolate larry on gary harry larry")
		l.healLinks(back, node.Selection{All: true})
		l.settled(3 * time.Second)
	})
}

// When a node leaves, the faults on its links must be cleared. A later "partition" must not report departed or dead
// nodes as unreached.
func TestFaultsEndWhenANodeLeaves(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry", "moe")
		l.inject(all[1], "late", fault.Effect{Delay: time.Millisecond}, fault.Link{From: "larry", To: "gary"})
		l.leave("larry")
		l.eventually(3*time.Second, "the fault to be dropped", func() bool { return len(l.activeFaults(all[1])) == 0 })
		if got := all[1].reasons(node.FaultHealed); !slices.Equal(got, []string{"larry left: late"}) {
			t.Errorf("gary announced the heals %q", got)
		}
		l.crash("moe")
		l.eventually(5*time.Second, "the death to be noticed", func() bool { return l.allListAlive(2) })
		unreached, err := all[1].Partition(t.Context(), [][]string{{"harry"}}, "isolate harry")
		if err != nil || len(unreached) > 0 {
			t.Errorf("%v, unreached %v", err, unreached)
		}
		if got := strings.Join(l.activeFaults(all[1]), ""); got != "isolate harry on gary harry" {
			t.Errorf("the faults are %s", got)
		}
	})
}
