package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

const (
	// splitGrace is how long a gate may have several owners in the absence of faults, as after a false suspicion.
	splitGrace = 5 * time.Second
	// orphanGrace is how long a gate may have no owner in the absence of faults. It covers the time that SWIM takes
	// to declare a silent node dead.
	orphanGrace = 10 * time.Second
	// handoverTime is the shortest anomaly worth reporting, since no handover is instantaneous.
	handoverTime = 5 * time.Millisecond
)

// A transition is an event on the gate ownership timeline, expressed as deltas to running counts.
type transition struct {
	at         time.Time
	gate       lot.GateID
	node       string // the node that recorded it; empty if inferred
	ownerDelta int    // owners of gate
	gateDelta  int    // gates in the lot
	nodeDelta  int    // running nodes
	blindDelta int    // open blind spots; see session.blindSpots

	admitted time.Time // set when a node starts; see session.admissionOf
}

// An anomaly is a period when some gates were split (several owners) or orphaned (none).
type anomaly struct {
	episode
	gates  []lot.GateID
	owners int // peak number of owners of any one gate
}

// checkGates checks that each gate had exactly one owner, except during faults and for a grace period.
func (s *session) checkGates() Check {
	c := Check{Name: "gates", Word: wordOneEach}
	transitions := s.transitions()
	split, orphaned := findAnomalies(transitions)
	reason := "" // why the check is inconclusive, if a suspected fault or clock skew is to blame
	judge := func(a anomaly, grace time.Duration, excuses, possibleExcuses []period) Level {
		switch {
		case unexplainedTime(a.period, grace, excuses) <= grace:
			return Allowed
		case s.missing != "" || len(s.unreached) > 0 || s.describeClockSkew() != "":
			return Inconclusive
		case unexplainedTime(a.period, grace, possibleExcuses) <= grace:
			reason = cmp.Or(reason, mostOverlapping(s.suspectedFaults, period{from: a.from.Add(-grace), to: a.to}).fault)
			return Inconclusive
		}
		return Broken
	}
	possibleExcuses := union(s.faultTimes, s.suspectedFaults)
	for i := range split {
		a := &split[i]
		a.cause = s.faultClause(a.period)
		level := judge(*a, splitGrace, s.faultTimes, possibleExcuses)
		if c.hasRoomFor(level) {
			c.add(level, a.events(transitions), "%s for %s (%s-%s)%s",
				a.describe(), formatDuration(a.duration()), formatTime(a.from), formatTime(a.to), a.cause)
		}
	}
	excuses := union(s.faultTimes, s.quorumLossPeriods(transitions))
	possibleExcuses = union(excuses, s.suspectedFaults)
	for i := range orphaned {
		a := &orphaned[i]
		a.cause = s.orphanCauseClause(a.period)
		level := Allowed // an ongoing gap without a quorum, even if new processes with empty logs have started
		if s.canClaim() || a.to.Before(s.Now) {
			level = judge(*a, orphanGrace, excuses, possibleExcuses)
		}
		if c.hasRoomFor(level) {
			c.add(level, a.events(transitions), "%s for %s%s", a.describe(), formatDuration(a.duration()), a.cause)
		}
	}
	var splitText, orphanText string
	s.figures.NoOwner, orphanText = summarizeAnomalies(orphaned)
	if orphanText != "" {
		c.Word = "gap"
	}
	s.figures.TwoOwners, splitText = summarizeAnomalies(split)
	if splitText != "" {
		c.Word = "split"
	}
	if text := joinClauses(splitText, orphanText); text != "" {
		c.Text = s.qualify(text)
		if s.describeClockSkew() != "" {
			reason = s.describeClockSkew()
			c.add(Inconclusive, nil, "%s", reason)
		}
	}
	reason = cmp.Or(s.checkCurrentOwners(&c), reason)
	switch {
	case reason != "" && c.Worst() == Inconclusive:
		c.Text += inconclusiveClause(reason)
	case c.Text != "":
	case mayHideGap(transitions):
		c.Text = "a gate had no known owner for a while"
	case slices.ContainsFunc(transitions, func(t transition) bool { return t.ownerDelta > 0 }):
		c.Text = s.qualify("each gate always ran on one node")
	default:
		c.Text = s.ifComplete("no gate has run")
	}
	s.noteIncomplete(&c, 0)
	return c
}

// mayHideGap reports whether a gate would count as orphaned if blind spots weren't given the benefit of the doubt.
func mayHideGap(transitions []transition) bool {
	withoutBlindSpots := slices.DeleteFunc(slices.Clone(transitions), func(t transition) bool { return t.blindDelta != 0 })
	_, orphaned := findAnomalies(withoutBlindSpots)
	return len(orphaned) > 0
}

