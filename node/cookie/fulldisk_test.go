package cookie

import (
	"errors"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit/fulldisk"
)

// On a full disk, Load must leave no file behind and Replace must keep the old cookie.
func TestCookieOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "cookie", func(path string) error {
		former, made, err := Load(path)
		if err != nil || made {
			return err
		}
		err = Replace(path, former, Random())
		// A failed Replace may leave its backup, because a concurrent one may be relying on it.
		if kept, _ := Read(path + ".bak"); err != nil && kept == former {
			_ = os.Remove(path + ".bak")
		}
		return err
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}

func TestFailedBackupKeepsCookie(t *testing.T) {
	fulldisk.Inject(t, fulldisk.Fault{Calls: []string{"fsync"}, Error: "ENOSPC", When: "1"}, func(string) {
		path := cookieIn(t, "old")

		err := Replace(path, "old", "new")

		if !errors.Is(err, ErrFile) {
			t.Errorf("replacing a cookie that can't be backed up: got %v, want ErrFile", err)
		}
		checkCookies(t, path, map[string]string{"cookie": "old"})
	})
}

// A network file system may not report that it is full until fsync. Load must still leave no file behind.
func TestNewCookieWithoutSync(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
		d.Fail(fulldisk.Sync)
		path := d.Dir + "/cookie"
		if _, _, err := Load(path); err == nil || !strings.Contains(err.Error(), path+" does not exist and cannot be created: no space left on device") {
			t.Error(err)
		}
		if left, err := os.ReadDir(d.Dir); len(left) > 0 || err != nil {
			t.Errorf("the directory has %v, %v", left, err)
		}
	})
}

// Mounted cookie files are overwritten in place. If that fails partway, the old cookie must be restored.
func TestOverwriteRestoresCookie(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) { // runs in a child process, because RLIMIT_FSIZE is process-wide
		path := d.Dir + "/cookie"
		if err := os.WriteFile(path, []byte("former cookie\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		signal.Ignore(syscall.SIGXFSZ)
		if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 5, Max: 5}); err != nil {
			t.Fatal(err)
		}
		if err := overwrite(path, "a new one\n"); err == nil {
			t.Error("there is no error")
		}
		if text, err := os.ReadFile(path); string(text) != "former cookie\n" {
			t.Errorf("the file has %q, %v", text, err)
		}
	})
}
