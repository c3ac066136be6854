// Package fulldisk helps test how code handles a full or failing disk. [Run] re-executes the test in a private mount
// namespace with a small tmpfs. That requires Linux but not root, and the test is skipped on other systems. Start with
// [TestWriter], in fulldisk.go.
//
// [RunOnBtrfs] provides a copy-on-write file system instead, and [Inject] simulates the errors of other file systems.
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

// A Disk is a small file system that is private to one test.
type Disk struct {
	Dir string // mount point
	t   *testing.T
}

const fillerName = "filler"

// Fill uses up all free space by writing a filler file.
func (d *Disk) Fill() {
	d.t.Helper()
	f, err := os.OpenFile(filepath.Join(d.Dir, fillerName), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		d.t.Fatal(err)
	}
	defer f.Close()
	// A copy-on-write file system over-reserves space and releases the excess on sync, so repeat until nothing more fits.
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

// Free undoes [Disk.Fill].
func (d *Disk) Free() {
	d.t.Helper()
	if err := os.Remove(filepath.Join(d.Dir, fillerName)); err != nil {
		d.t.Fatal(err)
	}
}

// Fail makes s return ENOSPC for the rest of the process's life, on every file system.
func (d *Disk) Fail(s Syscall) {
	d.t.Helper()
	failSyscall(d.t, s)
}

// files returns the contents of every regular file on the disk except the filler, keyed by path.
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

// mustFail checks that write returns a one-line error that mentions path and ENOSPC, and leaves all files unchanged.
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

// mustWrite checks that write succeeds and leaves a non-empty file at path.
func (d *Disk) mustWrite(path, when string, write func(path string) error) {
	d.t.Helper()
	if err := write(path); err != nil || d.files()[path] == "" {
		d.t.Fatalf("%s: the file has %q, %v", when, d.files()[path], err)
	}
}

// A Syscall identifies a system call for [Disk.Fail].
type Syscall string

// These are the system calls involved in replacing a file by atomic rename.
const (
	Sync     Syscall = "sync"
	SyncData Syscall = "sync data" // fdatasync
	Close    Syscall = "close"
	Rename   Syscall = "rename"
)

// A Fault describes the system call failures that [Inject] causes.
type Fault struct {
	Calls []string // system call names, such as "flock"
	Error string   // errno name, such as "EINTR"
	When  string   // which invocations of each call fail, in strace's syntax: "1" is the first, "1+2" every other one
	Files []string // files to affect, relative to the test's directory; "" is the directory itself
}

// TestWriter checks that write replaces a file atomically. It calls write on a full disk, and then once for each of
// steps with that system call failing. Every time, write must return an error and leave any previous file intact. It
// must succeed again once space has been freed.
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