// summarizeAnomalies returns the time covered by the anomalies and a one-line summary, or "" if there are none.
func summarizeAnomalies(all []anomaly) (total time.Duration, text string) {
	if len(all) == 0 {
		return 0, ""
	}
	var sum anomaly
	var episodes []episode
	for _, a := range all {
		sum.gates = append(sum.gates, a.gates...)
		sum.owners = max(sum.owners, a.owners)
		episodes = append(episodes, a.episode)
	}
	total, text = summarize(episodes)
	if slices.ContainsFunc(all, func(a anomaly) bool { return !slices.Equal(a.gates, all[0].gates) }) {
		text += " (not every gate for the whole time)"
	}
	return total, sum.describe() + " for " + text
}

// transitions merges all histories into one timeline, ordered by wall clock.
func (s *session) transitions() (out []transition) {
	for _, p := range s.withHistory {
		if p.isSavedAuthor() {
			continue
		}
		end := s.endOf(p)
		started := make(map[lot.GateID]time.Time)
		for _, r := range p.history.Records.All() {
			start, runs := started[r.Gate]
			switch {
			case r.Kind == history.GateStarted && !runs:
				started[r.Gate] = r.Real
				out = append(out, transition{at: r.Real, gate: r.Gate, node: p.Node, ownerDelta: 1})
			case r.Kind == history.GateStopped && runs:
				delete(started, r.Gate)
				out = append(out, transition{at: latest(start, r.Real), gate: r.Gate, node: p.Node, ownerDelta: -1})
			case r.Kind == history.Ended:
				end = r.Real
			}
		}
		for gate, start := range started {
			out = append(out, transition{at: latest(start, end), gate: gate, ownerDelta: -1})
		}
		from := p.history.From
		admitted := s.admissionOf(p, end)
		out = append(out, transition{at: from, nodeDelta: 1, admitted: admitted})
		out = append(out, transition{at: latest(from, end), nodeDelta: -1})
		if admitted.After(from) {
			out = append(out, transition{at: admitted})
		}
	}
	for _, spot := range s.blindSpots() {
		out = append(out, transition{at: spot.from, blindDelta: 1}, transition{at: spot.to, blindDelta: -1})
	}
	total := 0
	var live []*changeRecord
	for _, step := range s.steps(func(c *changeRecord) bool { return c.setting != nil && c.setting.Name == "gates" }) {
		live = step.apply(live)
		value := settingValue(live)
		out = append(out, transition{at: time.UnixMicro(step.at), gateDelta: value - total})
		total = value
	}
	slices.SortStableFunc(out, func(a, b transition) int { return a.at.Compare(b.at) })
	return out
}

// findAnomalies sweeps the timeline for split and orphaned gates. A gate can be orphaned only after its first start,
// while it exists and some node is running. It never counts as orphaned during a blind spot, because only an owner's own
// history shows which gates it ran.
func findAnomalies(transitions []transition) (split, orphaned []anomaly) {
	var gates [lot.MaxGates + 1]struct {
		owners  int
		most    int // peak owners during the current anomaly
		started bool
		found   *[]anomaly // &split or &orphaned during an anomaly, otherwise nil
		since   time.Time
	}
	total, nodes, blind := 0, 0, 0
	for i, t := range transitions {
		total += t.gateDelta
		nodes += t.nodeDelta
		blind += t.blindDelta
		if uint(t.gate) <= lot.MaxGates { // a damaged history can contain any gate number
			gates[t.gate].owners += t.ownerDelta
			if t.ownerDelta > 0 {
				gates[t.gate].started = true
			}
		}
		if i+1 < len(transitions) && transitions[i+1].at.Equal(t.at) {
			continue
		}
		for id := 1; id <= lot.MaxGates; id++ {
			g := &gates[id]
			needsOwner := g.started && id <= total && nodes > 0
			var found *[]anomaly
			switch {
			case g.owners > 1:
				found = &split
			case g.owners == 0 && needsOwner && blind == 0:
				found = &orphaned
			}
			if found == g.found {
				g.most = max(g.most, g.owners)
				continue
			}
			if g.found != nil && t.at.Sub(g.since) >= handoverTime {
				*g.found = append(*g.found, anomaly{
					episode: episode{period: period{from: g.since, to: t.at}},
					gates:   []lot.GateID{lot.GateID(id)},
					owners:  g.most,
				})
			}
			g.found = found
			g.since = t.at
			g.most = g.owners
		}
	}
	return mergeAnomalies(split), mergeAnomalies(orphaned)
}

