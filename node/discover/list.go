package discover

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
	portLifetime = 24 * time.Hour // how long the directory keeps the port of a dead node
	maxPorts     = 256            // limits the dead nodes whose ports the directory keeps
	maxPruned    = 250            // limits the dead nodes that one call of List removes, so that it soon releases the lock
)

// List returns the entries of the live nodes in dir that have published their address, including this node.
// It sorts them by name, cluster and fingerprint. It also removes the files of dead nodes. If dir does not
// exist, List returns no entries and no error. Like [ReserveName], it waits while another process has locked dir.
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

// scanDir returns the sorted entries of the live nodes in dir, and removes the files of dead nodes. files lists all
// files in dir. The caller must lock the directory first.
func scanDir(dir string, files []fs.DirEntry) (live []LiveNode) {
	var ports []fs.FileInfo // the files with the ports of dead nodes
	pruned := 0
	last := ""
	for _, file := range files {
		match := fileNamePattern.FindStringSubmatch(file.Name())
		if match == nil || match[1] == last {
			continue
		}
		last = match[1] // ReadDir sorts, so the files of a node follow each other
		p := pathsOf(dir, last)
		lock, err := tryLock(p.lock, os.O_RDONLY, 0)
		if errors.Is(err, errLocked) {
			if e, err := p.readEntry(); err == nil { // fails before the node has published its address
				live = append(live, e)
			}
			continue
		}
		if err == nil {
			if pruned < maxPruned && p.isNodeLock() {
				pruned++
				p.removeStale()
				os.Remove(p.lock) // last, because List removes the other files of a node only if this one exists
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

// removeStale removes the entry and the socket of a dead node, and saves its port. The caller must lock the directory
// and the node's lock file first. removeStale ignores errors, because the next List tries again. It does not remove
// files that another program may have written.
func (p paths) removeStale() {
	if e, err := p.readEntry(); err == nil {
		port, _ := parsePort(e.Addr) // readEntry has checked the address
		_ = ReplaceFile(p.port, p.temp, []byte(strconv.Itoa(port)+"\n"))
		os.Remove(p.entry)
	}
	for path, kind := range map[string]fs.FileMode{p.socket: fs.ModeSocket, p.temp: 0} {
		if info, err := os.Lstat(path); err == nil && info.Mode().Type() == kind {
			os.Remove(path)
		}
	}
}

// isNodeLock reports whether a node, and not another program, has created the lock file.
func (p paths) isNodeLock() bool {
	if _, err := readNumber(p.lock, 31); err == nil {
		return true
	}
	info, err := os.Lstat(p.lock)
	return err == nil && info.Size() == 0 // the node was killed before it wrote its process ID
}

// prunePorts removes the port files that are too old. If too many remain, it also removes the oldest.
func prunePorts(dir string, ports []fs.FileInfo) {
	slices.SortStableFunc(ports, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for i, p := range ports {
		if i >= maxPorts || time.Since(p.ModTime()) > portLifetime {
			os.Remove(filepath.Join(dir, p.Name()))
		}
	}
}
