package telemetry_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"parking/node"
	"parking/node/lab/simcluster"
	"parking/node/lab/telemetry"
	"parking/node/lab/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type meteredNode struct {
	node.Internals
	*telemetry.Telemetry
}

func newMeteredNode(t *testing.T, cfg node.Config) *meteredNode {
	t.Helper()
	n, err := node.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	metrics, err := telemetry.New(n.Internals(), "1", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return &meteredNode{n.Internals(), metrics}
}

type options struct {
	names  []string
	change func(*node.Config)
}

// inCluster runs f on a cluster of real nodes, Serf included, in virtual time.
func inCluster(t *testing.T, o options, f func(*testing.T, []*meteredNode)) {
	t.Helper()
	seed := testkit.Seed(t)
	simcluster.Run(t, seed, func(t *testing.T, c *simcluster.Cluster) {
		var all []*meteredNode
		for i, name := range o.names {
			cfg, _ := simcluster.Config(t, c.Net, name, 7001+i)
			cfg.Rand = rand.New(rand.NewPCG(seed, uint64(i)))
			if i > 0 {
				cfg.Join = []string{simcluster.IP + ":7001"}
			}
			if o.change != nil {
				o.change(&cfg)
			}
			n := newMeteredNode(t, cfg)
			c.Launch(n.Node)
			c.AwaitReady(n.Node)
			all = append(all, n)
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
