package bench

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The progress bar must redraw in place without escape codes, and be erased at the end, even after an error.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		broken := errors.New("broken")
		err := (&trial{cfg: &Config{Progress: &screen}}).repeatWithProgress("start", 4, func(i int) error {
			time.Sleep(4 * time.Second)
			if i == 2 {
				return broken
			}
			return nil
		})
		want := "\rstart   0% |                              |" +
			"\rstart  25% |███████                       | 12s left" +
			"\rstart  50% |███████████████               | 8s left " +
			"\r                                                      \r"
		if got := screen.String(); got != want || !errors.Is(err, broken) {
			t.Errorf("%v, after %q", err, got)
		}
	})
}
