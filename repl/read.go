package repl

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node"
	"parking/node/member"
	"parking/repl/lotfile"
	"parking/repl/spelling"
)

// A vehicleFilter holds the parsed arguments of "read".
type vehicleFilter struct {
	plate      string // a prefix, unless isExact
	isExact    bool
	mayBeExact bool // the prefix was quoted, so its * may be part of a plate
	limit      int  // math.MaxInt if there is none
	allowStale bool // read the local replica without waiting for a quorum
}

const (
	limitOption = "--limit"
	staleOption = "--stale"
)

// parseVehicleFilter parses the arguments of "read". A quoted word is never an option.
func parseVehicleFilter(l CommandLine) (s vehicleFilter, err error) {
	args := l.Args
	s = vehicleFilter{limit: math.MaxInt}
	hasPlate := false
	for i := 0; i < len(args); i++ {
		isLimit := args[i] == limitOption && !l.quoted[i]
		isStale := args[i] == staleOption && !l.quoted[i]
		switch arg := args[i]; {
		case isLimit && i+1 < len(args) && s.limit == math.MaxInt:
			i++
			if s.limit, err = parseNumber(args[i], "a limit"); err != nil {
				return s, err
			}
			if s.limit < 0 {
				return s, lot.Refuse(lot.Range, "a limit is 0 or more, not %d", s.limit)
			}
		case isStale && !s.allowStale:
			s.allowStale = true
		case hasPlate:
			return s, lot.Refuse(lot.Usage, `"read" takes one plate; quote a plate that contains spaces, as in "ABC 123"`)
		case isLimit || arg == "":
			return s, lot.Refuse(lot.Usage, `"read" takes a plate or a prefix as in ABC*, and --limit N, or nothing`)
		default:
			hasPlate = true
			prefix, isPrefix := strings.CutSuffix(arg, "*")
			s.plate = prefix
			s.isExact = !isPrefix
			s.mayBeExact = isPrefix && l.quoted[i]
		}
	}
	return s, nil
}

// vehicles enumerates the matches in plate order. It ignores the limit so that callers can count the remainder.
func (s vehicleFilter) vehicles(r node.Reading) iter.Seq2[int, lot.Vehicle] {
	return func(yield func(int, lot.Vehicle) bool) {
		i := 0
		for v := range r.Vehicles(s.plate) {
			if s.isExact && string(v.Plate) != s.plate {
				return // an exact match sorts first
			}
			if !yield(i, v) {
				return
			}
			i++
		}
	}
}

var readCommand = &Command{
	Name:    "read",
	Args:    "[PLATE | PREFIX*] [--limit N] [--stale]",
	Help:    "list this node's vehicles",
	Example: "read ABC* --limit 20",
	More: "NODE is the node that recorded the entry. If a vehicle came through a gate, this is the node on which the " +
		`gate ran. With --ledger raft, "read" asks a majority first, and --stale shows this node's copy without asking.`,
	group:         startHere,
	maxArgs:       4,
	suggest:       suggestRead,
	run:           normalizePlates(listVehicles, matchesVehicle),
	hasLongAnswer: true,
	listsNames:    true,
}

// listVehicles implements "read". It streams its output instead of returning it, to save memory on a large lot.
func listVehicles(c *call) (answer, error) {
	filter, err := parseVehicleFilter(c.CommandLine)
	if err != nil {
		return answer{}, err
	}
	if !filter.allowStale {
		if err := c.node.CatchUp(c.ctx); err != nil {
			return answer{}, err
		}
	}
	if filter.mayBeExact && inLot(c, lot.Plate(filter.plate+"*")) {
		filter.plate += "*"
		filter.isExact = true
	}
	const bufferSize = 32 << 10
	reading := c.node.Read()
	for _, w := range c.documentWriters() {
		out := bufio.NewWriterSize(w, bufferSize) // write errors are sticky, so checking Flush is enough
		writeReading(out, c.node.Name(), reading, filter)
		if err := out.Flush(); err != nil {
			return answer{}, err
		}
	}
	if c.Format == JSON {
		return answer{}, nil
	}
	out := bufio.NewWriterSize(c.out, bufferSize)
	c.writeVehicles(out, reading, filter)
	return answer{}, out.Flush()
}

