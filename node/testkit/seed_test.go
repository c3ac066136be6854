package testkit

import "testing"

func TestSeed(t *testing.T) {
	for value, wantsNew := range map[string]bool{"": Long, "new": true, "77": false} {
		t.Setenv("PARKING_TEST_SEED", value)
		a, b, c := Seed(t), Seed(t), SeedFrom(t, 0)
		if isNew := a != b || b != c; isNew != wantsNew || value == "77" && a != 77 {
			t.Errorf("with %q, the seeds are %d, %d and %d", value, a, b, c)
		}
		if got := SeedFrom(t, 5); got != 5 {
			t.Errorf("with %q, the flag 5 gives the seed %d", value, got)
		}
	}
	t.Setenv("PARKING_TEST_SEED", "7x")
	if seed, err := chooseSeed(); err == nil {
		t.Errorf("a typing mistake gives the seed %d", seed)
	}
}
