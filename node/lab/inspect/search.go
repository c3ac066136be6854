package inspect

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/lot/crdt"
)

// maxSearch limits the number of plates that Search compares with the prefix.
const maxSearch = 1 << 16

// Search returns up to limit vehicles whose plates begin with prefix in any letter case, sorted by plate.
// Prompts call Search after each key press, so it must be fast: in a very large lot it compares only some plates.
// It always finds the plate that is equal to prefix.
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
