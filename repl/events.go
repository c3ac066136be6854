package repl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"parking/node"
)

// An EventForm selects which events [Session.Watch] delivers and how they are formatted.
type EventForm uint8

// The values of EventForm.
const (
	EachEvent     EventForm = iota // one line per event, omitting those caused by this node's users
	GroupedEvents                  // like EachEvent, but bursts of entries and exits are summarized
	AllEvents                      // omits nothing; one document per event in JSON, otherwise grouped
)

const (
	// groupIdleTimeout is the gap that ends a burst. It delays output, so it is short enough to go unnoticed.
	groupIdleTimeout = 100 * time.Millisecond
	// maxGroupTime caps a burst so that steady traffic still produces output.
	maxGroupTime = time.Second
	// A burst of more than maxVehicleLines vehicles is summarized in one line per node.
	maxVehicleLines = 3
	// A burst from more than maxNodeLines nodes is summarized in a single line.
	maxNodeLines = 4
)

// Watch implements Session.
func (e *Engine) Watch(ctx context.Context, opt Options) func(func(string)) error {
	events := e.Node.Follow(opt.Events == AllEvents)
	return func(show func(string)) error {
		defer events.Stop()
		return showEvents(ctx, events, e.Node.Name(), opt, show)
	}
}

// showEvents renders a node's events until ctx is done, or returns [ErrGone] if the node stops first. observer is the
// node's name. The JSON format is documented in docs/commands.md.
func showEvents(ctx context.Context, events *node.Subscription, observer string, opt Options, show func(string)) error {
	g := vehicleGroup{opt: opt}
	asDocuments := opt.Events == AllEvents && opt.Format == JSON
	showDocument := func(kind string, at time.Time, fields object) {
		var line strings.Builder
		head := object{{"type", kind}, {"at", formatTimestamp(at)}, {"observer", observer}}
		_ = writeJSON(&line, append(head, fields...)) // cannot fail
		show(strings.TrimSpace(line.String()))
	}
	showAll := func(lines []string) {
		for _, line := range lines {
			show(line)
		}
	}
	if asDocuments {
		showDocument("stream_started", time.Now(), nil)
	}
	for {
		next, missed := g.nextEvents(ctx, events)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if next == nil && len(g.events) == 0 {
			return ErrGone
		}
		for _, e := range next {
			switch {
			case asDocuments:
				d := describeEvent(e, opt)
				showDocument(d.kind, e.At, d.fields)
			case opt.Events == EachEvent:
				show(renderEvent(e, opt))
			default:
				showAll(g.add(e))
			}
		}
		if next == nil || missed > 0 {
			showAll(g.flush())
		}
		switch {
		case missed > 0 && asDocuments:
			showDocument("events_missed", time.Now(), object{{"count", missed}})
		case missed > 0:
			show(fmt.Sprintf("... %s not shown", Count(missed, "event")))
		}
	}
}

// A vehicleGroup buffers a burst of entries and exits so that it can be summarized.
type vehicleGroup struct {
	opt    Options
	events []node.Event // only VehicleCame, VehicleLeft and LotOver
}

// nextEvents waits for a batch of events. It returns nil if the buffered burst goes idle, ctx is done or the node stops.
// missed counts the events dropped because the subscriber fell behind.
func (g *vehicleGroup) nextEvents(ctx context.Context, events *node.Subscription) (next []node.Event, missed int) {
	if len(g.events) > 0 {
		last := g.events[len(g.events)-1]
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, last.At.Add(groupIdleTimeout))
		defer cancel()
	}
	return events.Next(ctx)
}

// add buffers e and returns any lines that are ready. An event that can't be grouped flushes the buffer to preserve order.
func (g *vehicleGroup) add(e node.Event) (lines []string) {
	if e.Kind != node.VehicleCame && e.Kind != node.VehicleLeft && e.Kind != node.LotOver {
		return append(g.flush(), renderEvent(e, g.opt))
	}
	if n := len(g.events); n > 0 {
		sinceFirst := e.At.Sub(g.events[0].At)
		sinceLast := e.At.Sub(g.events[n-1].At)
		if sinceLast >= groupIdleTimeout || sinceFirst >= maxGroupTime {
			lines = g.flush()
		}
	}
	g.events = append(g.events, e)
	return lines
}

// flush renders the buffered events and resets the group.
func (g *vehicleGroup) flush() (lines []string) {
	var vehicles, lotOver []node.Event
	var nodes []string // in order of first appearance
	byNode := make(map[string][]node.Event)
	for _, e := range g.events {
		if e.Kind == node.LotOver {
			lotOver = []node.Event{e} // only the latest count matters
			continue
		}
		if byNode[e.Node] == nil {
			nodes = append(nodes, e.Node)
		}
		vehicles = append(vehicles, e)
		byNode[e.Node] = append(byNode[e.Node], e)
	}
	switch {
	case len(vehicles) <= maxVehicleLines:
		for _, e := range vehicles {
			lines = append(lines, renderEvent(e, g.opt))
		}
	case len(nodes) <= maxNodeLines:
		for _, name := range nodes {
			lines = append(lines, renderTraffic(byNode[name], g.opt.paintNode(name), g.opt))
		}
	default:
		lines = append(lines, renderTraffic(vehicles, Count(len(nodes), "node"), g.opt))
	}
	for _, e := range lotOver {
		lines = append(lines, renderEvent(e, g.opt))
	}
	g.events = nil
	return lines
}

// renderTraffic returns a line such as "12:01:07.412  +37 -2 vehicles by gary".
func renderTraffic(vehicles []node.Event, by string, opt Options) string {
	var entered, left int
	for _, e := range vehicles {
		if e.Kind == node.VehicleLeft {
			left++
		} else {
			entered++
		}
	}
	var signed []string
	if entered > 0 {
		signed = append(signed, fmt.Sprintf("+%d", entered))
	}
	if left > 0 {
		signed = append(signed, fmt.Sprintf("-%d", left))
	}
	_, noun, _ := strings.Cut(Count(len(vehicles), "vehicle"), " ")
	return fmt.Sprintf("%s  %s %s by %s", appendTime(nil, vehicles[0].At, opt), strings.Join(signed, " "), noun, by)
}
