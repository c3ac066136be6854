package tab

import (
	"testing"

	"parking/node"
)

func TestNumericFlagsAreDecimal(t *testing.T) {
	cfg := node.DefaultConfig()
	cfg.Name = "larry"

	_, err := parseFlags(&cfg, []string{"--spaces", "050"})

	if err != nil || cfg.Spaces.Value != 50 {
		t.Errorf("--spaces 050: got %d spaces, %v; want 50", cfg.Spaces.Value, err)
	}
}
