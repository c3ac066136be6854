package repl

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/node"
)

// eventWidth is the minimum width of an event's symbol and text, which keeps the right-hand column aligned.
const eventWidth = 32

// renderEvent formats e as one line: time, symbol, text and an optional right-hand column.
func renderEvent(e node.Event, opt Options) string {
	if e.Kind == node.VehicleCame || e.Kind == node.VehicleLeft {
		return renderMovement(e, opt)
	}
	d := describeEvent(e, opt)
	line := d.symbol + " " + d.text
	if d.right != "" {
		line = text.Pad(line, eventWidth, ' ') + "  " + d.right
	}
	return string(appendTime(nil, e.At, opt)) + "  " + line
}

// renderMovement is renderEvent's fast path for entries and exits. It runs for every remote change, so it avoids
// intermediate strings.
func renderMovement(e node.Event, opt Options) string {
	symbol := "> "
	if e.Kind == node.VehicleLeft {
		symbol = "< "
	}
	line := make([]byte, 0, 128)
	line = appendTime(line, e.At, opt)
	line = append(line, "  "...)
	begin := len(line)
	line = append(line, symbol...)
	line = appendMovement(line, e)
	width := len(line) - begin
	if strings.ContainsFunc(string(e.Plate), func(r rune) bool { return r > '~' }) { // beyond ASCII, bytes aren't columns
		width += text.StringWidthWithoutEscSequences(string(e.Plate)) - len(e.Plate)
	}
	for ; width < eventWidth; width++ {
		line = append(line, ' ')
	}
	line = append(line, "  "...)
	line = append(line, opt.paintNode(e.Node)...)
	return string(line)
}

// appendMovement appends a text such as "ABC 123 came by gate 1".
func appendMovement(b []byte, e node.Event) []byte {
	verb := " came"
	if e.Kind == node.VehicleLeft {
		verb = " left"
	}
	b = append(b, e.Plate...)
	b = append(b, verb...)
	if e.Gate != 0 {
		b = append(b, " by gate "...)
		b = strconv.AppendInt(b, int64(e.Gate), 10)
	}
	switch {
	case e.Kind == node.VehicleLeft && e.Parked:
		b = append(b, ", but is still parked"...)
	case e.Kind == node.VehicleCame && !e.Parked:
		b = append(b, ", but has already left"...)
	}
	return b
}

// appendTime appends t in the format 15:04:05.000. Using AppendFormat would double the cost of renderMovement.
func appendTime(b []byte, t time.Time, opt Options) []byte {
	hour, minute, second := t.Local().Clock()
	millis := t.Nanosecond() / 1e6
	digit := func(n int) byte { return '0' + byte(n%10) }
	clock := []byte{
		digit(hour / 10), digit(hour), ':',
		digit(minute / 10), digit(minute), ':',
		digit(second / 10), digit(second), '.',
		digit(millis / 100), digit(millis / 10), digit(millis),
	}
	if opt.Color {
		return append(b, opt.paintDim(string(clock))...)
	}
	return append(b, clock...)
}

// EventText describes an event for the node's log, without the time and the right column.
func EventText(e node.Event) string {
	d := describeEvent(e, Options{})
	return cmp.Or(d.logText, d.text)
}

// An eventDescription holds the parts of an event's text line and of its JSON document.
type eventDescription struct {
	symbol, text, right string
	logText             string // replaces text in the log, if text addresses the user

	kind   string // the document's "type"
	fields object // the fields specific to that type
}

