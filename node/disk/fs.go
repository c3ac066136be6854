package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"parking/node/disk/mapped"
)

// An FS has the files of one journal. It is a directory of this computer ([Dir]) or a simulated disk ([Memory]). It is
// safe for concurrent use.
type FS interface {
	// Names returns the names of all files.
	Names() ([]string, error)
	// Read returns the content of a file.
	Read(name string) ([]byte, error)
	// Open opens a file for writing, and creates it if necessary. From then on, the name survives a power cut.
	Open(name string) (File, error)
	// Remove removes a file. After a power cut, the file may be there again.
	Remove(name string) error
	// String returns the path of the directory, for messages.
	String() string
}

// A File is a file that is open for writing. Its methods Sync and Check may run at the same time as WriteAt.
type File interface {
	// WriteAt writes bytes, which then survive the death of the process. It may add zeros to the end of the file.
	io.WriterAt
	// Sync blocks until the bytes of all earlier writes would also survive a power cut.
	Sync() error
	// Check returns an error if the file is no longer in its directory. Writes to such a file still succeed, but the
	// written data is lost when the process ends.
	Check() error
	io.Closer
}

// errGone is the error for a file that is no longer in its directory.
var errGone = errors.New("it was removed, or its disk was taken away")

// errInUse is the error for a directory that a process on another computer has locked since this one has opened it.
var errInUse = errors.New("another process uses its directory")

// errNoLocks means that flock does not work for a file or directory.
var errNoLocks = errors.New("its file system has no locks")

// explain returns an error of one line, which says what has failed, and what the user can do. action is a verb.
func explain(action, path string, err error) error {
	advice := "check the disk, and start the node again"
	switch {
	case errors.Is(err, mapped.ErrRefused), errors.Is(err, errNoLocks):
		advice = "give --data a directory on another file system, such as a local disk"
	case errors.Is(err, mapped.ErrNoAddressSpace):
		advice = "raise its limit (ulimit -v), and start the node again"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		advice = "free some space on this disk, and start the node again"
	case errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		advice = "give --data a directory in which you may write"
	case errors.Is(err, errInUse):
		advice = "end that process, or give --data another directory"
	case errors.Is(err, errGone):
		advice = "bring the directory back if you can, and start the node again"
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err // without the path, which the line already has
	}
	return fmt.Errorf("cannot %s %s: %w; %s", action, path, err, advice)
}
