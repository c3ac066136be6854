package lot

import (
	"strings"
	"testing"
)

func TestFreeName(t *testing.T) {
	for taken, want := range map[string]string{
		"":                                  "larry",
		"gary larry":                        "harry",
		strings.Join(defaultNames, " "):     "node-11",
		strings.Join(defaultNames[1:], " "): "larry",
		"node-11 " + strings.Join(defaultNames, " "): "node-12",
	} {
		if got := FreeName(strings.Fields(taken)); got != want {
			t.Errorf("after %q: %s, want %s", taken, got, want)
		}
	}
}
