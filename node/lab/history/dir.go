//go:build unix

package history

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"

	"parking/lot"
	"parking/node/disk/mapped"
)

const (
	// MaxProcesses is how many processes' logs a [Dir] retains, counting all clusters that share its directory.
	MaxProcesses = 64
	maxTotalSize = 256 << 20 // likewise, in bytes
	// reservedSpace is the disk space that histories leave free for the nodes' other small files.
	reservedSpace = 4 << 20
)

// Dir is an [Archive] backed by a directory of memory-mapped files. Records go straight to the page cache, so they
// survive kill -9. There is no fsync, so a power cut can lose the tail of a log.
type Dir struct {
	path          string
	clusterHash   string // prefix of this cluster's file names
	reservedSpace uint64
}

// NewDir returns the archive for cluster in the directory path, which is created on the first write.
func NewDir(path, cluster string) *Dir {
	sum := sha256.Sum256([]byte(cluster))
	return &Dir{path: path, clusterHash: hex.EncodeToString(sum[:6]), reservedSpace: reservedSpace}
}

// fileNamePattern matches CLUSTERHASH-NODE-INCARNATION.NUMBER.
var fileNamePattern = regexp.MustCompile(`^([0-9a-f]{12})-([a-z0-9-]{1,32})-([0-9a-f]{16})\.([0-9]{1,9})$`)

func (d *Dir) segmentPath(host lot.Host, number uint64) string {
	return filepath.Join(d.path, fmt.Sprintf("%s-%s-%016x.%d", d.clusterHash, host.Node, host.Incarnation, number))
}

// tryLock is a non-blocking flock. Writers keep their segments locked, so the lock doubles as a liveness check.
func tryLock(f *os.File, how int) error { return mapped.Flock(f, how|syscall.LOCK_NB) }

// Begin implements [Archive].
func (d *Dir) Begin(host lot.Host, number uint64) (Segment, error) {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	if number == 0 {
		d.prune()
	}
	if number >= 2 {
		os.Remove(d.segmentPath(host, number-2))
	}
	f, err := os.OpenFile(d.segmentPath(host, number), os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	if err := tryLock(f, syscall.LOCK_EX); err != nil {
		f.Close()
		return nil, fmt.Errorf("history: %s: %w", f.Name(), err)
	}
	s, err := mapped.Map(f, SegmentSize)
	if errors.Is(err, mapped.ErrRefused) {
		err = fmt.Errorf("%w; set PARKING_RUNTIME_DIR to a directory on another file system, such as a local disk", err)
	}
	if err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	s.Spare = d.reservedSpace
	return s, nil
}

type segmentFile struct {
	path        string
	clusterHash string
	host        lot.Host
	number      int
	info        os.FileInfo
}

// list returns every segment in the directory, including those of other clusters.
func (d *Dir) list() (out []segmentFile, err error) {
	files, err := os.ReadDir(d.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		m := fileNamePattern.FindStringSubmatch(f.Name())
		info, err := f.Info()
		if m == nil || err != nil || !info.Mode().IsRegular() {
			continue
		}
		incarnation, _ := strconv.ParseUint(m[3], 16, 64)
		number, _ := strconv.Atoi(m[4])
		out = append(out, segmentFile{
			path:        filepath.Join(d.path, f.Name()),
			clusterHash: m[1],
			host:        lot.Host{Node: m[2], Incarnation: incarnation},
			number:      number,
			info:        info,
		})
	}
	return out, err
}

// prune enforces MaxProcesses and maxTotalSize by deleting the least recently modified segments. Segments in use count
// towards the limits but are never deleted.
func (d *Dir) prune() {
	all, _ := d.list()
	slices.SortStableFunc(all, func(a, b segmentFile) int { return b.info.ModTime().Compare(a.info.ModTime()) })
	processes := make(map[lot.Host]bool)
	var size int64
	for _, s := range all {
		processes[s.host] = true
		size += s.info.Size()
		if len(processes) <= MaxProcesses && size <= maxTotalSize {
			continue
		}
		if f, err := os.OpenFile(s.path, os.O_RDWR|syscall.O_NOFOLLOW, 0); err == nil {
			if tryLock(f, syscall.LOCK_EX) == nil {
				os.Remove(s.path)
			}
			f.Close()
		}
	}
}

// Stored implements [Archive]. Unlike [Memory], it can read logs that are still being written.
func (d *Dir) Stored() (out []Stored, err error) {
	all, err := d.list()
	slices.SortStableFunc(all, func(a, b segmentFile) int { return cmp.Compare(a.number, b.number) })
	logs := make(map[lot.Host][]segmentFile)
	for _, s := range all {
		if s.clusterHash == d.clusterHash {
			logs[s.host] = append(logs[s.host], s)
		}
	}
	for _, host := range slices.SortedStableFunc(maps.Keys(logs), lot.Host.Compare) {
		files := logs[host]
		out = append(out, Stored{
			Host:     host,
			Alive:    slices.ContainsFunc(files, segmentFile.isLocked),
			Segments: func() []string { return readLog(files) },
		})
	}
	return out, err
}

func readLog(files []segmentFile) (segments []string) {
	for _, s := range files {
		if text := s.read(); text != "" {
			segments = append(segments, text)
		}
	}
	// A trailing empty file means that the writer dropped records but may have been unable to count them.
	if last := len(segments) - 1; last >= 0 && files[len(files)-1].info.Size() == 0 {
		dropped := binary.LittleEndian.Uint64([]byte(segments[last][droppedOffset:headerSize]))
		segments[last] = withHeaderField(segments[last], droppedOffset, max(dropped, 1))
	}
	return segments
}

// isLocked reports whether the segment's writer is still running.
func (s segmentFile) isLocked() bool {
	f, err := os.OpenFile(s.path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(tryLock(f, syscall.LOCK_SH), syscall.EWOULDBLOCK)
}

// read returns the segment up to its written length, or "" if it has no valid header.
func (s segmentFile) read() string {
	b, _ := os.ReadFile(s.path) // another process may have deleted it
	return string(b[:min(len(b), writtenLength(b))])
}
