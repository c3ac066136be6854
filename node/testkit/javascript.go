package testkit

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// oldestNode is the major version of Node.js that the project requires. Keep it in step with .ci/lib.sh.
const oldestNode = 26

// RunJavaScript runs test files with "node --test", in [Env] plus env. A numeric PARKING_TEST_SEED is passed as SEED. The
// test is skipped if Node.js is missing or too old.
func RunJavaScript(t testing.TB, files []string, env ...string) {
	t.Helper()
	// Find the real binary: PATH may hold a version manager's shim, which needs the user's environment.
	found, err := exec.Command("node", "-p", "parseInt(process.versions.node) + ' ' + process.execPath").Output()
	version, node, _ := strings.Cut(strings.TrimSpace(string(found)), " ")
	if major, _ := strconv.Atoi(version); major < oldestNode {
		what := fmt.Sprintf("Node %d or newer", oldestNode)
		Needs(t, what, cmp.Or(err, errors.New("this is Node "+version)))
	}
	c := exec.Command(node, append([]string{"--test", "--test-reporter=spec"}, files...)...)
	c.Env = Env(t, env...)
	if seed := os.Getenv("PARKING_TEST_SEED"); seed != "" && !wantsNewSeed() {
		c.Env = append(c.Env, "SEED="+seed)
	}
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
