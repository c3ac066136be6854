package telemetry_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"parking/node/nodetest/machine"
	"parking/node/testkit"
)

// A metricRow is a metric's row in docs/service.md: its labels, and how to aggregate it across nodes.
type metricRow struct{ labels, nodes string }

func readRows(t *testing.T) map[string]metricRow {
	t.Helper()
	b, err := os.ReadFile("../../docs/service.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := make(map[string]metricRow)
	for line := range strings.Lines(string(b)) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		if len(cells) != 6 || !strings.HasPrefix(cells[1], " `") {
			continue
		}
		for i, c := range cells {
			cells[i] = strings.ReplaceAll(strings.TrimSpace(c), "`", "")
		}
		if cells[4] == "" {
			t.Errorf("the page does not describe %s", cells[1])
		}
		rows[cells[1]] = metricRow{cells[2], cells[3]}
	}
	return rows
}

// libraryMetrics maps Serf's and memberlist's metrics to their labels. docs/service.md doesn't list them individually,
// but dashboards rely on them.
var libraryMetrics = map[string]string{
	"serf_events_total":                   "kind",
	"serf_member_events_total":            "event",
	"serf_queue_messages":                 "queue",
	"serf_received_message_bytes":         "",
	"serf_sent_message_bytes":             "",
	"memberlist_sent_bytes_total":         "transport",
	"memberlist_connections_total":        "direction",
	"memberlist_messages_total":           "kind",
	"memberlist_degraded_total":           "what",
	"memberlist_health_score":             "",
	"memberlist_nodes":                    "state",
	"memberlist_probe_seconds":            "",
	"memberlist_gossip_seconds":           "",
	"memberlist_push_pull_seconds":        "",
	"memberlist_push_pull_received_bytes": "",
	"memberlist_queue_messages":           "",
}

// docs/service.md must list all of parking's own metrics and no others, with their labels and how to aggregate them
// across nodes.
func TestPageIsComplete(t *testing.T) {
	t.Cleanup(discardMetrics)
	inCluster(t, options{names: []string{"larry"}}, func(t *testing.T, all []*meteredNode) {
		n := all[0]
		rows := readRows(t)
		for name, labels := range libraryMetrics {
			rows[name] = metricRow{labels, "each"}
		}
		families, err := n.Gatherer().Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			name, help := f.GetName(), f.GetHelp()
			if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
				continue
			}
			values := make(map[string]map[string]bool)
			for _, m := range f.GetMetric() {
				cluster := ""
				for _, l := range m.GetLabel() {
					if l.GetName() == "cluster" {
						cluster = l.GetValue()
						continue
					}
					if values[l.GetName()] == nil {
						values[l.GetName()] = make(map[string]bool)
					}
					values[l.GetName()][l.GetValue()] = true
				}
				if cluster != "parking" {
					t.Errorf("%s has the cluster %q", name, cluster)
				}
			}
			labels := strings.Join(slices.Sorted(maps.Keys(values)), ", ")
			nodes := ""
			for end, is := range map[string]string{
				" use the sum over all nodes.": "sum", " use the maximum over all nodes, and never the sum.": "max",
				" compare the nodes, and do not add the values up.": "each", " compare the nodes, because the sum grows with their number.": "each",
			} {
				if strings.HasSuffix(help, end) {
					nodes = is
				}
			}
			switch got, there := rows[name]; {
			case !there:
				t.Errorf("the page lacks\n| `%s` | %s | %s | %s |", name, labels, nodes, help)
			case got != metricRow{labels, nodes}:
				t.Errorf("the page has %+v for %s, want %+v", got, name, metricRow{labels, nodes})
			}
			delete(rows, name)
		}
		for name := range rows {
			t.Errorf("the page describes %s, which does not exist", name)
		}
	})
}

// Metric names, units and help texts must follow Prometheus's conventions.
func TestConventions(t *testing.T) {
	t.Cleanup(discardMetrics)
	inCluster(t, options{names: []string{"larry"}}, func(t *testing.T, all []*meteredNode) {
		n := all[0]
		problems, err := testutil.GatherAndLint(n.Gatherer())
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range problems {
			t.Errorf("metric %s breaks a Prometheus convention: %s", p.Metric, p.Text)
		}
	})
}

// The number of series must stay constant, whatever keys and labels Serf and memberlist record.
func TestNumberOfSeriesIsConstant(t *testing.T) {
	inProcess(t, func(t *testing.T, n *meteredNode) {
		before := len(n.scrape(t))
		m := metrics.Default()
		for _, name := range []string{"d", "attack"} {
			m.IncrCounter([]string{"serf", "events", name}, 1)
			m.IncrCounter([]string{"serf", "queries", name}, 1)
			m.AddSample([]string{"serf", "queue", name}, 1)
			m.IncrCounter([]string{name}, 1)
			m.SetGaugeWithLabels([]string{"memberlist", "node", "instances"}, 1, []metrics.Label{{Name: "node_state", Value: name}})
		}
		m.EmitKey([]string{"serf", "events"}, 1)
		m.IncrCounter([]string{"serf", "events"}, 3)
		m.AddSample([]string{"memberlist", "probeNode"}, 250)
		m.SetGaugeWithLabels([]string{"memberlist", "node", "instances"}, 2, []metrics.Label{{Name: "node_state", Value: "dead"}})
		s := n.scrape(t)
		if len(s) != before {
			t.Errorf("%d series, %d before", len(s), before)
		}
		for series, want := range map[string]float64{
			`serf_events_total{kind="user"}`: 3, `memberlist_nodes{state="dead"}`: 2,
			"memberlist_probe_seconds_sum": 0.25, "memberlist_probe_seconds_count": 1,
		} {
			if s[series] != want {
				t.Errorf("%s is %v, want %v", series, s[series], want)
			}
		}
	})
}

