package page

import (
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"testing"

	"parking/node/lab/testkit"
)

// oldestNode is the oldest major version of Node that has all functions that the page uses.
const oldestNode = 20

// The modules of the live page pass their tests, which are in static/tests. You can also run these tests without Go, or
// only some of them:
//
//	node --test repl/lab/page/static/tests/*.test.js
//	node --test-name-pattern=wheel repl/lab/page/static/tests/page.test.js
//
// Some tests compare what the page shows with files beside them. After a change to the texts or to the diagram, this
// command writes these files again. Then check the difference:
//
//	UPDATE=1 node --test repl/lab/page/static/tests/*.test.js
func TestModules(t *testing.T) {
	testkit.NeedsLong(t, "runs the JavaScript of the live page")
	t.Parallel()
	version, err := exec.Command("node", "--version").Output()
	var major int
	if _, scanErr := fmt.Sscanf(string(version), "v%d.", &major); err != nil || scanErr != nil || major < oldestNode {
		t.Skipf("the modules of the page need Node %d or newer (Debian: nodejs), and this computer has %q (%v)", oldestNode, version, err)
	}
	tests, err := filepath.Glob("static/tests/*.test.js")
	if err != nil || len(tests) == 0 {
		t.Fatalf("there are no tests of the modules: %v", err)
	}
	if out, err := exec.Command("node", append([]string{"--test", "--test-reporter=spec"}, tests...)...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// The program contains the files of the page, but not their tests.
func TestProgramContainsNoTests(t *testing.T) {
	t.Parallel()
	if _, err := fs.Stat(static, "static/page.js"); err != nil {
		t.Error(err)
	}
	if tests, err := fs.Glob(static, "static/tests/*"); err != nil || len(tests) > 0 {
		t.Errorf("the program contains %v, %v", tests, err)
	}
}
