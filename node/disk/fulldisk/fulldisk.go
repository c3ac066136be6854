// Package fulldisk tests what a program does when the disk is full. The disk is a small file system in memory that only
// the process of the test sees. The test needs Linux, but not root. On other systems it skips itself.
//
// [RunOnBtrfs] has a copy-on-write file system instead. [Inject] lets system calls return the errors of yet others.
package fulldisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A Disk is a small disk for one test.
type Disk struct {
	Dir string // the directory of the disk
	t   *testing.T
}

// fillerName is the name of the file that fills the disk.
const fillerName = "filler"

// Fill fills the disk completely.
func (d *Disk) Fill() {
	d.t.Helper()
	f, err := os.OpenFile(filepath.Join(d.Dir, fillerName), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		d.t.Fatal(err)
	}
	defer f.Close()
	// A copy-on-write file system reserves more than it needs, and frees the rest at a sync. So fill it until it stays full.
	for written := -1; written != 0; {
		written = 0
		err = nil
		syncDisk(f)
		for n := 0; err == nil; written += n {
			n, err = f.Write(make([]byte, 1<<12))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			d.t.Fatal(err)
		}
	}
}

// Free removes the file with which Fill has filled the disk.
func (d *Disk) Free() {
	d.t.Helper()
	if err := os.Remove(filepath.Join(d.Dir, fillerName)); err != nil {
		d.t.Fatal(err)
	}
}

// Fail makes a system call fail from now on, with the error of a full disk.
func (d *Disk) Fail(s Syscall) {
	d.t.Helper()
	failSyscall(d.t, s)
}

// files returns the content of all files on the disk, by path. It omits the file that Fill has written.
func (d *Disk) files() map[string]string {
	d.t.Helper()
	all := make(map[string]string)
	err := filepath.WalkDir(d.Dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || e.Name() == fillerName {
			return err
		}
		text, err := os.ReadFile(path)
		all[path] = string(text)
		return err
	})
	if err != nil {
		d.t.Fatal(err)
	}
	return all
}

// mustFail calls write, which must return an error that names the file and the cause in one line. The call must not
// change any file on the disk.
func (d *Disk) mustFail(path, when string, write func(path string) error) {
	d.t.Helper()
	before := d.files()
	switch err := write(path); {
	case err == nil:
		d.t.Errorf("%s: there is no error", when)
	case !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) ||
		strings.Contains(err.Error(), "\n"):
		d.t.Errorf("%s: the error %q does not name %s and the cause in one line", when, err, path)
	}
	if after := d.files(); fmt.Sprint(after) != fmt.Sprint(before) {
		d.t.Errorf("%s: the files were %.300q, and are %.300q", when, before, after)
	}
}

// mustWrite calls write, which must succeed and leave a file with content at path.
func (d *Disk) mustWrite(path, when string, write func(path string) error) {
	d.t.Helper()
	if err := write(path); err != nil || d.files()[path] == "" {
		d.t.Fatalf("%s: the file has %q, %v", when, d.files()[path], err)
	}
}

// A Syscall is a system call that [Disk.Fail] can make fail.
type Syscall string

// The system calls with which a writer replaces a file safely.
const (
	Sync     Syscall = "sync"
	SyncData Syscall = "sync data" // like Sync, but without the time of the last change
	Close    Syscall = "close"
	Rename   Syscall = "rename"
)

// A Fault says which system calls [Inject] lets fail.
type Fault struct {
	Calls []string // the names of the system calls
	Error string   // for example EINTR
	When  string   // which calls of each name fail, as strace counts them: "1" is the first, and "1+2" every other one
	Files []string // only calls on these files fail; the names are relative to the test's directory, which is ""
}

// TestWriter tests a function that writes a file: first on a full disk, and then on disks where one of the system calls
// in steps fails. Each time, write must return an error, and leave the older file as it was. When the disk has space
// again, write must succeed.
func TestWriter(t *testing.T, file string, write func(path string) error, steps ...Syscall) {
	t.Run("write", func(t *testing.T) {
		Run(t, 1<<20, func(d *Disk) {
			path := filepath.Join(d.Dir, file)
			for _, when := range []string{"without an older file", "with an older file"} {
				d.Fill()
				d.mustFail(path, when, write)
				d.Free()
				d.mustWrite(path, when, write)
			}
		})
	})
	for _, s := range steps {
		t.Run(string(s), func(t *testing.T) {
			Run(t, 1<<20, func(d *Disk) {
				path := filepath.Join(d.Dir, file)
				d.mustWrite(path, "at first", write)
				d.Fail(s)
				d.mustFail(path, "when this step fails", write)
			})
		})
	}
}
