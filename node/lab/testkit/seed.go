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

// fixedSeed keeps luck out of go test ./... .
const fixedSeed = 1

// Seed returns the seed of a random test, and logs it. PARKING_TEST_SEED names a seed, or asks for a "new" one. Without
// it, the seed is new with -tags long, and fixed otherwise.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := chooseSeed()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("PARKING_TEST_SEED=%d", seed)
	return seed
}

// SeedFrom returns the value of a test's own flag, or [Seed] if it is 0.
func SeedFrom(t testing.TB, flagValue uint64) uint64 {
	t.Helper()
	if flagValue != 0 {
		return flagValue
	}
	return Seed(t)
}

// SeedRapid chooses the seed of pgregory.net/rapid as [Seed] does, unless -rapid.seed or RAPID_SEED names one. The TestMain
// of each package with such tests calls it.
func SeedRapid() {
	seed, err := chooseSeed()
	if err == nil && os.Getenv("RAPID_SEED") == "" && !wantsNewSeed() { // by itself, rapid takes a new one for each check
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
