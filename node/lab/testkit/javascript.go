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

// oldestNode is the oldest major version of Node that has all functions that the pages use.
const oldestNode = 20

// RunJavaScript runs files of JavaScript tests in Node, with [Env] and the assignments in env. The files get
// a number in PARKING_TEST_SEED as SEED. Without Node, the test skips itself.
func RunJavaScript(t testing.TB, files []string, env ...string) {
	t.Helper()
	// The node in PATH may be the shim of a version manager, which works only in the user's environment.
	found, err := exec.Command("node", "-p", "parseInt(process.versions.node) + ' ' + process.execPath").Output()
	version, node, _ := strings.Cut(strings.TrimSpace(string(found)), " ")
	if major, _ := strconv.Atoi(version); major < oldestNode {
		what := fmt.Sprintf("Node %d or newer (Debian: nodejs)", oldestNode)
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
