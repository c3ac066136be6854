package cookie

import (
	"fmt"
	"io"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// TestMain lets tests re-execute the binary to load or replace a cookie file in a child process. A loading child first
// waits for EOF on stdin, so that several can be released together.
func TestMain(m *testing.M) {
	if path := os.Getenv("COOKIE_TEST_LOAD"); path != "" {
		io.Copy(io.Discard, os.Stdin)
		cookie, made, err := Load(path)
		fmt.Println(cookie, made, err)
		return
	}
	if path := os.Getenv("COOKIE_TEST_REPLACE"); path != "" {
		if err := Replace(path, "old", "new"); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}
