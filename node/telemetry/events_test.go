package telemetry_test

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
	"parking/node/telemetry"
)

// changes returns the difference between s and an earlier scrape, omitting unchanged series.
func (s scrape) changes(before scrape) scrape {
	grown := maps.Clone(s)
	maps.DeleteFunc(grown, func(series string, v float64) bool { return v == before[series] })
	for series := range grown {
		grown[series] -= before[series]
	}
	return grown
}

// Each bus event must increment its own Prometheus series and no others. The test uses virtual time, so that the
// measured ages of changes are exact.
func TestEachEventIsCounted(t *testing.T) { synctest.Test(t, testEachEvent) }

func testEachEvent(t *testing.T) {
	registry := prometheus.NewRegistry()
	bus := event.NewBus(lot.Host{Node: "larry", Incarnation: 1})
	telemetry.CountEvents(bus, promauto.With(registry))
	first := gather(t, registry)
	last := first
	check := func(what any, emit func(), want scrape) {
		t.Helper()
		emit()
		emit()
		now := gather(t, registry)
		got := now.changes(last)
		last = now
		for series := range got {
			got[series] = float64(int(got[series]/2*1e6+.5)) / 1e6 // halved because emit ran twice, and rounded to hide float error
		}
		if !maps.Equal(got, want) {
			t.Errorf("%+v raises %v, want %v", what, got, want)
		}
	}
	command := func(e event.Command, want scrape) { t.Helper(); check(e, func() { bus.Command.Emit(e) }, want) }
	for _, code := range []lot.Code{lot.Full, lot.Present, lot.Absent, lot.Range, lot.Unreachable, lot.Unknown, lot.Usage, lot.Refused, lot.Broken} {
		series, outcome := `parking_refusals_total{code="`+string(code)+`"}`, "refused"
		switch code {
		case lot.Broken: // stands in for a code from a newer version
			series = `parking_refusals_total{code="other"}`
		case lot.Unknown:
			outcome = "unknown"
		}
		command(event.Command{Code: code, GateTook: time.Second}, scrape{series: 1})
		command(event.Command{Code: code, AtGate: true, GateTook: 250 * time.Millisecond}, scrape{
			series: 1, `parking_gate_call_seconds_count{outcome="` + outcome + `"}`: 1, `parking_gate_call_seconds_sum{outcome="` + outcome + `"}`: .25,
		})
	}
	command(event.Command{}, scrape{})
	command(event.Command{AtGate: true, GateTook: time.Second}, scrape{`parking_gate_call_seconds_count{outcome="accepted"}`: 1, `parking_gate_call_seconds_sum{outcome="accepted"}`: 1})
	bus.SetReady()
	moved := func(entries, exits int, at time.Time) (all []lot.Change) {
		for i := range entries + exits {
			kind := lot.Entered
			if i >= entries {
				kind = lot.Exited
			}
			all = append(all, lot.Change{Kind: kind, At: at}, lot.Change{Kind: lot.Counted, At: at})
		}
		return all
	}
	for _, via := range []event.Mechanism{event.Own, event.Served} {
		check(via, func() { bus.Applied.Emit(event.Applied{Via: via, Changes: moved(2, 5, time.Now())}) }, scrape{"parking_entries_total": 2, "parking_exits_total": 5})
	}
	check("Announced", func() { bus.Announced.Emit(event.Announced{}) }, scrape{"parking_announcements_total": 1})

	for _, lane := range []event.Mechanism{event.Gossip, event.Fanout, event.Pull, event.State, event.Answer} {
		series := func(metric, direction string) string {
			return "parking_" + metric + `_total{direction="` + direction + `",lane="` + string(lane) + `"}`
		}
		check(lane, func() { bus.Sent.Emit(event.Sent{Via: lane, Deltas: 2, Changes: 3, Bytes: 7}) }, scrape{
			series("deltas", "sent"): 2, series("delta_changes", "sent"): 3, series("delta_bytes", "sent"): 7,
		})
		for _, m := range []struct {
			event.Merged
			outcome string
		}{
			{event.Merged{New: 12}, "new"}, {event.Merged{New: 1, Known: 2}, "partial"}, {event.Merged{New: 1, Forged: 2}, "partial"},
			{event.Merged{New: 1, Known: 2, Forged: 4}, "partial"}, {event.Merged{Known: 2}, "known"}, {event.Merged{Forged: 2}, "known"},
		} {
			m.Via, m.Bytes = lane, 99
			want := scrape{series("deltas", "received"): 1, series("delta_bytes", "received"): 99, `parking_merges_total{outcome="` + m.outcome + `"}`: 1}
			if lane != event.State {
				want[series("delta_changes", "received")] = float64(m.New + m.Known + m.Forged)
			}
			check(m.Merged, func() { bus.Merged.Emit(m.Merged) }, want)
		}
	}
	for age, seconds := range map[time.Duration]float64{-time.Second: 0, 0: 0, 2 * time.Second: 2} {
		want := scrape{"parking_convergence_seconds_count": 12}
		if seconds > 0 {
			want["parking_convergence_seconds_sum"] = 12 * seconds
		}
		check(age, func() { bus.Applied.Emit(event.Applied{Via: event.Gossip, Changes: moved(5, 7, time.Now().Add(-age))}) }, want)
	}
	for _, outcome := range []event.Outcome{event.Same, event.News, event.FullState, event.Deferred, event.Failed} {
		want := scrape{`parking_pulls_total{outcome="` + string(outcome) + `"}`: 1}
		if outcome != event.Same && outcome != event.Failed {
			want["parking_pull_seconds_count"], want["parking_pull_seconds_sum"] = 1, 3
		}
		check(outcome, func() { bus.Pulled.Emit(event.Pulled{Outcome: outcome, Took: 3 * time.Second}) }, want)
	}
	for _, why := range []event.Reason{event.Malformed, event.Forged, event.Newer, event.Stranger} {
		check(why, func() { bus.Rejected.Emit(event.Rejected{Why: why}) }, scrape{`parking_rejected_messages_total{reason="` + string(why) + `"}`: 1})
	}

	for _, change := range []event.Transition{event.Joined, event.Left, event.Lost} {
		check(change, func() { bus.Member.Emit(event.MemberChanged{Transition: change}) }, scrape{`parking_member_changes_total{change="` + string(change) + `"}`: 1})
	}
	check("Member", func() { bus.Member.Emit(event.MemberChanged{Status: "leaving"}) }, scrape{})
	for _, change := range []event.Transition{event.Started, event.Stopped, event.Crashed} {
		check(change, func() { bus.Gate.Emit(event.Gate{Gate: 12, Transition: change}) }, scrape{`parking_gate_changes_total{change="` + string(change) + `"}`: 1})
	}
	for _, change := range []event.Transition{news.Injected, news.Healed} {
		check(change, func() { event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: change}) }, scrape{`parking_fault_changes_total{change="` + string(change) + `"}`: 1})
		check(change, func() { event.On[news.FaultChanged](bus).Emit(news.FaultChanged{Transition: change, Part: "1 link"}) }, scrape{})
	}
	if len(last) != len(first) {
		t.Errorf("the events have raised the number of series from %d to %d", len(first), len(last))
	}
}

