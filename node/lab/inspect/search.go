package inspect

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/lot/crdt"
)

// maxSearch caps the plates that Search scans.
const maxSearch = 1 << 16

// Search returns up to limit vehicles whose plates start with prefix, ignoring case, sorted by plate. Completion calls it
// on every keystroke, so it scans only part of a very large lot. An exact match is always considered.
func (i *Inspector) Search(prefix string, limit int) (found []lot.Vehicle) {
	i.cfg.Replica.View(func(d *crdt.Document) {
		var plates []lot.Plate
		compared := 0
		for p := range d.Plates() {
			compared++
			if compared > maxSearch {
				break
			}
			if len(p) >= len(prefix) && strings.EqualFold(string(p[:len(prefix)]), prefix) {
				plates = append(plates, p)
			}
		}
		if exact := lot.Plate(prefix); !slices.Contains(plates, exact) {
			plates = append(plates, exact)
		}
		slices.Sort(plates)
		for _, p := range plates {
			if v, in := d.Vehicle(p); in && len(found) < limit {
				found = append(found, v)
			}
		}
	})
	return found
}
