package lot

import (
	"fmt"
	"slices"
)

// defaultNames are the default names. If the user chooses no name for a node, the node takes the first one that is free.
var defaultNames = []string{"larry", "gary", "harry", "moe", "curly", "shemp", "barry", "jerry", "perry", "terry"}

// FreeName returns the default name for a new node: the first of defaultNames that is not in taken. If all of them are
// taken, it returns a name with a number.
func FreeName(taken []string) string {
	for i := 0; ; i++ {
		name := fmt.Sprintf("node-%d", i+1)
		if i < len(defaultNames) {
			name = defaultNames[i]
		}
		if !slices.Contains(taken, name) {
			return name
		}
	}
}
