package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
)

// countEvents subscribes counters and histograms to the bus. All series are created up front, so that cardinality is
// fixed and handling an event doesn't allocate.
func countEvents(bus *event.Bus, f promauto.Factory) {
	countCommands(bus, f)
	countDeltas(bus, f)
	countPulls(bus, f)
	countTransitions(bus, f)
}

func newCounter(f promauto.Factory, name, help string) prometheus.Counter {
	return f.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
}

// newCounters creates a metric with one label, and returns a counter for each value of the label.
// Creating them up front exports every series from the first scrape, so rate() sees the first increment.
func newCounters[V ~string](f promauto.Factory, name, help, label string, values ...V) map[V]prometheus.Counter {
	vec := f.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	counters := make(map[V]prometheus.Counter, len(values))
	for _, v := range values {
		counters[v] = vec.WithLabelValues(string(v))
	}
	return counters
}

func countCommands(bus *event.Bus, f promauto.Factory) {
	entries := newCounter(f, "parking_entries_total",
		"Entries that this node has recorded for its own users or at gates that run here."+useSum)
	exits := newCounter(f, "parking_exits_total",
		"Exits that this node has recorded for its own users or at gates that run here."+useSum)
	bus.Applied.Attach(func(e event.Applied) {
		if !e.Via.IsLocal() {
			return
		}
		for i := range e.Changes {
			switch e.Changes[i].Kind {
			case lot.Entered:
				entries.Inc()
			case lot.Exited:
				exits.Inc()
			}
		}
	})

	const other lot.Code = "other" // any code not listed below, such as one from a newer version
	refusals := newCounters(f, "parking_refusals_total",
		"Commands of this node's users that did not change an entry, an exit or a setting, by the reason. "+
			"If the reason is unknown, the change may have been made."+useSum,
		"code", lot.Full, lot.Present, lot.Absent, lot.Range, lot.Unreachable, lot.Unknown, lot.Usage, lot.Refused, other)
	calls := f.NewHistogramVec(prometheus.HistogramOpts{
		Name: "parking_gate_call_seconds",
		Help: "Time from a gate command of this node's users until this node has the gate's answer, by outcome. " +
			"The gate can run on any node." + useSum,
		Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2, 4},
	}, []string{"outcome"})
	accepted := calls.WithLabelValues("accepted")
	refused := calls.WithLabelValues("refused")
	unknown := calls.WithLabelValues("unknown")
	bus.Command.Attach(func(e event.Command) {
		outcome := refused
		switch e.Code {
		case "":
			outcome = accepted
		case lot.Unknown:
			outcome = unknown
		}
		if e.AtGate {
			outcome.Observe(e.GateTook.Seconds())
		}
		if refusal := refusals[e.Code]; refusal != nil {
			refusal.Inc()
		} else if e.Code != "" {
			refusals[other].Inc()
		}
	})
}

