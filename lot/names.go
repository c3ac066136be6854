package lot

import (
	"fmt"
	"slices"
)

var defaultNames = []string{"larry", "gary", "harry", "moe", "curly", "shemp", "barry", "jerry", "perry", "terry"}

// FreeName picks a name for a node that wasn't given one. It returns the first of larry, gary, harry and so on that
// isn't taken, and falls back to numbered names such as node-11.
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
