package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"
)

// ErrNameTaken is wrapped by errors that report that another live process holds the name.
var ErrNameTaken = errors.New("rundir: name taken")

// A Reservation holds a node's name in a runtime directory until [Reservation.Release] is called or the process exits.
// It is safe for concurrent use.
//
// The caller must keep the Reservation reachable. If it is garbage collected, its lock file is closed and the name is freed.
type Reservation struct {
	dir  string
	port int

	mu    sync.Mutex
	paths paths
	lock  *os.File // nil after Release
	entry LiveNode // Addr is empty until the first Publish
}

// ReserveName reserves id's name in dir, creating dir if necessary, and removes stale files left by the name's previous
// holder. The node doesn't appear in [List] until it calls [Reservation.Publish].
//
// If a live process holds the name, the error wraps [ErrNameTaken] and identifies that process. Problems with dir wrap
// [ErrRuntimeDir]. ReserveName may wait for the directory lock, as described at [WithLock].
func ReserveName(dir string, id ID) (*Reservation, error) {
	if err := id.validate(); err != nil {
		return nil, err
	}
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	p := pathsOf(dir, id.fileStem())
	if len(p.socket) > maxSocketPath {
		return nil, runtimeDirError(fmt.Errorf("socket path %s is too long (%d bytes, limit %d)", p.socket, len(p.socket), maxSocketPath))
	}
	r := &Reservation{dir: dir, paths: p, entry: LiveNode{ID: id, PID: os.Getpid(), Started: time.Now().UTC()}}
	err := WithLock(dir, func() (err error) {
		r.lock, err = lockName(id, p)
		if err != nil {
			return err
		}
		p.removeStale()
		r.port, _ = readNumber(p.port, 16) // 0 if the file is missing
		return nil
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// lockName acquires the node's lock file and writes this process's PID to it.
func lockName(id ID, p paths) (*os.File, error) {
	lock, err := tryLock(p.lock, os.O_RDWR|os.O_CREATE, 0)
	if errors.Is(err, errLocked) {
		return nil, nameTakenError(id, p)
	}
	if err != nil {
		return nil, runtimeDirError(err)
	}
	err = lock.Truncate(0)
	if err == nil {
		_, err = fmt.Fprintln(lock, os.Getpid())
	}
	if err != nil {
		os.Remove(p.lock)
		unlock(lock)
		return nil, runtimeDirError(err)
	}
	return lock, nil
}

func nameTakenError(id ID, p paths) error {
	process := "another process"
	if pid, err := readNumber(p.lock, 31); err == nil {
		process = fmt.Sprint("process ", pid)
	}
	state := "starting"
	if e, err := p.readEntry(); err == nil {
		state = "running at " + e.Addr
	}
	return fmt.Errorf("%w: %s is already %s (%s); stop it, or choose a different --sname", ErrNameTaken, id.Name, state, process)
}

// Port returns the port used by the name's previous holder, or 0 if it is unknown.
func (r *Reservation) Port() int { return r.port }

// Socket returns the path where the node should listen for terminals. ReserveName has already removed any stale socket
// there. The caller must set the socket's permissions, and close the listener before calling Release. The path changes
// after [Reservation.ChangeCookie].
func (r *Reservation) Socket() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.paths.socket
}

// Describe calls set to fill in the entry's optional fields. They are written by the next Publish or ChangeCookie.
func (r *Reservation) Describe(set func(*LiveNode)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	set(&r.entry)
}

// Entry returns a copy of the node's own entry, in which Socket is not set.
func (r *Reservation) Entry() LiveNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.entry
}

// Publish makes the node visible to [List], or updates its address and incarnation. The node must already be accepting
// connections at addr, which has the form HOST:PORT. Call Publish before List, so that of two nodes that start
// together, at least one sees the other.
func (r *Reservation) Publish(addr string, incarnation uint64) error {
	if _, err := parsePort(addr); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.withLocks(func() error {
		r.entry.Addr = addr
		r.entry.Incarnation = incarnation
		return r.writeEntry()
	})
}

// withLocks calls change while holding the directory lock and the node's lock file, which it recreates if it was
// deleted. The caller must hold r.mu.
func (r *Reservation) withLocks(change func() error) error {
	return WithLock(r.dir, func() error {
		if r.lock == nil {
			return fmt.Errorf("the reservation of %s has ended", r.entry.Name)
		}
		if !isFileAt(r.lock, r.paths.lock) {
			lock, err := lockName(r.entry.ID, r.paths)
			if err != nil {
				return err
			}
			unlock(r.lock)
			r.lock = lock
		}
		return change()
	})
}

// writeEntry atomically replaces the entry file. It does nothing before the first Publish.
func (r *Reservation) writeEntry() error {
	if r.entry.Addr == "" {
		return nil
	}
	data, err := json.Marshal(r.entry)
	if err != nil {
		return fmt.Errorf("entry of %s: %w", r.entry.Name, err)
	}
	return runtimeDirError(ReplaceFile(r.paths.entry, r.paths.temp, data))
}

// ChangeCookie moves the reservation to a new cookie fingerprint after a rotation. This renames the entry and the
// socket, but attached terminals stay connected. retired lists the fingerprints of previous cookies, oldest first. If
// another process holds the name under the new cookie, the error wraps [ErrNameTaken].
func (r *Reservation) ChangeCookie(fingerprint string, retired []string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := r.entry.ID
	id.Fingerprint = fingerprint
	if err := id.validate(); err != nil {
		return err
	}
	retired = retired[max(0, len(retired)-maxRetired):]
	return r.withLocks(func() error {
		if id == r.entry.ID {
			r.entry.Retired = retired
			return r.writeEntry()
		}
		p := pathsOf(r.dir, id.fileStem())
		lock, err := lockName(id, p)
		if err != nil {
			return err
		}
		p.removeStale()
		// Renaming a Unix socket doesn't affect its listener.
		if err := os.Rename(r.paths.socket, p.socket); err != nil && !errors.Is(err, fs.ErrNotExist) {
			os.Remove(p.lock)
			unlock(lock)
			return runtimeDirError(err)
		}
		oldPaths := r.paths
		oldLock := r.lock
		r.paths = p
		r.lock = lock
		r.entry.ID = id
		r.entry.Retired = retired
		err = r.writeEntry()
		os.Remove(oldPaths.entry)
		os.Remove(oldPaths.lock)
		unlock(oldLock)
		return err
	})
}

// Refresh protects the node's files from programs that clean temporary directories, and should be called every few
// seconds. It touches the files, recreates the lock file and the entry if they are missing, and reports whether
// anything was restored. If another process has taken the name in the meantime, the error wraps [ErrNameTaken].
//
// Refresh calls renew with the socket's path. If the socket is missing, renew must recreate it and return true.
func (r *Reservation) Refresh(renew func(socket string) (renewed bool, err error)) (restored bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lock == nil {
		return false, nil
	}
	_, err = os.Lstat(r.paths.entry)
	lostEntry := r.entry.Addr != "" && errors.Is(err, fs.ErrNotExist)
	lostLock := !isFileAt(r.lock, r.paths.lock)
	if lostEntry || lostLock {
		if err := makeDir(r.dir); err != nil {
			return false, err
		}
		if err := r.withLocks(r.writeEntry); err != nil {
			return false, err
		}
		restored = true
	}
	renewed, err := renew(r.paths.socket)
	if err != nil {
		return restored, err
	}
	now := time.Now()
	for _, path := range []string{r.dir, r.paths.lock, r.paths.entry, r.paths.socket} {
		_ = os.Chtimes(path, now, now) // best effort, since another user may own the directory
	}
	return restored || renewed, nil
}

// Release removes the node's entry and frees its name, leaving only the port file for the next holder. The name is
// freed even if Release returns an error. Later calls do nothing.
func (r *Reservation) Release() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lock == nil {
		return nil
	}
	defer func() {
		unlock(r.lock)
		r.lock = nil
	}()
	return WithLock(r.dir, func() error {
		if !isFileAt(r.lock, r.paths.lock) {
			return nil // our files were deleted, so any that exist now belong to another node
		}
		r.paths.removeStale()
		return os.Remove(r.paths.lock)
	})
}
