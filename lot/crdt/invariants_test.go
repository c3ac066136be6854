package crdt

import (
	"fmt"

	"parking/lot"
)

// violation describes the first broken invariant that it finds in d, or returns "" if they all hold.
func violation(d *Document) string {
	var live, all hashSum
	dots := make(map[Dot]struct{})
	value := func(dot Dot) string {
		if _, twice := dots[dot]; twice {
			return fmt.Sprintf("%v is live twice", dot)
		}
		if !d.seen.Contains(dot) {
			return fmt.Sprintf("%v is live and was never seen", dot)
		}
		dots[dot] = struct{}{}
		all.add(factHash(tagLive, dot))
		return ""
	}
	for _, r := range d.entries.all {
		if why := value(d.entries.dot(r)); why != "" {
			return why
		}
	}
	if why := entriesViolation(d.entries); why != "" {
		return why
	}
	keys := 0
	for key, siblings := range d.registers {
		if len(siblings) == 0 {
			return "register " + key + " has no value"
		}
		for _, s := range siblings {
			if why := value(s.Dot); why != "" {
				return why
			}
			if d.keys[s.Dot] != key {
				return fmt.Sprintf("%v is of %s, not of %q", s.Dot, key, d.keys[s.Dot])
			}
			live.add(factHash(tagLive, s.Dot))
			keys++
		}
	}
	if keys != len(d.keys) {
		return fmt.Sprintf("%d register values have a key, %d live", len(d.keys), keys)
	}
	for dot := range d.early {
		if d.seen.Contains(dot) {
			return fmt.Sprintf("%v was seen and is still an early removal", dot)
		}
		live.add(factHash(tagEarly, dot))
		all.add(factHash(tagEarly, dot))
	}
	var seen hashSum
	for rep, s := range d.seen.seqs {
		if len(s) == 0 {
			return fmt.Sprintf("%v is known, and nothing of it was seen", rep)
		}
		last := uint64(0)
		for i, x := range s {
			switch {
			case x.First > x.Last || x.First <= last+min(last, 1):
				return fmt.Sprintf("the spans of %v are %v", rep, s)
			case i == 0 && x.First == 1:
				seen.add(factHash(tagVector, Dot{rep, x.Last}))
			default:
				for seq := x.First; seq <= x.Last; seq++ {
					seen.add(factHash(tagCloud, Dot{rep, seq}))
				}
			}
			last = x.Last
		}
	}
	if d.registerHash != live || d.seenHash != seen {
		return "a sum is not the sum from scratch"
	}
	all.add(seen)
	if d.Digest() != all.digest() {
		return "the digest is not the digest from scratch"
	}
	return logViolation(d)
}

func entriesViolation(e *entries) string {
	plates := make(map[lot.Plate]bool)
	var live hashSum
	count, long := 0, 0
	for n, r := range e.all {
		p, dot := e.plate(n), e.dot(r)
		if e.find(dot) != n {
			return fmt.Sprintf("%v is not found by its dot", dot)
		}
		chained := false
		for at := e.byHash[e.hash(p)]; at != 0; at = e.at(at).next {
			chained = chained || at == n
		}
		if !chained || !e.hasPlate(n, p) {
			return fmt.Sprintf("%v of %q is not found by its plate", dot, p)
		}
		if len(p) > len(r.plate) {
			long++
		}
		plates[p] = true
		live.add(factHash(tagLive, dot))
		count++
	}
	free := 0
	for n := e.firstFree; n != 0; n = e.at(n).next {
		if free++; e.at(n).seqGate != 0 {
			return fmt.Sprintf("record %d lives and is free", n)
		}
	}
	if count != e.count || count+free != int(e.highWater) {
		return fmt.Sprintf("%d records live and %d are free, of %d; counted are %d", count, free, e.highWater, e.count)
	}
	if len(plates) != e.plateCount || long != len(e.longPlates) || live != e.liveHash {
		return fmt.Sprintf("%d plates, not %d; %d of them long, not %d; or the sum is wrong", e.plateCount, len(plates), len(e.longPlates), long)
	}
	for hash, n := range e.byHash {
		if n == 0 || e.at(n).seqGate == 0 || e.hash(e.plate(n)) != hash {
			return fmt.Sprintf("hash %x leads to record %d", hash, n)
		}
	}
	for _, page := range e.byDot.blocks {
		for _, n := range page {
			if n != 0 {
				count--
			}
		}
	}
	if count != 0 {
		return fmt.Sprintf("%d records more than dots", count)
	}
	return ""
}

func logViolation(d *Document) string {
	for place := range d.log.size {
		if dot := d.log.at(place).Dot; int(d.log.index.find(dot)) != place+1 || !d.seen.Contains(dot) {
			return fmt.Sprintf("the log has %v at %d, and its index says %d", dot, place, int(d.log.index.find(dot))-1)
		}
	}
	indexed := 0
	for _, numbers := range d.log.index.blocks {
		for _, n := range numbers {
			if n != 0 {
				indexed++
			}
		}
	}
	if size := d.log.size; indexed != size || size > d.log.cap {
		return fmt.Sprintf("the log has %d mutations, %d in its index, and may have %d", size, indexed, d.log.cap)
	}
	return ""
}

// verify fails the test unless d satisfies its invariants and matches m.
func verify(t failer, d *Document, m model) {
	t.Helper()
	if why := violation(d); why != "" {
		t.Fatalf("%v is broken: %s", d.Self(), why)
	}
	if why := documentDiff(d, m); why != "" {
		t.Fatalf("%v differs from the model: %s", d.Self(), why)
	}
	superseded := m.superseded()
	early := 0
	for dot := range superseded {
		if !m.has(dot) {
			early++
			if _, ok := d.early[dot]; !ok {
				t.Fatalf("%v forgot the early removal of %v", d.Self(), dot)
			}
		}
	}
	if len(d.early) != early {
		t.Fatalf("%v keeps %d early removals, not %d", d.Self(), len(d.early), early)
	}
}

func checkInvariants(t failer, d *Document) {
	t.Helper()
	if why := violation(d); why != "" {
		t.Fatalf("%v is broken: %s", d.Self(), why)
	}
}

// A failer is a testing.T or a rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}
