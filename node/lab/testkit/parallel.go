package testkit

import (
	"flag"
	"strconv"
)

// SetParallel lets n tests run at once, unless the flag -parallel says otherwise. The TestMain of tests that mostly wait
// calls it, because the default is only the number of processors.
func SetParallel(n int) {
	if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil {
		panic(err)
	}
}
