package core

import (
	"unicode"

	"golang.org/x/text/unicode/rangetable"

	"parking/lot"
)

// sharedCharacters holds the characters that every release knows. [lot.CheckPlate] uses the Unicode tables of whichever
// Go built the program, and a node drops any change whose plate it considers invalid. So a newer character would cost a
// mixed cluster the vehicle.
var sharedCharacters = rangetable.Assigned("15.0.0")

// checkNewPlates refuses plates that some release would drop. A vehicle that is already in the lot is exempt, so that
// it can leave. It may have come from a file, or from an earlier release that was built with a newer Go.
func (n *Node) checkNewPlates(moves []lot.Movement) error {
	for _, m := range moves {
		for _, r := range string(m.Plate) {
			if unicode.Is(sharedCharacters, r) {
				continue
			}
			if _, in := n.Replica.Vehicle(m.Plate); !in {
				return lot.Refuse(lot.Usage,
					"the plate has the unprintable character %U; it has 1 to %d printable ones from Unicode 15 or earlier", r, lot.MaxPlate)
			}
		}
	}
	return nil
}
