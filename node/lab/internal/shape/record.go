package shape

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parking/lot"
	"parking/node/lab/fault"
	"parking/node/lab/history"
)

// The format is permanent, and documented with the other records in package [history].
const (
	recordPrefix   = "alive, shape "
	maxText        = 200 // a history truncates longer texts
	namesPerRecord = 4   // five names of the maximum length wouldn't fit
)

// Records returns the records that store s for fault id, or for the next heal if id is 0. They must not be interleaved
// with those of another shape.
func (s Shape) Records(self lot.Host, id uint64) (records []history.Record) {
	var items []string
	for i, side := range s.Sides {
		for names := range slices.Chunk(side, namesPerRecord) {
			items = append(items, fmt.Sprintf("side %d %s", i+1, strings.Join(names, " ")))
		}
	}
	for _, l := range s.Links {
		items = append(items, "link "+l.String())
	}
	for _, target := range s.Targets {
		items = append(items, "target "+target)
	}
	header := fmt.Sprintf("kind %s %d", s.Kind, len(items))
	if s.IsKept {
		header += " keep"
	}
	for _, text := range append([]string{header}, items...) {
		records = append(records, history.Record{Kind: history.Member, Host: self, Text: fmt.Sprintf("%s%d %s", recordPrefix, id, text)})
	}
	return records
}

func mayBeTruncated(text string) bool { return len(text) >= maxText }

// A decoder reads the shapes in one history. The zero value is ready to use.
type decoder struct {
	id      uint64
	shape   Shape
	missing int // items still expected; 0 between shapes, and after an invalid record
}

// next consumes a record, and reports whether it completes a valid shape. If so, the result is in d.id and d.shape.
func (d *decoder) next(r *history.Record) bool {
	text, ok := strings.CutPrefix(r.Text, recordPrefix)
	if !ok || r.Kind != history.Member {
		return false
	}
	number, text, _ := strings.Cut(text, " ")
	word, args, _ := strings.Cut(text, " ")
	id, err := strconv.ParseUint(number, 10, 64)
	switch {
	case err != nil || mayBeTruncated(r.Text):
		ok = false
	case word == "kind":
		ok = d.begin(id, args)
	case id != d.id || d.missing == 0:
		ok = false
	default:
		ok = d.shape.addItem(word, args)
		d.missing--
	}
	if !ok {
		*d = decoder{}
	}
	return ok && d.missing == 0 && d.shape.isValid()
}

// begin starts a new shape, and reports whether its header is well formed.
func (d *decoder) begin(id uint64, header string) bool {
	header, isKept := strings.CutSuffix(header, " keep")
	kind, number, _ := strings.Cut(header, " ")
	count, err := strconv.Atoi(number)
	*d = decoder{id: id, shape: Shape{Kind: Kind(kind), IsKept: isKept}, missing: count}
	isHeal := d.shape.Kind == Heal
	return err == nil && count >= 0 && isHeal == (id == 0)
}

// addItem adds a record's content to s, and reports whether it is well formed and belongs to that kind of shape.
func (s *Shape) addItem(word, args string) bool {
	switch s.Kind {
	case LinkFault:
		l, ok := parseLink(args)
		s.Links = append(s.Links, l)
		return word == "link" && ok
	case Heal:
		s.Targets = append(s.Targets, args)
		l := splitLink(args)
		isLink := fault.ValidEnd(l.From) && fault.ValidEnd(l.To)
		return word == "target" && (lot.ValidName(args) || isLink)
	}
	number, args, _ := strings.Cut(args, " ")
	names := strings.Split(args, " ")
	switch count := len(s.Sides); {
	case number == strconv.Itoa(count+1):
		s.Sides = append(s.Sides, names)
	case number == strconv.Itoa(count) && count > 0:
		s.Sides[count-1] = append(s.Sides[count-1], names...)
	default:
		return false
	}
	return word == "side" && areValidNames(names...)
}

// isValid reports whether a decoded shape is consistent as a whole.
func (s Shape) isValid() bool {
	names := slices.Concat(s.Sides...)
	slices.Sort(names)
	if len(slices.Compact(names)) < len(names) {
		return false
	}
	startsWithOneNode := len(s.Sides) > 0 && len(s.Sides[0]) == 1
	switch s.Kind {
	case Partition:
		return len(s.Sides) >= 2
	case Isolation:
		return startsWithOneNode && len(s.Sides) == 2
	case Pause:
		return startsWithOneNode && len(s.Sides) <= 2
	case LinkFault:
		return len(s.Links) > 0
	}
	return s.Kind == Heal
}

// parseLink is the inverse of [Link.String].
func parseLink(text string) (l Link, ok bool) {
	ends, words, _ := strings.Cut(text, " ")
	l = splitLink(ends)
	l.Words = words
	l.Effect, ok = parseEffect(words)
	return l, ok && l.From != l.To && areValidNames(l.From, l.To)
}

func areValidNames(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !lot.ValidName(name) })
}
