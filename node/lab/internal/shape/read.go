package shape

import (
	"strings"

	"parking/node/lab/history"
)

// An Index holds the recorded shapes of a session's faults, by ID.
type Index map[uint64]Shape

// NewIndex collects the valid shapes in histories. Every node records the same shape for a fault, so one copy serves
// all histories, including those that have none.
func NewIndex(histories []history.History) Index {
	index := make(Index)
	for _, h := range histories {
		var d decoder
		for _, r := range h.Records.All() {
			isComplete := d.next(r)
			if isComplete && d.shape.Kind != Heal {
				index[d.id] = d.shape
			}
		}
	}
	return index
}

// Find returns the shape of fault id. If no node recorded one, it falls back on the description from a history.
func (x Index) Find(id uint64, description string) Shape {
	if s, ok := x[id]; ok {
		return s
	}
	if mayBeTruncated(description) {
		return Shape{Kind: Unknown, IsParsed: true, IsTruncated: true}
	}
	return Parse(description)
}

// Typed is like [history.TypedFaultIn], but also accepts a truncated record if its fault has a shape.
func (x Index) Typed(r *history.Record) (id uint64, command string, ok bool) {
	id, command, ok = typedIn(r)
	_, hasShape := x[id]
	return id, command, ok && (hasShape || !mayBeTruncated(r.Text))
}

// typedIn parses a [history.TypedFault] record, even if its command is truncated.
func typedIn(r *history.Record) (id uint64, command string, ok bool) {
	start := r.Text[:min(len(r.Text), maxText-1)]
	return history.TypedFaultIn(&history.Record{Kind: r.Kind, Text: start})
}

// A HealReader finds the heals in one history. Heals have no IDs, so each one's shape precedes its [history.TypedFault]
// record. The zero value is ready to use.
type HealReader struct {
	decoder decoder
	pending Shape
}

// Next must be called with each [history.Member] record in turn. If r is a typed heal, it returns the heal's shape.
func (h *HealReader) Next(r *history.Record) (s Shape, isHeal bool) {
	if isComplete := h.decoder.next(r); isComplete {
		h.pending = h.decoder.shape
	}
	id, command, ok := typedIn(r)
	if !ok || id != 0 {
		return Shape{}, false
	}
	s = h.pending
	h.pending = Shape{}
	switch {
	case s.Kind == Heal:
		return s, true
	case mayBeTruncated(r.Text):
		return Shape{Kind: Heal, IsParsed: true, IsTruncated: true}, true
	}
	return Shape{Kind: Heal, Targets: strings.Fields(strings.TrimPrefix(command, "heal")), IsParsed: true}, true
}
