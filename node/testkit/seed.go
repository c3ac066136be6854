package testkit

import (
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// fixedSeed keeps a plain "go test" reproducible.
const fixedSeed = 1

// Seed logs and returns the seed for a randomized test. Set PARKING_TEST_SEED to a number, or to "new" for a random seed.
// The default is random with -tags long and fixed otherwise.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := chooseSeed()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("PARKING_TEST_SEED=%d", seed)
	return seed
}

// SeedFrom returns flagValue if it is nonzero, and otherwise calls [Seed].
func SeedFrom(t testing.TB, flagValue uint64) uint64 {
	t.Helper()
	if flagValue != 0 {
		return flagValue
	}
	return Seed(t)
}

// SeedRapid seeds pgregory.net/rapid by the same rules as [Seed]. -rapid.seed and RAPID_SEED take precedence. Call it from
// TestMain.
func SeedRapid() {
	seed, err := chooseSeed()
	if err == nil && os.Getenv("RAPID_SEED") == "" && !wantsNewSeed() { // left alone, rapid picks a new seed per check
		err = flag.Set("rapid.seed", strconv.FormatUint(seed, 10))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func wantsNewSeed() bool {
	named := os.Getenv("PARKING_TEST_SEED")
	if named == "" {
		return Long
	}
	return named == "new"
}

func chooseSeed() (uint64, error) {
	named := os.Getenv("PARKING_TEST_SEED")
	switch {
	case wantsNewSeed():
		return 1 + rand.Uint64N(1e9), nil // short enough to type
	case named == "":
		return fixedSeed, nil
	}
	seed, err := strconv.ParseUint(named, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("PARKING_TEST_SEED is %q; set it to a number, or to new", named)
	}
	return seed, nil
}