// writeVehicles writes a summary line and a table. To avoid buffering rows, it makes one pass to size the columns and
// another to print them.
func (c *call) writeVehicles(out *bufio.Writer, r node.Reading, filter vehicleFilter) {
	taken := fmt.Sprintf("%d of %d taken%s", r.Spaces.Taken, r.Spaces.Total, c.paintWarning(describeExcess(r.Spaces)))
	name := r.Ledger + " on " + c.paintNode(c.node.Name())
	line := []string{name, "digest " + r.Digest.String()}
	for _, peers := range c.compareDigests() {
		line = append(line, Wrap(peers, 2, c.Width)) // Line only wraps between parts
	}
	line = append(line, taken)
	if filter.allowStale && r.Ledger == node.RaftLedger {
		line = append(line, fmt.Sprintf("as of %.1f s ago", r.Age.Seconds()))
	}
	fmt.Fprintln(out, Line(c.Width, line...))
	header := []string{"PLATE", "GATE", "NODE", "SINCE"}
	var widths columnWidths
	widths.widen(header)
	total := 0
	for i, v := range filter.vehicles(r) {
		total++
		if i < filter.limit {
			widths.widen([]string{string(v.Plate), strconv.Itoa(int(v.Gate)), v.Node})
		}
	}
	switch {
	case total > 0:
		fmt.Fprint(out, c.renderRow(widths, mapSlice(header, c.paintDim)))
	case filter.isExact:
		fmt.Fprintln(out, spelling.Printable(filter.plate)+phrase.NotInLot)
	case filter.plate != "":
		fmt.Fprintln(out, phrase.NoPlateBegins+spelling.Printable(filter.plate))
	}
	now := time.Now()
	for i, v := range filter.vehicles(r) {
		if i == filter.limit {
			fmt.Fprintf(out, " and %d more\n", total-i)
			return
		}
		since := formatClockTime(v.Since, now) + "  " + formatAge(now.Sub(v.Since))
		for _, o := range v.Conflicts {
			since += c.paintWarning(fmt.Sprintf("  also gate %d on %s, %s", o.Gate, o.Node, formatClockTime(o.Since, now)))
		}
		fmt.Fprint(out, c.renderRow(widths, []string{string(v.Plate), strconv.Itoa(int(v.Gate)), c.paintNode(v.Node), since}))
	}
}

// digestTimeout is short so that an unreachable peer doesn't hold up "read".
const digestTimeout = 50 * time.Millisecond

// compareDigests describes how the peers that reply within digestTimeout compare with this replica. If none does, it
// lists the failed nodes too, since they may still be running across a partition.
func (c *call) compareDigests() []string {
	ctx, cancel := context.WithTimeout(c.ctx, digestTimeout)
	defer cancel()
	others := c.node.CompareDigests(ctx)
	if len(others.Same)+len(others.Differ) == 0 {
		others.NoAnswer = slices.Concat(others.NoAnswer, membersWith(c.node, member.Failed))
		slices.Sort(others.NoAnswer)
	}
	return c.describeComparison(others)
}

// describeComparison returns one phrase per outcome, such as "same on larry" or "differs on gary moe".
func (c *call) describeComparison(others node.Comparison) (parts []string) {
	add := func(lead string, names []string) {
		if len(names) > 0 {
			parts = append(parts, lead+" "+strings.Join(mapSlice(names, c.paintNode), " "))
		}
	}
	add(phrase.SameOn, others.Same)
	hasSameVehicles := func(name string) bool { return slices.Contains(others.SameVehicles, name) }
	add(c.paintWarning("differs on"), slices.DeleteFunc(slices.Clone(others.Differ), hasSameVehicles))
	add("same vehicles on", others.SameVehicles)
	add(c.paintWarning(phrase.NoAnswerFrom), others.NoAnswer)
	return parts
}

// writeReading streams the JSON answer of "read". See readingStream for the decoder.
func writeReading(out io.Writer, name string, r node.Reading, filter vehicleFilter) {
	lotfile.WriteList(out, readingDocument(name, r), "", timestampLayout, func(yield func(lot.Vehicle) bool) {
		for i, v := range filter.vehicles(r) {
			if i == filter.limit || !yield(v) {
				return
			}
		}
	})
	fmt.Fprintln(out, "}")
}

// readingDocument returns the answer of "read" with an empty list of vehicles.
func readingDocument(name string, r node.Reading) object {
	o := object{
		{"node", name},
		{"ledger", r.Ledger},
		{"digest", digestHex(r.Digest)},
		{"spaces", spacesDocument(r.Spaces)},
	}
	if r.Ledger == node.RaftLedger {
		o = append(o, field{"age_seconds", r.Age.Seconds()})
	}
	return append(o, field{"vehicles", []lot.Vehicle{}})
}
