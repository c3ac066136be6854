package crdt

import (
	"slices"

	"parking/lot"
)

// A Trace is everything that a document knows about one entry or exit.
type Trace struct {
	Mutation // if Told is false, only Dot, Plate and Kind are set

	Told bool  // the full mutation is known, rather than just a dot that another mutation superseded
	Seen bool  // the dot is in the causal context
	Live bool  // the entry is still in the lot
	By   []Dot // the mutations that superseded this one
}

// Traces returns the known entries and exits of plate p in ascending order of rank, so the last live entry is the
// winner. isComplete is false if traces may be missing because the log doesn't hold every mutation seen. Traces
// scans the entire log, so it is slow.
func (d *Document) Traces(p lot.Plate) (all []Trace, isComplete bool) {
	index := make(map[Dot]int) // position in all
	add := func(t Trace) {
		if _, ok := index[t.Dot]; !ok {
			index[t.Dot] = len(all)
			all = append(all, t)
		}
	}
	isTraced := func(dot Dot) bool {
		_, ok := index[dot]
		return ok
	}
	var plateless []*Mutation // exits that arrived before their entries, and so have no plate
	for m := range d.log.all {
		switch {
		case m.Kind == Register:
		case m.Plate == p:
			add(Trace{Mutation: *m, Told: true, Seen: true, Live: d.entries.find(m.Dot) != 0})
		case m.Plate == "":
			plateless = append(plateless, m)
		}
	}
	for n := range d.entries.withPlate(p) {
		add(Trace{Mutation: d.entries.mutation(n), Told: true, Seen: true, Live: true})
	}
	for i := 0; i < len(all); i++ { // range would miss the traces that the loop appends
		for _, s := range all[i].Supersedes {
			add(Trace{Mutation: Mutation{Dot: s, Kind: Entry, Plate: p}, Seen: d.seen.Contains(s)})
		}
		if i < len(all)-1 {
			continue
		}
		// At the end of the list, add the plateless exits that supersede any dot traced so far.
		plateless = slices.DeleteFunc(plateless, func(m *Mutation) bool {
			isOfPlate := slices.ContainsFunc(m.Supersedes, isTraced)
			if isOfPlate {
				exit := *m
				exit.Plate = p
				add(Trace{Mutation: exit, Told: true, Seen: true})
			}
			return isOfPlate
		})
	}
	for _, t := range all {
		for _, s := range t.Supersedes {
			by := &all[index[s]].By
			*by = append(*by, t.Dot)
		}
	}
	sortTraces(all, index)
	seen := uint64(0)
	for _, seqs := range d.seen.seqs {
		seen += seqs.Size()
	}
	return all, uint64(d.log.size) == seen
}

// sortTraces sorts traces by rank. A trace whose mutation is unknown has no stamp, so it is placed just before the
// earliest mutation that superseded it.
func sortTraces(all []Trace, index map[Dot]int) {
	stamps := make(map[Dot]Stamp, len(all))
	for _, t := range all {
		stamps[t.Dot] = t.Stamp
		if t.Told {
			continue
		}
		for i, by := range t.By {
			if s := all[index[by]].Stamp; i == 0 || s <= stamps[t.Dot] {
				stamps[t.Dot] = max(s, 1) - 1
			}
		}
	}
	byRank := func(a, b Dot) int { return compareRank(stamps[a], a, stamps[b], b) }
	slices.SortStableFunc(all, func(a, b Trace) int { return byRank(a.Dot, b.Dot) })
	for _, t := range all {
		slices.SortFunc(t.By, byRank)
	}
}

// PlatesOf maps the dots of entries to their plates, or to "" if the plate is no longer known. It scans the entire log.
func (d *Document) PlatesOf(dots []Dot) map[Dot]lot.Plate {
	plates := make(map[Dot]lot.Plate, len(dots))
	if len(dots) == 0 {
		return plates
	}
	for _, dot := range dots {
		plates[dot] = ""
		if n := d.entries.find(dot); n != 0 {
			plates[dot] = d.entries.plate(n)
		}
	}
	for m := range d.log.all {
		if m.Kind == Register || m.Plate == "" {
			continue
		}
		set := func(dot Dot) {
			if _, ok := plates[dot]; ok {
				plates[dot] = m.Plate
			}
		}
		set(m.Dot)
		for _, dot := range m.Supersedes {
			set(dot)
		}
	}
	return plates
}

// Supersession maps each of the given dots to a mutation that superseded it. Dots are omitted if the log has no such
// mutation. It scans the entire log.
func (d *Document) Supersession(dots []Dot) map[Dot]Mutation {
	by := make(map[Dot]Mutation, len(dots))
	if len(dots) == 0 {
		return by
	}
	var wanted dotSet
	for _, dot := range dots {
		wanted.add(dot)
	}
	for m := range d.log.all {
		for _, s := range m.Supersedes {
			if wanted.has(s) {
				by[s] = *m
			}
		}
	}
	return by
}

// Exits calls f for each logged exit that a peer with version v is missing and that supersedes an entry the peer has
// seen. It scans the entire log.
func (d *Document) Exits(v Version, f func(Mutation)) {
	for m := range d.log.all {
		if m.Kind == Exit && !v.Contains(m.Dot) && slices.ContainsFunc(m.Supersedes, v.Contains) {
			f(*m)
		}
	}
}
