package cookie

import (
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"parking/node/disk/fulldisk"
)

// If the disk is full, Load makes no file, and Replace keeps the former cookie.
func TestCookieOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "cookie", func(path string) error {
		former, made, err := Load(path)
		if err != nil || made {
			return err
		}
		return Replace(path, former, Random())
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}

// A network disk may report that it is full only when a program syncs the file. Then Load leaves no file either.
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

// If a mounted cookie file takes only a part of the new cookie, it gets the former one back.
func TestOverwriteRestoresCookie(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) { // in a process of its own, because the limit counts for all files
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
