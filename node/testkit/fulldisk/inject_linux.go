package fulldisk

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"
)

// dirEnv is the environment variable that passes Inject's directory to the child process.
const dirEnv = "TEST_DIRECTORY"

// Inject re-executes the test under strace, which injects f, and calls test there with an empty directory. The test
// fails unless each call in f.Calls was made to fail at least once. It is skipped if strace is unavailable.
func Inject(t *testing.T, f Fault, test func(dir string)) {
	t.Helper()
	if os.Getenv(testEnv) == t.Name() {
		runtime.LockOSThread() // strace counts calls per thread
		defer runtime.UnlockOSThread()
		test(os.Getenv(dirEnv))
		return
	}
	dir := testkit.ShortDir(t)
	trace := filepath.Join(t.TempDir(), "trace")
	calls := strings.Join(f.Calls, ",")
	inject := "inject=" + calls + ":error=" + f.Error + ":when=" + f.When
	strace := []string{"strace", "-f", "-o", trace, "-e", "trace=" + calls, "-e", inject}
	for _, name := range f.Files {
		strace = append(strace, "-P", strings.TrimSuffix(dir+"/"+name, "/")) // not cleaned: strace compares paths literally
	}
	// Do a dry run first: strace may be too old to inject faults, the kernel may forbid tracing, or the architecture
	// may lack one of the calls.
	testkit.NeedsProgram(t, "strace", append(slices.Clone(strace[1:]), "true")...)
	cmd := testCommand(t, strace...)
	cmd.Env = append(cmd.Env, dirEnv+"="+dir)
	runTest(t, cmd)
	text, err := os.ReadFile(trace)
	for _, call := range f.Calls {
		if !regexp.MustCompile(`\b` + call + `\b.*\(INJECTED\)`).Match(text) {
			t.Errorf("no call of %s has failed: %v\n%s", call, err, text)
		}
	}
}
