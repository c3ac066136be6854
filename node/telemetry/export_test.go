package telemetry

import (
	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

func (t *Telemetry) Gatherer() prometheus.Gatherer { return t.registry }

var CountEvents = countEvents

// NewSink returns a sink and the go-metrics keys and labels that it accepts.
func NewSink(f promauto.Factory) (s metrics.MetricSink, paths [][4]string) {
	all := newSink(f)
	for p := range all.record {
		paths = append(paths, p)
	}
	return all, paths
}

func NewGauges(read func() Gauges) prometheus.Collector { return gauges{read} }

// Statuses lists the keys of Gauges.Members.
var Statuses = statuses