func countDeltas(bus *event.Bus, f promauto.Factory) {
	type counters struct{ deltas, changes, bytes prometheus.Counter }
	newVector := func(name, help string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"direction", "lane"})
	}
	deltas := newVector("parking_deltas_total",
		"Messages with changes that this node has sent and received, by lane. "+
			"A message that this node gives to gossip counts as sent once. "+
			"In the other lanes, it counts once for each receiver."+compareCounts)
	changes := newVector("parking_delta_changes_total",
		"Changes in the messages of parking_deltas_total, except those in the lane state."+compareCounts)
	bytes := newVector("parking_delta_bytes_total",
		"Size of the messages of parking_deltas_total, before encryption and without the headers of Serf."+compareCounts)
	countersFor := func(direction string, lane event.Mechanism) counters {
		return counters{
			deltas:  deltas.WithLabelValues(direction, string(lane)),
			changes: changes.WithLabelValues(direction, string(lane)),
			bytes:   bytes.WithLabelValues(direction, string(lane)),
		}
	}
	sent := make(map[event.Mechanism]counters)
	received := make(map[event.Mechanism]counters)
	for _, lane := range []event.Mechanism{event.Gossip, event.Fanout, event.Pull, event.State, event.Answer} {
		sent[lane] = countersFor("sent", lane)
		received[lane] = countersFor("received", lane)
	}
	bus.Sent.Attach(func(e event.Sent) {
		c := sent[e.Via]
		c.deltas.Add(float64(e.Deltas))
		c.changes.Add(float64(e.Changes))
		c.bytes.Add(float64(e.Bytes))
	})

	merges := newCounters(f, "parking_merges_total",
		"Messages with changes that this node has received, by how many of the changes were new to it: all (new), "+
			"some (partial) or none (known)."+compareCounts,
		"outcome", "new", "partial", "known")
	bus.Merged.Attach(func(e event.Merged) {
		outcome := "partial"
		switch {
		case e.New == 0:
			outcome = "known"
		case e.Known+e.Forged == 0:
			outcome = "new"
		}
		merges[outcome].Inc()
		c := received[e.Via]
		c.deltas.Inc()
		c.bytes.Add(float64(e.Bytes))
		if e.Via != event.State {
			c.changes.Add(float64(e.New + e.Known + e.Forged))
		}
	})

	ages := f.NewHistogram(prometheus.HistogramOpts{
		Name: "parking_convergence_seconds",
		Help: "Time from recording an entry or exit on another node until this node has it, in whole milliseconds. " +
			"Both nodes use their own clocks, so wrong clocks give wrong times. A change that seems to come from the future counts as 0. " +
			"Changes in a copy of the whole lot, and changes from before this node was ready, do not count." + compareCounts,
		Buckets: []float64{.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 30, 60, 300},
	})
	bus.Applied.Attach(func(e event.Applied) {
		if e.Via.IsLocal() || e.Via == event.Log || !bus.IsReady() {
			return
		}
		now := time.Now().UnixMilli()
		for i := range e.Changes {
			if c := &e.Changes[i]; c.Kind == lot.Entered || c.Kind == lot.Exited {
				ageMs := max(0, now-c.At.UnixMilli())
				ages.Observe(float64(ageMs) / 1000)
			}
		}
	})

	announcements := newCounter(f, "parking_announcements_total",
		"How often this node had too many changes for gossip. "+
			"It then only announces that it has new changes, and other nodes pull them."+useSum)
	bus.Announced.Attach(func(event.Announced) { announcements.Inc() })
}

func countPulls(bus *event.Bus, f promauto.Factory) {
	pulls := newCounters(f, "parking_pulls_total",
		"How often this node has asked another one for missing changes, by outcome: both had the same digest, "+
			"it got changes (news) or the whole lot (state), it waits for another pull that fetches the whole lot (deferred), "+
			"or the pull failed."+useSum,
		"outcome", event.Same, event.News, event.FullState, event.Deferred, event.Failed)
	took := f.NewHistogram(prometheus.HistogramOpts{
		Name:    "parking_pull_seconds",
		Help:    "Duration of the pulls of parking_pulls_total, except those with the outcome same or failed." + useSum,
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60},
	})
	bus.Pulled.Attach(func(e event.Pulled) {
		pulls[e.Outcome].Inc()
		if e.Outcome != event.Same && e.Outcome != event.Failed {
			took.Observe(e.Took.Seconds())
		}
	})

	rejected := newCounters(f, "parking_rejected_messages_total",
		"Messages that this node has rejected, completely or in part: they were malformed, "+
			"contained changes in the name of this node that it never made (forged), or came from a newer version of parking; "+
			"or a stranger without the cookie tried to connect."+useSum,
		"reason", event.Malformed, event.Forged, event.Newer, event.Stranger)
	bus.Rejected.Attach(func(e event.Rejected) { rejected[e.Why].Inc() })
}

func countTransitions(bus *event.Bus, f promauto.Factory) {
	members := newCounters(f, "parking_member_changes_total",
		"How often this node has noticed that another one joined, left or failed, since this node was ready."+compareCounts,
		"change", event.Joined, event.Left, event.Lost)
	bus.Member.Attach(func(e event.MemberChanged) {
		if e.Transition != "" {
			members[e.Transition].Inc()
		}
	})

	gates := newCounters(f, "parking_gate_changes_total",
		"How often a gate has started, stopped or crashed on this node. The start after a crash does not count."+useSum,
		"change", event.Started, event.Stopped, event.Crashed)
	bus.Gate.Attach(func(e event.Gate) { gates[e.Transition].Inc() })

	faults := newCounters(f, "parking_fault_changes_total",
		"How often a user has injected a fault on this node, or has healed one completely. "+
			"A fault of several links counts on each node that has one of these links."+compareCounts,
		"change", news.Injected, news.Healed)
	event.On[news.FaultChanged](bus).Attach(func(e news.FaultChanged) {
		if e.Part == "" { // don't count partial heals
			faults[e.Transition].Inc()
		}
	})
}
