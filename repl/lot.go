package repl

import (
	"fmt"
	"regexp"

	"parking/lot"
)

var trackEntryCommand = &Command{
	Name:    "track_entry",
	Args:    "PLATE GATE",
	Help:    "record an entry here",
	Example: `track_entry "ABC 123" 1`,
	More: "This node records the entry without asking the gate, so the gate is only a label. " + plateRule +
		" If the lot is full, crdt records the entry and only warns, whereas raft refuses it.",
	group:   startHere,
	minArgs: 2,
	maxArgs: 2,
	suggest: argumentCompleter(nil, suggestGates),
	run:     normalizePlates(withPlate(trackEntry), inLot),
}

func trackEntry(c *call, p lot.Plate, g lot.GateID) (answer, error) {
	return c.answerEntry(c.node.TrackEntry(c.ctx, p, g))
}

// answerEntry reports the outcome of an entry, with a warning if the lot is over capacity.
func (c *call) answerEntry(now lot.Spaces, err error) (answer, error) {
	if err == nil {
		c.warnIfOver(now)
	}
	return c.answerOK(err, "%s", describeFreeSpaces(now))
}

func (c *call) warnIfOver(now lot.Spaces) {
	if now.Over() > 0 {
		c.printRemark("warning: the lot is over capacity by %d: %s in %s",
			now.Over(), Count(now.Taken, "vehicle"), Count(now.Total, "space"))
	}
}

var trackExitCommand = &Command{
	Name:    "track_exit",
	Args:    "PLATE [GATE]",
	Help:    "record an exit here",
	Example: `track_exit "ABC 123" 1`,
	More:    "This node records the exit without asking the gate, so the gate is only a label.",
	group:   startHere,
	minArgs: 1,
	maxArgs: 2,
	suggest: argumentCompleter(suggestPlates, suggestGates),
	run:     normalizePlates(withPlate(trackExit), inLot),
}

// plateAndGate detects a mistake such as track_exit(ABC,1), which parses as the single plate "ABC,1".
var plateAndGate = regexp.MustCompile(`^(.+),(\d+)$`)

func trackExit(c *call, p lot.Plate, g lot.GateID) (answer, error) {
	now, err := c.node.TrackExit(c.ctx, p, g)
	if m := plateAndGate.FindStringSubmatch(string(p)); m != nil && g == 0 && lot.CodeOf(err) == lot.Absent {
		err = lot.Refuse(lot.Absent, "%v; for %s at gate %s, put a space after the comma", err, m[1], m[2])
	}
	return c.answerOK(err, "%s", describeFreeSpaces(now))
}

func describeFreeSpaces(s lot.Spaces) string {
	return fmt.Sprintf("%d of %d spaces free%s", s.Free(), s.Total, describeExcess(s))
}

// describeExcess returns a suffix such as ", over by 3", or "" if the lot is within capacity.
func describeExcess(s lot.Spaces) string {
	if s.Over() == 0 {
		return ""
	}
	return fmt.Sprintf(", over by %d", s.Over())
}

var spacesCommand = &Command{
	Name:  "spaces",
	Help:  "free and taken spaces",
	group: manageLot,
	run:   showSpaces,
}

func showSpaces(c *call) (answer, error) {
	if err := c.node.CatchUp(c.ctx); err != nil {
		return answer{}, err
	}
	s := c.node.Spaces()
	text := fmt.Sprintf("%s: %d taken, %d free%s\n", Count(s.Total, "space"), s.Taken, s.Free(), c.paintWarning(describeExcess(s)))
	return answer{append(spacesDocument(s), field{"over", s.Over()}), text}, nil
}

func spacesDocument(s lot.Spaces) object {
	return object{{"total", s.Total}, {"taken", s.Taken}, {"free", s.Free()}}
}
