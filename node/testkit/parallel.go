package testkit

import (
	"flag"
	"strconv"
)

// SetParallel changes the default for -parallel from GOMAXPROCS to n. Call it from TestMain if the tests mostly wait.
func SetParallel(n int) {
	if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil {
		panic(err)
	}
}
