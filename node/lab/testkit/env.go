package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// inherited lists the only variables of the user that Env passes on. With TZ, a child prints times as its test does.
var inherited = []string{"PATH", "TMPDIR", "TZ", "GOCOVERDIR"}

// Env returns the environment for a program under test. It has a new home and runtime directory, so the program meets
// none of the user's settings, dot-files or nodes. The assignments in more come last, and so win in an [os/exec.Cmd].
//
// Tools such as go and docker keep the user's environment instead, in which they find their caches and daemons.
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
