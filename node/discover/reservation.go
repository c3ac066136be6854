package discover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"
)

// ErrNameTaken means that another live process already uses the name. The error of [ReserveName] wraps it.
var ErrNameTaken = errors.New("discover: name taken")

// A Reservation keeps the name of a node for this process, in a runtime directory, until [Reservation.Release] or the
// end of the process. Keep a reference to the Reservation: if the garbage collector removes it, the lock file is
// closed, and the name is free. All methods are safe for concurrent use.
type Reservation struct {
	dir  string
	port int // the port of the previous process with this name, or 0

	mu    sync.Mutex
	paths paths
	lock  *os.File // nil after Release
	entry LiveNode // its address is empty before the first Publish
}

// ReserveName reserves a name in dir, and creates dir if it is missing. It removes the files that an earlier
// process with that name has left. [List] returns the node only after [Reservation.Publish]. If another live
// process uses the name, the error wraps [ErrNameTaken] and says which process it is. Errors about dir wrap
// [ErrRuntimeDir].
//
// ReserveName waits while another process has locked the directory; see [WithLock].
func ReserveName(dir string, id ID) (*Reservation, error) {
	if err := id.validate(); err != nil {
		return nil, err
	}
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	p := pathsOf(dir, id.fileStem())
	if len(p.socket) > maxSocketPath {
		return nil, runtimeDirError(fmt.Errorf("%s is too long for a socket: %d bytes of %d", p.socket, len(p.socket), maxSocketPath))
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

// lockName locks the lock file of a name and writes the ID of this process into it.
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

// nameTakenError returns an error that says which process uses the name.
func nameTakenError(id ID, p paths) error {
	process := "another process"
	if pid, err := readNumber(p.lock, 31); err == nil {
		process = fmt.Sprint("process ", pid)
	}
	state := "is starting it"
	if e, err := p.readEntry(); err == nil {
		state = "runs it at " + e.Addr
	}
	return fmt.Errorf("%w: %s: %s %s; choose another --sname or end that node", ErrNameTaken, id.Name, process, state)
}

// Port returns the port that the previous process with this name had, or 0 if it is unknown.
func (r *Reservation) Port() int { return r.port }

// Socket returns the path at which the node should listen for terminals. ReserveName has removed any old file there.
// The caller must set the permissions of the socket, and close the listener before it calls Release. ChangeCookie moves
// the socket to another path.
func (r *Reservation) Socket() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.paths.socket
}

// Describe sets optional fields of the entry. The next Publish or ChangeCookie writes them.
func (r *Reservation) Describe(set func(*LiveNode)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	set(&r.entry)
}

// Entry returns the node's own entry, without its socket.
func (r *Reservation) Entry() LiveNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.entry
}

// Publish adds the node to the result of [List], or updates its address and incarnation there. addr is
// HOST:PORT, and the node must accept connections there already. Call Publish before List. Then, if two nodes
// start at the same time, at least one of them sees the other.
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

// withLocks runs change while this process holds the locks of the directory and of the name. It creates the lock file
// again if somebody has removed it. The caller must hold r.mu.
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

// writeEntry writes the entry if the node has published its address.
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

// ChangeCookie changes the reservation after the node has changed its cookie. The entry and the socket get new
// paths, and terminals stay connected. retired has the fingerprints of the former cookies, the oldest first.
// If another process with the new cookie already uses the name, the error wraps [ErrNameTaken].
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
		// The listener still works after the file of the socket has moved.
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

// Refresh protects the files of the node from programs that clean temporary directories. Call it every few seconds. It
// updates the times of the files, and restores the lock file and the entry if they are missing. It also calls renew
// with the path of the socket. If the socket is missing, renew must create it again and report true. Refresh reports
// whether any file was restored. If another process uses the name now, the error wraps [ErrNameTaken].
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
		_ = os.Chtimes(path, now, now) // fails if the directory belongs to another user
	}
	return restored || renewed, nil
}

// Release removes the entry of the node and frees its name. The name is free even if Release returns an error. The
// directory keeps the port of the node. Further calls do nothing.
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
			return nil // somebody has removed the files, and the present ones belong to another node
		}
		r.paths.removeStale()
		return os.Remove(r.paths.lock)
	})
}
