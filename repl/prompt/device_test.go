package prompt

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A regular file stands in for a device that can't be polled, such as /dev/tty on macOS.
func TestOpenPolled(t *testing.T) {
	_, slave := openPTY(t)
	defer slave.Close()
	unpolled := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(unpolled, nil, 0o600))

	name := deviceName(slave)
	if name != slave.Name() {
		t.Fatalf("deviceName is %q, want %q", name, slave.Name())
	}
	file, err := openPollable("/nowhere", unpolled, name)
	if err != nil || file.Name() != name {
		t.Fatalf("%v, want the terminal: %v", file, err)
	}
	file.Close()
	if _, err := openPollable(unpolled, "/nowhere"); !errors.Is(err, os.ErrNoDeadline) {
		t.Errorf("without a terminal that can be polled: %v", err)
	}
	if _, err := openPollable("/nowhere"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a terminal: %v", err)
	}
}
