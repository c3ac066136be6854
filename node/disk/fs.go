package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"parking/node/disk/mapped"
)

// An FS is the flat file system that holds one journal: either a real directory ([Dir]) or a simulated disk ([Memory]).
// Implementations must be safe for concurrent use.
type FS interface {
	// Names lists all files, including those that aren't the journal's.
	Names() ([]string, error)
	// Read returns a file's contents. If the file doesn't exist, the error matches [fs.ErrNotExist].
	Read(name string) ([]byte, error)
	// Open opens a file for writing, creating it if necessary. The directory entry is durable once Open returns.
	Open(name string) (File, error)
	// Remove deletes a file. The deletion isn't synced, so a power failure may undo it.
	Remove(name string) error
	// String returns the directory's path, for use in messages.
	String() string
}

// A File is a file in an [FS] that is open for writing. Sync and Check may be called concurrently with WriteAt.
type File interface {
	// A write survives a process crash, but not necessarily a power failure. It may pad the file with zeros.
	io.WriterAt
	// Sync blocks until all earlier writes are durable.
	Sync() error
	// Check returns an error if the file has disappeared from its directory. Writes to an unlinked file still succeed,
	// so the loss would otherwise go unnoticed until the next restart.
	Check() error
	io.Closer
}

var errGone = errors.New("it was removed, or its disk was taken away")

// errInUse means that a process on another machine has taken the lock file since OpenDir.
var errInUse = errors.New("its directory is in use by another process")

var errNoLocks = errors.New("its file system doesn't support locks")

// explain wraps err in a one-line message that tells the user what failed and how to fix it. action is a verb.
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
		advice = "stop that process, or use a different --data directory"
	case errors.Is(err, errGone):
		advice = "bring the directory back if you can, and start the node again"
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err // avoid printing the path twice
	}
	return fmt.Errorf("cannot %s %s: %w; %s", action, path, err, advice)
}
