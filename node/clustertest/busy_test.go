package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/member"
)

// startWithDefaults starts a cluster with the production gossip interval, and waits for it to go quiet.
func (l *lab) startWithDefaults(size int, profile member.Profile) []*testNode {
	l.configure = func(cfg *node.Config) { cfg.Gossip, cfg.Profile = 0, profile }
	l.startTogether(size)
	time.Sleep(5 * time.Second)
	return l.living()
}

// writeSteadily records count entries, taking turns among writers and sleeping for gap after each. It returns the time
// each entry took to reach every node, sorted.
func (l *lab) writeSteadily(writers []*testNode, count int, gap time.Duration) (latencies []time.Duration) {
	l.t.Helper()
	var mu sync.Mutex
	begin, arrivals, nodes := make(map[lot.Plate]time.Time), make(map[lot.Plate]int), l.living()
	for _, n := range nodes {
		defer n.Bus.Applied.Attach(func(a event.Applied) {
			mu.Lock()
			defer mu.Unlock()
			for _, m := range a.Changes {
				if arrivals[m.Plate]++; arrivals[m.Plate] == 1 {
					begin[m.Plate] = time.Now()
				} else if arrivals[m.Plate] == len(nodes) && m.Plate != "" {
					latencies = append(latencies, time.Since(begin[m.Plate]))
				}
			}
		})()
	}
	first := writers[0].Spaces().Taken
	for i := range count {
		writers[i%len(writers)].track(l.t, false, plate(first+i))
		time.Sleep(gap)
	}
	l.eventually(10*time.Second, "every entry at every node", l.converged)
	mu.Lock()
	defer mu.Unlock()
	if len(latencies) != count {
		l.t.Fatalf("%d of %d entries have reached all nodes", len(latencies), count)
	}
	slices.Sort(latencies)
	return latencies
}

// In a busy cluster, a node that misses a writer's packet has to wait for a gossip round or a pull. Even with packet
// loss or a cut link, 90% of changes must reach every node within half a second.
func TestBusyClusterDespiteFaults(t *testing.T) {
	for _, c := range []struct {
		size    int
		profile member.Profile
	}{{10, node.Laptop}, {30, node.LAN}} {
		for _, fault := range []string{"loss", "cut"} {
			t.Run(fmt.Sprint(c.size, "/", fault), func(t *testing.T) {
				if c.size > 10 {
					needsLongWithoutRace(t, "starts thirty nodes")
				}
				inLab(t, func(t *testing.T, l *lab) {
					writers := l.startWithDefaults(c.size, c.profile)
					if fault == "loss" {
						l.Net.SetLoss(0.1)
					} else {
						l.Net.Cut(writers[0].Host, writers[1].Host)
						writers = writers[:1] // so that every change has to go around the cut
					}
					latencies := l.writeSteadily(writers, 400, 10*time.Millisecond)
					p90 := latencies[len(latencies)*9/10]
					if t.Logf("p50 %v, p90 %v", latencies[len(latencies)/2], p90); p90 > 500*time.Millisecond {
						t.Error("want a p90 of half a second at most")
					}
				})
			})
		}
	}
}

// Nodes must compare digests often after gossip, in case a message was lost. During a steady, loss-free stream of
// changes they must back off, since a gap in the sequence numbers would soon reveal a loss.
func TestPullsDuringStream(t *testing.T) {
	for _, c := range []struct {
		name        string
		gap         time.Duration
		loss        float64
		least, most int64 // digest comparisons per node in ten seconds
	}{
		{"stream", 100 * time.Millisecond, 0, 4, 9},
		{"lossy stream", 20 * time.Millisecond, 0.6, 12, 200},
		{"fast typists", 150 * time.Millisecond, 0, 30, 60},
	} {
		t.Run(c.name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				nodes := l.startWithDefaults(3, node.LAN)
				l.Net.SetLoss(c.loss)
				var comparisons atomic.Int64
				for _, n := range nodes {
					n.Bus.Pulled.Attach(func(e event.Pulled) {
						if e.Outcome == event.Same { // leave out pulls that repair a gap
							comparisons.Add(1)
						}
					})
				}
				l.writeSteadily(nodes, int(10*time.Second/c.gap), c.gap)
				if got := comparisons.Load() / 3; got < c.least || got > c.most {
					t.Errorf("%d comparisons per node, want %d to %d", got, c.least, c.most)
				}
			})
		})
	}
}

// Nodes postpone their pulls during a steady stream of changes. A node that receives none of the stream has no gap to
// notice, so it must keep pulling often.
func TestStreamThatNeverArrives(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.startWithDefaults(3, node.Laptop)
		l.inject(nodes[2], "drop pushes", fault.Effect{DropPushes: true}, fault.Link{From: nodes[0].Name(), To: nodes[1].Name()})
		latencies := l.writeSteadily(nodes[:1], 600, 100*time.Millisecond)
		if p90 := latencies[len(latencies)*9/10]; p90 > 500*time.Millisecond {
			t.Errorf("the p90 is %v, want half a second at most", p90)
		}
	})
}

// A failed pull suggests a broken link, so the node must stop postponing its pulls, even during a steady stream.
func TestStreamWithBrokenLink(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.startWithDefaults(3, node.Laptop)
		l.Net.Cut(nodes[1].Host, nodes[2].Host)
		var pulls atomic.Int64
		nodes[1].Bus.Pulled.Attach(func(event.Pulled) { pulls.Add(1) })
		l.writeSteadily(nodes[:1], 600, 100*time.Millisecond)
		if got := pulls.Load(); got < 60 { // postponed pulls, one every two seconds, would total 30
			t.Errorf("%d pulls in a minute, want more than one per second", got)
		}
	})
}