// Serf's and memberlist's metrics must be exported. They are global, so they count the activity of every node in the process.
func TestSerfMetrics(t *testing.T) { // not parallel, because the metrics are global
	t.Cleanup(discardMetrics)
	inCluster(t, options{names: []string{"larry", "gary"}}, func(t *testing.T, all []*meteredNode) {
		last := all[1] // the node created last owns the global metrics sink
		before := last.scrape(t)
		for i := range 5 {
			if _, err := last.TrackEntry(t.Context(), plate(i), 1); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		testkit.Await(t, "equal", func() bool { return haveSameState(all) })
		time.Sleep(time.Second)
		s := last.scrape(t)
		// Both nodes receive each event once, the sender included.
		if got := s[`serf_events_total{kind="user"}`] - before[`serf_events_total{kind="user"}`]; got != 2*5 {
			t.Errorf("%v events, want 10", got)
		}
		for _, series := range []string{`memberlist_sent_bytes_total{transport="udp"}`, "serf_sent_message_bytes_count", "serf_received_message_bytes_sum", "memberlist_probe_seconds_count", "memberlist_gossip_seconds_count"} {
			if s[series] <= before[series] {
				t.Errorf("%s is %v, as before", series, s[series])
			}
		}
	})
}

// The sizes and durations that Serf and memberlist report must be plausible. In a small cluster, the average must not
// exceed a megabyte or a minute.
func TestSerfMetricsArePlausible(t *testing.T) { // not parallel, because the metrics are global
	t.Cleanup(discardMetrics)
	inCluster(t, options{names: []string{"larry", "gary", "harry"}}, func(t *testing.T, all []*meteredNode) {
		time.Sleep(5 * time.Minute) // long enough for memberlist's periodic state sync
		last := all[2]              // the node created last owns the global metrics sink
		families, err := last.Gatherer().Gather()
		if err != nil {
			t.Fatal(err)
		}
		checked := 0
		for _, f := range families {
			name := f.GetName()
			if !strings.HasPrefix(name, "serf_") && !strings.HasPrefix(name, "memberlist_") {
				continue
			}
			limit := 1000.0 // default limit, for counts and scores
			switch {
			case strings.HasSuffix(name, "_bytes"):
				limit = 1 << 20
			case strings.HasSuffix(name, "_seconds"):
				limit = 60
			case strings.HasSuffix(name, "_total"):
				continue
			}
			for _, m := range f.GetMetric() {
				checked++
				value := m.GetGauge().GetValue()
				if s := m.GetSummary(); s.GetSampleCount() > 0 {
					value = s.GetSampleSum() / float64(s.GetSampleCount())
				}
				if value < 0 || value > limit {
					t.Errorf("%s is %v, want %v at most", name, value, limit)
				}
			}
		}
		s := last.scrape(t)
		if checked < 10 || s["memberlist_push_pull_received_bytes_count"] == 0 || s[`memberlist_nodes{state="alive"}`] != 3 {
			t.Errorf("checked %d metrics, %v", checked, s)
		}
	})
}

// The handler must serve concurrent scrapes, even before the node has started.
func TestScrapes(t *testing.T) {
	inProcess(t, func(t *testing.T, n *meteredNode) {
		srv := httptest.NewServer(n.Handler())
		defer srv.Close()
		var group sync.WaitGroup
		for range 4 {
			group.Go(func() {
				for range 5 {
					resp, err := http.Get(srv.URL)
					if err != nil {
						t.Error(err)
						return
					}
					body, err := io.ReadAll(resp.Body)
					resp.Body.Close()
					const want = `parking_ready{cluster="parking"} 0`
					switch {
					case err != nil:
						t.Errorf("reading the response to a scrape (status %s): %v; body starts with:\n%.200s", resp.Status, err, body)
					case resp.StatusCode != http.StatusOK:
						t.Errorf("scraping before the node runs: got status %s, want 200 OK; body starts with:\n%.200s", resp.Status, body)
					case !strings.Contains(string(body), want):
						t.Errorf("scraping before the node runs: body doesn't contain %#q; it starts with:\n%.200s", want, body)
					}
				}
			})
		}
		group.Wait()
		http.DefaultClient.CloseIdleConnections()
	})
}

// inProcess runs f on a node that hasn't been started. The node's metrics include Serf's and memberlist's global ones.
func inProcess(t *testing.T, f func(*testing.T, *meteredNode)) {
	t.Helper()
	t.Cleanup(discardMetrics)
	p := machine.New(t).Add("larry", 7009)
	t.Cleanup(func() { _ = p.Host.Shutdown() })
	f(t, newMeteredNode(t, p))
}

func discardMetrics() {
	_, _ = metrics.NewGlobal(&metrics.Config{FilterDefault: true}, &metrics.BlackholeSink{})
}
