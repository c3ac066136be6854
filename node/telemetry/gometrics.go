package telemetry

import (
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// A goMetricsSink forwards an allowlist of Serf's and memberlist's metrics to Prometheus. Other metric names can embed
// data from peers, so their cardinality is unbounded.
type goMetricsSink struct {
	metrics.BlackholeSink
	record map[metricPath]func(float64) // the Add, Set or Observe function for each allowed metric
}

// A metricPath is a go-metrics key followed by its label values.
type metricPath [4]string

// installSink replaces the process-wide go-metrics sink.
func installSink(f promauto.Factory) error {
	_, err := metrics.NewGlobal(&metrics.Config{TimerGranularity: time.Millisecond, FilterDefault: true}, newSink(f))
	return err
}

func newSink(f promauto.Factory) *goMetricsSink {
	s := &goMetricsSink{record: make(map[metricPath]func(float64))}
	counters := func(name, help, label string, paths map[string]metricPath) {
		vec := f.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help + compareCounts}, []string{label})
		for value, p := range paths {
			s.record[p] = vec.WithLabelValues(value).Add
		}
	}
	gauges := func(name, help, label string, paths map[string]metricPath) {
		vec := f.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help + compareViews}, []string{label})
		for value, p := range paths {
			s.record[p] = vec.WithLabelValues(value).Set
		}
	}
	gauge := func(name, help string, p metricPath) {
		s.record[p] = f.NewGauge(prometheus.GaugeOpts{Name: name, Help: help + compareViews}).Set
	}
	summary := func(name, help string, unit float64, p metricPath) {
		c := f.NewSummary(prometheus.SummaryOpts{Name: name, Help: help + compareCounts})
		s.record[p] = func(v float64) { c.Observe(v * unit) }
	}
	const bytes, milliseconds = 1, 1e-3

	counters("serf_events_total", "Events that Serf has delivered to this node, including the node's own ones.", "kind",
		map[string]metricPath{"user": {"serf", "events"}, "query": {"serf", "queries"}})
	counters("serf_member_events_total", "Changes of members that Serf has reported.", "event", map[string]metricPath{
		"join":   {"serf", "member", "join"},
		"leave":  {"serf", "member", "left"},
		"fail":   {"serf", "member", "failed"},
		"flap":   {"serf", "member", "flap"}, // failed, but soon returned
		"update": {"serf", "member", "update"},
	})
	summary("serf_received_message_bytes", "Size of the messages that Serf has received.", bytes, metricPath{"serf", "msgs", "received"})
	summary("serf_sent_message_bytes", "Size of the messages that Serf has sent. Each copy counts.",
		bytes, metricPath{"serf", "msgs", "sent"})
	gauges("serf_queue_messages", "Length of Serf's queues when Serf last checked them.", "queue", map[string]metricPath{
		"intent": {"serf", "queue", "Intent"},
		"event":  {"serf", "queue", "Event"},
		"query":  {"serf", "queue", "Query"},
	})

	counters("memberlist_sent_bytes_total", "Bytes that memberlist has sent, after encryption.", "transport",
		map[string]metricPath{"udp": {"memberlist", "udp", "sent"}, "tcp": {"memberlist", "tcp", "sent"}})
	counters("memberlist_connections_total", "TCP connections of memberlist.", "direction",
		map[string]metricPath{"in": {"memberlist", "tcp", "accept"}, "out": {"memberlist", "tcp", "connect"}})
	counters("memberlist_messages_total", "Messages about other members that memberlist has received.", "kind", map[string]metricPath{
		"alive":   {"memberlist", "msg", "alive"},
		"suspect": {"memberlist", "msg", "suspect"},
		"dead":    {"memberlist", "msg", "dead"},
	})
	counters("memberlist_degraded_total",
		"Signs that this node itself is slow: it waited longer for the answer to a probe (probe), "+
			"or it took another node for failed although too few nodes confirmed that (timeout).", "what",
		map[string]metricPath{"probe": {"memberlist", "degraded", "probe"}, "timeout": {"memberlist", "degraded", "timeout"}})
	summary("memberlist_probe_seconds", "Duration of the probes of other members.", milliseconds, metricPath{"memberlist", "probeNode"})
	summary("memberlist_gossip_seconds", "Duration of the rounds of gossip.", milliseconds,
		metricPath{"memberlist", "gossip"})
	summary("memberlist_push_pull_seconds", "Duration of the exchanges of member lists.", milliseconds,
		metricPath{"memberlist", "pushPullNode"})
	// The sent size is omitted because memberlist measures the wrong bytes for it.
	summary("memberlist_push_pull_received_bytes",
		"Size of the received member lists, after encryption and with Serf's recent events. Probes by TCP count, too.",
		bytes, metricPath{"memberlist", "size", "remote"})
	gauge("memberlist_health_score",
		"0 if this node is healthy. The higher the score, the longer it waits for answers of other nodes.",
		metricPath{"memberlist", "health", "score"})
	gauge("memberlist_queue_messages", "Length of memberlist's queue when memberlist last checked it.",
		metricPath{"memberlist", "queue", "broadcasts"})
	states := make(map[string]metricPath)
	for _, state := range []string{"alive", "suspect", "dead", "left"} {
		states[state] = metricPath{"memberlist", "node", "instances", state}
	}
	gauges("memberlist_nodes", "Members by state, at the last exchange of member lists.", "state", states)
	return s
}

// IncrCounterWithLabels implements metrics.MetricSink. It handles gauges and samples too, since s.record determines each
// metric's type.
func (s *goMetricsSink) IncrCounterWithLabels(key []string, v float32, labels []metrics.Label) {
	var p metricPath
	if len(key)+len(labels) > len(p) {
		return
	}
	copy(p[:], key)
	for i, l := range labels {
		p[len(key)+i] = l.Value
	}
	if record := s.record[p]; record != nil && v >= 0 { // a counter panics if the value is negative
		record(float64(v))
	}
}

// SetGaugeWithLabels implements metrics.MetricSink.
func (s *goMetricsSink) SetGaugeWithLabels(key []string, v float32, labels []metrics.Label) {
	s.IncrCounterWithLabels(key, v, labels)
}

// AddSampleWithLabels implements metrics.MetricSink.
func (s *goMetricsSink) AddSampleWithLabels(key []string, v float32, labels []metrics.Label) {
	s.IncrCounterWithLabels(key, v, labels)
}
