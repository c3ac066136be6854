package fulldisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// dirVariable is the environment variable with the directory that Inject has made for a test.
const dirVariable = "TEST_DIRECTORY"

// Inject calls test with an empty directory, in a process in which strace injects a fault. The test fails unless each
// of the fault's system calls has failed at least once. Without strace, the test skips itself.
func Inject(t *testing.T, f Fault, test func(dir string)) {
	t.Helper()
	if os.Getenv(testVariable) == t.Name() {
		runtime.LockOSThread() // strace counts the calls of each thread
		defer runtime.UnlockOSThread()
		test(os.Getenv(dirVariable))
		return
	}
	if err := exec.Command("strace", "-o", os.DevNull, "true").Run(); err != nil {
		t.Skip("this test needs strace: ", err)
	}
	dir := testkit.ShortDir(t)
	trace, calls := filepath.Join(t.TempDir(), "trace"), strings.Join(f.Calls, ",")
	inject := "inject=" + calls + ":error=" + f.Error + ":when=" + f.When
	strace := []string{"strace", "-f", "-o", trace, "-e", "trace=" + calls, "-e", inject}
	for _, name := range f.Files {
		strace = append(strace, "-P", strings.TrimSuffix(dir+"/"+name, "/")) // not cleaned, because strace compares the text
	}
	cmd := testCommand(t, strace...)
	cmd.Env = append(cmd.Env, dirVariable+"="+dir)
	runTest(t, cmd)
	text, err := os.ReadFile(trace)
	for _, call := range f.Calls {
		if !regexp.MustCompile(`\b` + call + `\b.*\(INJECTED\)`).Match(text) {
			t.Errorf("no call of %s has failed: %v\n%s", call, err, text)
		}
	}
}
