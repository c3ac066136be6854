package clustertest

import (
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/event"
	"parking/node/lab/fault"
)

func (l *lab) degradeLinks(nodes []*testNode, effect fault.Effect) {
	var links []fault.Link
	for _, from := range nodes {
		for _, to := range nodes {
			if from != to {
				links = append(links, fault.Link{From: from.Name(), To: to.Name()})
			}
		}
	}
	l.inject(nodes[0], "degrade all links", effect, links...)
}

// Nodes must pull less often when a busy cluster's pushes arrive late, but not when pushes are lost or traffic is
// light. Virtual time has no CPU to saturate, so delay and jitter stand in for overload.
func TestPullsWhenMessagesAreLate(t *testing.T) {
	needsLongWithoutRace(t, "sends thousands of changes through ten nodes")
	const duration = 10 * time.Second
	for _, c := range []struct {
		name        string
		gap         time.Duration
		loss        float64
		least, most int // pulls per node
	}{
		{"busy", 5 * time.Millisecond, 0, 3, 25},
		{"busy and lossy", 5 * time.Millisecond, 0.1, 60, 300},
		{"people type", 150 * time.Millisecond, 0, 25, 300},
	} {
		t.Run(c.name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				nodes := l.startWithDefaults(10, node.LAN)
				l.degradeLinks(nodes, fault.Effect{Delay: 100 * time.Millisecond, Jitter: 100 * time.Millisecond})
				l.Net.SetLoss(c.loss)
				var pulls atomic.Int64
				for _, n := range nodes {
					n.Bus.Pulled.Attach(func(event.Pulled) { pulls.Add(1) })
				}
				l.writeSteadily(nodes, int(duration/c.gap), c.gap)
				got := int(pulls.Load()) / len(nodes)
				t.Logf("%d pulls per node", got)
				if got < c.least || got > c.most {
					t.Errorf("want %d to %d", c.least, c.most)
				}
			})
		})
	}
}
