package bench

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Each line replaces the one before, and no line remains, also after an error.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		broken := errors.New("broken")
		err := (&trial{cfg: &Config{Progress: &screen}}).repeatWithProgress("start", 4, func(i int) error {
			time.Sleep(2 * time.Second)
			if i == 2 {
				return broken
			}
			return nil
		})
		want := `
start   0% |                              |
start  25% |███████                       | 6s left
start  50% |███████████████               | 4s left
`
		if got := strings.ReplaceAll(screen.String(), "\r\x1b[K", "\n"); got != want || !errors.Is(err, broken) {
			t.Errorf("%v, after these lines:%s", err, got)
		}
	})
}