// Each Serf or memberlist metric must map to its own Prometheus metric, with times in seconds. Unknown keys and
// negative values must be ignored.
func TestEachLibraryMetricIsExported(t *testing.T) {
	registry := prometheus.NewRegistry()
	sink, paths := telemetry.NewSink(promauto.With(registry))
	if len(paths) < 30 {
		t.Errorf("the sink exports only %d metrics", len(paths))
	}
	seen := make(map[string]bool)
	for _, p := range paths {
		var key []string
		for _, part := range p {
			if part != "" {
				key = append(key, part)
			}
		}
		var labels []metrics.Label
		if p[1] == "node" {
			key, labels = key[:3], []metrics.Label{{Name: "node_state", Value: p[3]}}
		}
		for round := range 2 {
			before := gather(t, registry)
			value := 2000 * float32(round+1)
			for _, record := range []func([]string, float32, []metrics.Label){sink.IncrCounterWithLabels, sink.SetGaugeWithLabels, sink.AddSampleWithLabels} {
				record(key, -1, labels)
				record(append([]string{"x"}, key...), value, labels)
				record(key, value, append(labels, metrics.Label{Value: "x"}))
				record([]string{"a", "b", "c", "d", "e"}, value, labels)
			}
			if got := gather(t, registry).changes(before); len(got) > 0 {
				t.Errorf("other values than those of %v raise %v", p, got)
			}
			switch round {
			case 0:
				sink.AddSampleWithLabels(key, value, labels)
			default:
				sink.IncrCounterWithLabels(key, value, labels)
			}
			grown := gather(t, registry).changes(before)
			for series, by := range grown {
				name, _, _ := strings.Cut(series, "{")
				want := float64(value)
				switch {
				case strings.HasSuffix(name, "_count"):
					want = 1
				case strings.HasSuffix(name, "_seconds_sum"):
					want /= 1000
				case !strings.HasSuffix(name, "_total") && !strings.HasSuffix(name, "_sum") && round > 0:
					// A gauge is overwritten, so it rises only from 2000 to 4000.
					want /= 2
				}
				if by != want {
					t.Errorf("%v of %v raises %s by %v, want %v", value, p, series, by, want)
				}
				if round == 0 && seen[series] {
					t.Errorf("two metrics raise %s", series)
				}
				seen[series] = true
			}
			if len(grown) == 0 || len(grown) > 2 {
				t.Errorf("%v raises %v", p, grown)
			}
		}
	}
}

