// Package telemetry exports a node's metrics to Prometheus, with one registry per node. Gauges are read from the node at
// scrape time (telemetry.go; start there), counters subscribe to its event bus (counters.go), and Serf's and memberlist's
// metrics are bridged from go-metrics (gometrics.go).
package telemetry

import (
	"log/slog"
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"parking/node"
)

// Each help text ends with one of these hints on aggregating the metric across nodes.
const (
	useSum        = " Only one node counts each event: use the sum over all nodes."
	useMaximum    = " All nodes have the same value: use the maximum over all nodes, and never the sum."
	compareCounts = " Several nodes count the same event: compare the nodes, because the sum grows with their number."
	compareViews  = " Each node has its own view: compare the nodes, and do not add the values up."
)

// Telemetry holds one node's metrics.
type Telemetry struct {
	registry *prometheus.Registry
	log      *slog.Logger
}

// New instruments n. Call it before the node runs, or early events are missed. version labels parking_build_info, and log
// receives scrape errors.
//
// Serf and memberlist report to a process-wide sink. If several nodes share a process, the most recent Telemetry gets
// those metrics for all of them.
func New(n node.Internals, version string, log *slog.Logger) (*Telemetry, error) {
	t := &Telemetry{registry: prometheus.NewRegistry(), log: log}
	registerer := prometheus.WrapRegistererWith(prometheus.Labels{"cluster": n.Cluster()}, t.registry)
	factory := promauto.With(registerer)
	buildInfo := factory.NewGaugeVec(prometheus.GaugeOpts{
		Name: "parking_build_info",
		Help: "Always 1. The labels have the version of the program and the name of the node." + compareViews,
	}, []string{"version", "goversion", "name"})
	buildInfo.WithLabelValues(version, runtime.Version(), n.Name()).Set(1)
	registerer.MustRegister(gauges{func() Gauges { return ReadGauges(n) }})
	countEvents(n.Events(), factory)
	if err := installSink(factory); err != nil {
		return nil, err
	}
	t.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return t, nil
}

// Handler serves the metrics. It rejects a scrape if eight are already in flight.
func (t *Telemetry) Handler() http.Handler {
	return promhttp.HandlerFor(t.registry, promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(t.log.Handler(), slog.LevelWarn),
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: 8,
		Timeout:             10 * time.Second,
		EnableOpenMetrics:   true,
	})
}

// gauges is a collector that takes one snapshot of the node per scrape.
type gauges struct{ read func() Gauges }

// Describe sends nothing, which makes this an unchecked collector: its metrics are validated at scrape time.
func (c gauges) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c gauges) Collect(ch chan<- prometheus.Metric) {
	snapshot := c.read()
	gauge := func(name, help string, value float64) {
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), prometheus.GaugeValue, value)
	}
	gauge("parking_ready",
		"1 while this node is ready: it has joined the nodes that it found, has all their changes, and is not leaving. "+
			"Until it is ready for commands, most other gauges are missing."+compareViews,
		boolToFloat(snapshot.Ready))
	if !snapshot.Known {
		return
	}
	gauge("parking_writable",
		"1 while this node can record changes. With --ledger raft, this is 0 while the node belongs to no majority."+
			compareViews,
		boolToFloat(snapshot.CanWrite))
	gauge("parking_vehicles", "Vehicles in this node's copy of the lot."+useMaximum, float64(snapshot.Spaces.Taken))
	gauge("parking_spaces", "Spaces of the lot."+useMaximum, float64(snapshot.Spaces.Total))
	gauge("parking_gates", "Gates of the lot."+useMaximum, float64(snapshot.Gates))
	gauge("parking_replica_digest",
		"The first 48 bits of the digest of this node's lot. Nodes with the same number have the same lot. "+
			"While users make changes, the numbers can differ, because Prometheus reads the nodes one after the other."+compareViews,
		float64(snapshot.Digest))
	gauge("parking_lag_changes",
		"Changes of other nodes that this node lacks, although it has later changes of the same nodes."+compareViews,
		float64(snapshot.Lag))
	gauge("parking_gates_here",
		"Gates that run on this node. The sum over all nodes is parking_gates, except during a partition, when both sides run all gates, "+
			"and for moments while a gate moves."+useSum,
		float64(snapshot.Here))
	gauge("parking_queue_depth",
		"Changes and Serf events that this node has not sent yet."+compareViews,
		float64(snapshot.Waiting+snapshot.Queued))
	gauge("parking_faults",
		"Injected faults that are active on this node. "+
			"A fault of several links is active on each node that has one of these links."+compareViews,
		float64(snapshot.Faults))
	members := prometheus.NewDesc("parking_members",
		"Nodes that this node knows, including itself, by state. It forgets nodes that have failed or left after a while."+compareViews,
		[]string{"state"}, nil)
	for _, state := range statuses {
		ch <- prometheus.MustNewConstMetric(members, prometheus.GaugeValue, float64(snapshot.Members[state]), string(state))
	}
	sent := prometheus.NewDesc("parking_sent_bytes_total",
		"Bytes that this node has sent to others, after encryption: UDP packets of Serf (packets), TCP streams of Serf (gossip), "+
			"and the node's own streams (peer)."+useSum,
		[]string{"by"}, nil)
	sentBytes := map[string]uint64{
		"packets": snapshot.Sent.Packets,
		"gossip":  snapshot.Sent.Gossip,
		"peer":    snapshot.Sent.Streams,
	}
	for by, bytes := range sentBytes {
		ch <- prometheus.MustNewConstMetric(sent, prometheus.CounterValue, float64(bytes), by)
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
