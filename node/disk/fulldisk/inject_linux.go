package fulldisk

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// dirEnv is the environment variable with the directory that Inject has made for a test.
const dirEnv = "TEST_DIRECTORY"

// Inject calls test with an empty directory, in a process in which strace injects a fault. The test fails unless each
// of the fault's system calls has failed at least once. Without strace, the test skips itself.
func Inject(t *testing.T, f Fault, test func(dir string)) {
	t.Helper()
	if os.Getenv(testEnv) == t.Name() {
		runtime.LockOSThread() // strace counts the calls of each thread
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
		strace = append(strace, "-P", strings.TrimSuffix(dir+"/"+name, "/")) // not cleaned, because strace compares the text
	}
	// strace may be too old to inject, the kernel may forbid tracing, and the processor may lack one of the calls.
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
