package testkit

import (
	"os"
	"syscall"
	"testing"
)

// WriteScript writes an executable file that can be run right away.
//
// It blocks forks while the file is open. Otherwise, a parallel test's child could inherit the descriptor, and running
// the script would fail with "text file busy" until that child calls exec (golang/go#22315).
func WriteScript(t testing.TB, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}
