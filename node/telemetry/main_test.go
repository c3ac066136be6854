package telemetry_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"parking/node"
	"parking/node/nodetest"
	"parking/node/nodetest/machine"
	"parking/node/telemetry"
	"parking/node/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type meteredNode struct {
	node.Internals
	*telemetry.Telemetry
}

func newMeteredNode(t *testing.T, p *machine.Process) *meteredNode {
	t.Helper()
	p.Build()
	metrics, err := telemetry.New(p.Internals, "1", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return &meteredNode{p.Internals, metrics}
}

type options struct {
	names  []string
	change func(*node.Config)
}

// inCluster runs f on a cluster of real nodes, Serf included, in virtual time.
func inCluster(t *testing.T, o options, f func(*testing.T, []*meteredNode)) {
	t.Helper()
	seed := testkit.Seed(t)
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
		m := c.Machine()
		m.Seed(seed)
		var all []*meteredNode
		for _, name := range o.names {
			p := m.Add(name, m.NextPort())
			if o.change != nil {
				o.change(&p.Config)
			}
			all = append(all, newMeteredNode(t, p))
			p.Launch()
			p.AwaitReady()
		}
		testkit.Await(t, "all nodes see each other", func() bool {
			for _, n := range all {
				if countAlive(n.Node) != len(all) {
					return false
				}
			}
			return haveSameState(all)
		})
		f(t, all)
	})
}

func countAlive(n *node.Node) (count int) {
	for _, m := range n.Members() {
		if m.Status == "alive" {
			count++
		}
	}
	return count
}

func haveSameState(all []*meteredNode) bool {
	for _, n := range all {
		if n.Digest() != all[0].Digest() {
			return false
		}
	}
	return true
}

// A scrape maps each series, written as name{label="value"}, to its value. A histogram or summary appears as name_count
// and name_sum.
type scrape map[string]float64

func (n *meteredNode) scrape(t *testing.T) scrape {
	t.Helper()
	return gather(t, n.Gatherer())
}

func gather(t *testing.T, from prometheus.Gatherer) scrape {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	s := make(scrape)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				if l.GetName() != "cluster" {
					labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
				}
			}
			key := ""
			if labels != nil {
				key = "{" + strings.Join(labels, ",") + "}"
			}
			switch {
			case m.GetHistogram() != nil:
				s[f.GetName()+"_count"+key] = float64(m.GetHistogram().GetSampleCount())
				s[f.GetName()+"_sum"+key] = m.GetHistogram().GetSampleSum()
			case m.GetSummary() != nil:
				s[f.GetName()+"_count"+key] = float64(m.GetSummary().GetSampleCount())
				s[f.GetName()+"_sum"+key] = m.GetSummary().GetSampleSum()
			case m.GetCounter() != nil:
				s[f.GetName()+key] = m.GetCounter().GetValue()
			default:
				s[f.GetName()+key] = m.GetGauge().GetValue()
			}
		}
	}
	return s
}

func sumSeries(t *testing.T, all []*meteredNode, series string) (total float64) {
	t.Helper()
	for _, n := range all {
		v, ok := n.scrape(t)[series]
		if !ok {
			t.Fatalf("%s has no series %s", n.Name(), series)
		}
		total += v
	}
	return total
}
