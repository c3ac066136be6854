package crdt

import (
	"slices"
	"strings"

	"parking/lot"
)

// Search returns the plates that begin with prefix, ignoring case, in sorted order. Beyond limit, it adds only the lowest
// and the highest match, so the result has the same common prefix as all matches. Completion calls it on every
// keystroke, so it neither sorts nor copies the rest.
func (s Snapshot) Search(prefix string, limit int) (plates []lot.Plate) {
	var lowest, highest []byte
	for n, r := range s.entries.all {
		p := string(r.inlinePlate()) // unlike entries.plate, this copy stays on the stack
		if p == "" {
			p = string(s.entries.longPlates[n])
		}
		if len(p) < len(prefix) || !strings.EqualFold(p[:len(prefix)], prefix) {
			continue
		}
		if len(plates) < limit {
			plates = append(plates, s.entries.plate(n))
		}
		if lowest == nil || p < string(lowest) {
			lowest = append(lowest[:0], p...)
		}
		if p > string(highest) {
			highest = append(highest[:0], p...)
		}
	}
	if lowest != nil {
		plates = append(plates, lot.Plate(lowest), lot.Plate(highest))
	}
	slices.Sort(plates)
	return slices.Compact(plates)
}
