//go:build long

package e2e

import (
	"os"
	"os/exec"
	"testing"
)

// The first page of the site tells a story.
func testSiteStory(t *testing.T, dir string) {
	t.Run("recording", func(t *testing.T) {
		if _, err := exec.LookPath("node"); err != nil {
			t.Skip("Node is missing (Debian: nodejs)")
		}
		c := exec.Command("node", "--test", "--test-reporter=spec", "scripts/e2e/testdata/story.test.mjs")
		c.Env = append(os.Environ(), "SITE="+dir)
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
