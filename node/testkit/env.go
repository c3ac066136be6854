package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// inherited is the allowlist of variables that Env passes through. TZ makes a child format times like its test.
var inherited = []string{"PATH", "TMPDIR", "TZ", "GOCOVERDIR"}

// Env returns a hermetic environment for a program under test. A fresh home and runtime directory isolate it from the
// user's settings and nodes. The KEY=VALUE pairs in more come last, so they take precedence in an [os/exec.Cmd].
//
// Don't use it for tools such as go and docker, which need the user's environment to find their caches and daemons.
func Env(t testing.TB, more ...string) []string {
	t.Helper()
	home := ShortDir(t)
	env := []string{
		"HOME=" + home,
		"PARKING_RUNTIME_DIR=" + filepath.Join(home, "run"),
		"TERM=xterm",
		"GORACE=atexit_sleep_ms=0", // by default, the race detector delays each exit by a second
	}
	for _, name := range inherited {
		if value, isSet := os.LookupEnv(name); isSet {
			env = append(env, name+"="+value)
		}
	}
	return append(env, more...)
}