func describeEvent(e node.Event, opt Options) eventDescription {
	name := opt.paintNode(e.Node)
	reason := plainText(e.Reason)
	gates := formatGates(e.Gates)
	by := field{"node", e.Node}
	switch e.Kind {
	case node.NodeJoined:
		return eventDescription{
			symbol: opt.paintGood("+"),
			text:   name + " joined",
			right:  Count(e.Count, "node"),
			kind:   "node_joined",
			fields: object{by, {"alive", e.Count}},
		}
	case node.NodeLeft:
		return eventDescription{
			symbol: opt.paintWarning("-"),
			text:   name + " left",
			right:  Count(e.Count, "node"),
			kind:   "node_left",
			fields: object{by, {"alive", e.Count}},
		}
	case node.NodeFailed:
		return eventDescription{
			symbol: opt.paintBad("x"),
			text:   fmt.Sprintf("%s failed (%s)", name, reason),
			right:  Count(e.Count, "node"),
			kind:   "node_failed",
			fields: object{by, {"alive", e.Count}, {"reason", e.Reason}},
		}
	case node.VehicleCame:
		return eventDescription{
			symbol: ">",
			text:   string(appendMovement(nil, e)),
			right:  name,
			kind:   "vehicle_entered",
			fields: object{by, {"plate", e.Plate}, {"gate", e.Gate}, {"parked", e.Parked}},
		}
	case node.VehicleLeft:
		return eventDescription{
			symbol: "<",
			text:   string(appendMovement(nil, e)),
			right:  name,
			kind:   "vehicle_left",
			fields: object{by, {"plate", e.Plate}, {"gate", e.Gate}, {"parked", e.Parked}},
		}
	case node.LotOver:
		return eventDescription{
			symbol: opt.paintWarning("!"),
			text:   fmt.Sprintf("the lot is over by %d", e.Count),
			kind:   "lot_over",
			fields: object{{"over", e.Count}},
		}
	case node.StateJoined:
		return eventDescription{
			symbol: "=",
			text:   fmt.Sprintf("caught up: %s came, %d left", Count(e.Count, "vehicle"), e.Gone),
			kind:   "caught_up",
			fields: object{{"entered", e.Count}, {"left", e.Gone}},
		}
	case node.SettingSet:
		return eventDescription{
			symbol: "=",
			text:   fmt.Sprintf("%s set to %d", reason, e.Count),
			right:  name,
			kind:   "setting_changed",
			fields: object{by, {"setting", e.Reason}, {"value", e.Count}},
		}
	case node.GatesRun:
		run := describeRunningGates(e.Gates) + " on " + name
		if e.Here {
			run = describeRunningGates(e.Gates) + " here"
		}
		var logText string
		switch {
		case e.Yours:
			run = fmt.Sprintf("%s took %s while you were cut off", name, gates)
			logText = fmt.Sprintf("%s took %s while this node was cut off", name, gates)
		case e.From != "":
			run = fmt.Sprintf("%s took %s because it could not reach %s", name, gates, opt.paintNode(e.From))
		case reason != "":
			run += " (" + reason + ")"
		}
		return eventDescription{
			symbol:  "#",
			text:    run,
			logText: logText,
			kind:    "gates_started",
			fields:  object{by, {"gates", e.Gates}, {"reason", e.Reason}, {"from", e.From}},
		}
	case node.GatesClosed:
		return eventDescription{
			symbol: "#",
			text:   fmt.Sprintf("%s closed (%s)", gates, reason),
			kind:   "gates_closed",
			fields: object{{"gates", e.Gates}, {"reason", e.Reason}},
		}
	case node.GatesSplit:
		return eventDescription{
			symbol: opt.paintWarning("!"),
			text:   gates + " ran on two nodes",
			kind:   "gates_split",
			fields: object{{"gates", e.Gates}},
		}
	case node.GateCrashed:
		return eventDescription{
			symbol: opt.paintBad("x"),
			text:   fmt.Sprintf("gate %d crashed here (%s); started again", e.Gate, reason),
			kind:   "gate_crashed",
			fields: object{by, {"gate", e.Gate}, {"reason", e.Reason}},
		}
	case node.FaultInjected:
		return eventDescription{
			symbol: opt.paintWarning("~"),
			text:   reason,
			right:  "by " + name,
			kind:   "fault_injected",
			fields: object{by, {"fault", e.Reason}},
		}
	case node.FaultHealed:
		right := e.Hint
		if name != "" {
			right = "by " + name
		}
		return eventDescription{
			symbol: opt.paintGood("~"),
			text:   reason + " healed",
			right:  right,
			kind:   "fault_healed",
			fields: object{by, {"fault", e.Reason}, {"hint", e.Hint}},
		}
	case node.LeaderElected:
		return eventDescription{
			symbol: "#",
			text:   fmt.Sprintf("%s leads (term %d)", name, e.Count),
			kind:   "leader_elected",
			fields: object{by, {"term", e.Count}},
		}
	}
	return eventDescription{
		symbol: opt.paintWarning("!"),
		text:   reason,
		kind:   "notice",
		fields: object{{"text", reason}},
	}
}
