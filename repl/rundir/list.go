package rundir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	portLifetime = 24 * time.Hour // how long a dead node's port file is kept
	maxPorts     = 256            // maximum number of port files kept for dead nodes
	maxPruned    = 250            // maximum number of dead nodes pruned per scan, so that the lock is held only briefly
)

// List returns the published entries of all live nodes in dir, including the caller's own, sorted by name, cluster and
// fingerprint. As a side effect, it removes the files of dead nodes. A missing dir counts as empty. List may wait for
// the directory lock, as described at [WithLock].
func List(dir string) (live []LiveNode, err error) {
	err = WithLock(dir, func() error {
		files, err := os.ReadDir(dir)
		if err != nil {
			return runtimeDirError(err)
		}
		live = scanDir(dir, files)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return live, err
}

// scanDir does the work of [List], given the result of os.ReadDir(dir). It tells live nodes from dead ones by trying
// their locks. The caller must hold the directory lock.
func scanDir(dir string, files []fs.DirEntry) (live []LiveNode) {
	var ports []fs.FileInfo // dead nodes' port files
	pruned := 0
	last := ""
	for _, file := range files {
		match := fileNamePattern.FindStringSubmatch(file.Name())
		if match == nil || match[1] == last {
			continue
		}
		last = match[1] // ReadDir sorts by name, so a node's files are adjacent
		p := pathsOf(dir, last)
		lock, err := tryLock(p.lock, os.O_RDONLY, 0)
		if errors.Is(err, errLocked) {
			if e, err := p.readEntry(); err == nil { // fails if the node hasn't published yet
				live = append(live, e)
			}
			continue
		}
		if err == nil {
			if pruned < maxPruned && p.isNodeLock() {
				pruned++
				p.removeStale()
				os.Remove(p.lock) // remove it last, since only a stale lock file triggers this cleanup
			}
			unlock(lock)
		}
		info, err := os.Lstat(p.port)
		if _, malformed := readNumber(p.port, 16); err == nil && malformed == nil {
			ports = append(ports, info)
		}
	}
	prunePorts(dir, ports)
	slices.SortStableFunc(live, func(a, b LiveNode) int {
		return strings.Compare(a.Name+"/"+a.Cluster+"/"+a.Fingerprint, b.Name+"/"+b.Cluster+"/"+b.Fingerprint)
	})
	return live
}

// LastPorts returns the ports, by name, of the nodes in dir that have stopped within the last day and have the given cluster
// and fingerprint. The zero ID matches all. Call [List] first, which records the ports of killed nodes.
func LastPorts(dir string, cluster ID) map[string]int {
	ports := make(map[string]int)
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		match := fileNamePattern.FindStringSubmatch(file.Name())
		if match == nil || match[2] != "port" {
			continue
		}
		id := ID{nameInStem(match[1]), cluster.Cluster, cluster.Fingerprint}
		port, err := readNumber(filepath.Join(dir, file.Name()), 16)
		if err == nil && (cluster == ID{} || id.fileStem() == match[1]) {
			ports[id.Name] = port
		}
	}
	return ports
}

// removeStale removes the entry, socket and temporary file of a node that is gone, and saves its port. It is best
// effort, and skips files of an unexpected type or content, which may belong to another program. The caller must hold
// the directory lock and the node's lock file.
func (p paths) removeStale() {
	if e, err := p.readEntry(); err == nil {
		if !e.IsTransient {
			port, _ := parsePort(e.Addr) // validated by readEntry
			_ = ReplaceFile(p.port, p.temp, []byte(strconv.Itoa(port)+"\n"))
		}
		os.Remove(p.entry)
	}
	for path, kind := range map[string]fs.FileMode{p.socket: fs.ModeSocket, p.temp: 0} {
		if info, err := os.Lstat(path); err == nil && info.Mode().Type() == kind {
			os.Remove(path)
		}
	}
}

// isNodeLock reports whether the lock file appears to have been created by a node rather than by another program.
func (p paths) isNodeLock() bool {
	if _, err := readNumber(p.lock, 31); err == nil {
		return true
	}
	info, err := os.Lstat(p.lock)
	return err == nil && info.Size() == 0 // a node may have been killed before writing its PID
}

// prunePorts removes expired port files, and keeps only the newest maxPorts of the rest.
func prunePorts(dir string, ports []fs.FileInfo) {
	slices.SortStableFunc(ports, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for i, p := range ports {
		if i >= maxPorts || time.Since(p.ModTime()) > portLifetime {
			os.Remove(filepath.Join(dir, p.Name()))
		}
	}
}