// mergeAnomalies groups single-gate anomalies that roughly coincide, so that one failure yields one finding.
func mergeAnomalies(all []anomaly) (out []anomaly) {
	const tolerance = 250 * time.Millisecond
	slices.SortStableFunc(all, func(a, b anomaly) int {
		return cmp.Or(a.from.Compare(b.from), cmp.Compare(a.gates[0], b.gates[0]))
	})
next:
	for _, a := range all {
		for i := len(out) - 1; i >= 0 && a.from.Sub(out[i].from) <= tolerance; i-- {
			if o := &out[i]; o.to.Sub(a.to).Abs() <= tolerance && !slices.Contains(o.gates, a.gates[0]) {
				o.gates = append(o.gates, a.gates[0])
				slices.Sort(o.gates)
				o.to = latest(o.to, a.to)
				o.owners = max(o.owners, a.owners)
				continue next
			}
		}
		out = append(out, a)
	}
	return out
}

// describe returns a phrase such as "gates 1-3 ran on two nodes".
func (a anomaly) describe() string {
	names := gateNames(a.gates)
	switch a.owners {
	case 0:
		return names + " ran on no node"
	case 2:
		return names + " ran on two nodes"
	default:
		return fmt.Sprintf("%s ran on up to %d nodes", names, a.owners)
	}
}

// gateNames returns "gate 1", "gates 1-3" or "gates 1, 2 and 4".
func gateNames(gates []lot.GateID) string {
	gates = slices.Compact(slices.Sorted(slices.Values(gates)))
	others := gates[:len(gates)-1]
	first := gates[0]
	last := gates[len(gates)-1]
	switch {
	case first == last:
		return fmt.Sprintf("gate %d", first)
	case int(last-first) == len(others):
		return fmt.Sprintf("gates %d-%d", first, last)
	}
	list := strings.Trim(fmt.Sprint(others), "[]")
	list = strings.ReplaceAll(list, " ", ", ")
	return fmt.Sprintf("gates %s and %d", list, last)
}

// events returns the recorded starts and stops of a's gates around either end of a.
func (a anomaly) events(transitions []transition) (out []HistoryEvent) {
	const near = 300 * time.Millisecond
	for _, t := range transitions {
		isNear := t.at.Sub(a.from).Abs() < near || t.at.Sub(a.to).Abs() < near
		if t.node == "" || !isNear || !slices.Contains(a.gates, t.gate) {
			continue
		}
		verb := "started"
		if t.ownerDelta < 0 {
			verb = "stopped"
		}
		out = append(out, HistoryEvent{t.at, t.node, fmt.Sprintf("gate %d %s", t.gate, verb)})
	}
	return out
}

// orphanCauseClause returns a trailing clause that attributes a gap to a gate owner that exited as it began, or failing
// that to a fault.
func (s *session) orphanCauseClause(p period) string {
	const near = 500 * time.Millisecond
	for _, process := range s.withHistory {
		isNear := process.history.LastSeen.Sub(p.from).Abs() < near
		if process.hasExited() && process.hasRunGates && isNear {
			return fmt.Sprintf(" after %s %s", process.Node, process.exitVerb())
		}
	}
	return s.faultClause(p)
}

// checkCurrentOwners checks that the final states show one owner per gate, unless a fault is active or a node is
// unreachable. It returns the suspected fault, if any, that made its findings inconclusive.
func (s *session) checkCurrentOwners(c *Check) (reason string) {
	if s.hasFaults() || len(s.unreached) > 0 || len(s.States) == 0 {
		return ""
	}
	for g := range s.States[0].Gates {
		var owners []string
		for _, st := range s.States {
			if slices.Contains(st.Running, lot.GateID(g+1)) {
				owners = append(owners, st.Host.Node)
			}
		}
		text := fmt.Sprintf("gate %d runs on no node", g+1)
		switch {
		case len(owners) == 1:
			continue
		case len(owners) > 1:
			c.Word = "split"
			text = fmt.Sprintf("gate %d runs on %s at the same time", g+1, strings.Join(owners, " "))
		case c.Word == wordOneEach:
			c.Word = "gap"
		}
		level := Inconclusive
		switch {
		case len(owners) == 0 && !s.canClaim():
			level = Allowed
			text += ", because no gate runs without a majority"
		case s.currentSuspectedFault() != "":
			reason = s.currentSuspectedFault()
		case s.shouldHaveSettled():
			level = Broken
			text += ", although no fault is active"
		}
		c.Text = joinClauses(text, c.Text)
		c.add(level, nil, "%s", text)
	}
	return reason
}

// canClaim reports whether the ledger can currently record a claim. A Raft group that has shrunk to one voter rejects
// all writes.
func (s *session) canClaim() bool {
	if s.isCRDT() {
		return true
	}
	return s.HasMajority && len(s.States) > 1
}
