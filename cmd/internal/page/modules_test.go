package page

import (
	"io/fs"
	"path/filepath"
	"testing"

	"parking/node/testkit"
)

// TestModules runs the live page's JavaScript tests. You can also run all or some of them without Go:
//
//	node --test cmd/internal/page/static/tests/*.test.js
//	node --test-name-pattern=wheel cmd/internal/page/static/tests/page.test.js
//
// Some use golden files. After changing the page's text or diagram, regenerate those and review the diff:
//
//	UPDATE=1 node --test cmd/internal/page/static/tests/*.test.js
func TestModules(t *testing.T) {
	testkit.NeedsLong(t, "runs the JavaScript of the live page")
	t.Parallel()
	tests, err := filepath.Glob("static/tests/*.test.js")
	if err != nil || len(tests) == 0 {
		t.Fatalf("there are no tests of the modules: %v", err)
	}
	testkit.RunJavaScript(t, tests)
}

func TestProgramContainsNoTests(t *testing.T) {
	t.Parallel()
	if _, err := fs.Stat(static, "static/page.js"); err != nil {
		t.Error(err)
	}
	if tests, err := fs.Glob(static, "static/tests/*"); err != nil || len(tests) > 0 {
		t.Errorf("the program contains %v, %v", tests, err)
	}
}