// Each field of Gauges except Known must affect only its own Prometheus series. Until the node has joined,
// parking_ready must be the only gauge.
func TestEachGaugeIsExported(t *testing.T) {
	var now telemetry.Gauges
	registry := prometheus.NewRegistry()
	registry.MustRegister(telemetry.NewGauges(func() telemetry.Gauges { return now }))
	if got := gather(t, registry); !maps.Equal(got, scrape{"parking_ready": 0}) {
		t.Errorf("before the node has joined, the gauges are %v", got)
	}
	series := map[string]string{
		"Ready": "parking_ready", "Gates": "parking_gates", "Digest": "parking_replica_digest", "Here": "parking_gates_here", "Lag": "parking_lag_changes",
		"Waiting": "parking_queue_depth", "Queued": "parking_queue_depth", "Faults": "parking_faults", "CanWrite": "parking_writable",
	}
	check := func(field string, g telemetry.Gauges, want scrape) {
		t.Helper()
		now = telemetry.Gauges{Known: true}
		before := gather(t, registry)
		now, now.Known = g, true
		if got := gather(t, registry).changes(before); !maps.Equal(got, want) {
			t.Errorf("the field %s changes %v, want %v", field, got, want)
		}
	}
	for f, value := range reflect.ValueOf(telemetry.Gauges{}).Fields() {
		if f.Name == "Known" || value.Kind() == reflect.Struct || value.Kind() == reflect.Map {
			continue
		}
		var g telemetry.Gauges
		field, want := reflect.ValueOf(&g).Elem().FieldByName(f.Name), 12.
		switch value.Kind() {
		case reflect.Bool:
			field.SetBool(true)
			want = 1
		case reflect.Int:
			field.SetInt(12)
		default:
			field.SetUint(12)
		}
		check(f.Name, g, scrape{series[f.Name]: want})
	}
	check("Spaces", telemetry.Gauges{Spaces: lot.Spaces{Total: 5, Taken: 7}}, scrape{"parking_spaces": 5, "parking_vehicles": 7})
	check("Sent", telemetry.Gauges{Sent: member.Traffic{Packets: 1, Gossip: 2, Streams: 3}}, scrape{
		`parking_sent_bytes_total{by="packets"}`: 1, `parking_sent_bytes_total{by="gossip"}`: 2, `parking_sent_bytes_total{by="peer"}`: 3,
	})
	for _, status := range telemetry.Statuses {
		check(string(status), telemetry.Gauges{Members: map[member.Status]int{status: 12}}, scrape{`parking_members{state="` + string(status) + `"}`: 12})
	}
}
