package page

import (
	"io/fs"
	"path/filepath"
	"testing"

	"parking/node/lab/testkit"
)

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
	tests, err := filepath.Glob("static/tests/*.test.js")
	if err != nil || len(tests) == 0 {
		t.Fatalf("there are no tests of the modules: %v", err)
	}
	testkit.RunJavaScript(t, tests)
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
