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
	maxProcesses = 64        // the maximum number of processes whose histories stay in the directory
	maxTotalSize = 256 << 20 // the maximum size of the histories in the directory
	// reservedSpace is the number of bytes on the disk that histories must leave free, because nodes also
	// write other small files there.
	reservedSpace = 4 << 20
)

// Dir is an archive in a directory. Its segments are files that are mapped into memory, so that
// the operating system keeps their content even if the process dies.
//
// Nothing syncs these files, so a power cut can lose the latest records.
type Dir struct {
	path          string
	clusterHash   string // the names of the cluster's files begin with it
	reservedSpace uint64
}

// NewDir returns the archive of a cluster in the directory path. Begin creates the directory.
func NewDir(path, cluster string) *Dir {
	sum := sha256.Sum256([]byte(cluster))
	return &Dir{path: path, clusterHash: hex.EncodeToString(sum[:6]), reservedSpace: reservedSpace}
}

// fileNamePattern matches the name of a segment's file, which is CLUSTERHASH-NODE-INCARNATION.NUMBER.
var fileNamePattern = regexp.MustCompile(`^([0-9a-f]{12})-([a-z0-9-]{1,32})-([0-9a-f]{16})\.([0-9]{1,9})$`)

func (d *Dir) segmentPath(host lot.Host, number uint64) string {
	return filepath.Join(d.path, fmt.Sprintf("%s-%s-%016x.%d", d.clusterHash, host.Node, host.Incarnation, number))
}

// tryLock locks a file without waiting. A process keeps the files of its segments locked as long as it lives.
func tryLock(f *os.File, how int) error { return mapped.Flock(f, how|syscall.LOCK_NB) }

// Begin implements Archive.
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

// A segmentFile describes the file of a segment, which any process may have written.
type segmentFile struct {
	path        string
	clusterHash string
	host        lot.Host
	number      int
	info        os.FileInfo
}

// list returns the segments of all clusters in the directory.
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

// prune removes the oldest segments of dead processes if the directory has more than maxProcesses processes, or more
// than maxTotalSize bytes.
func (d *Dir) prune() {
	all, _ := d.list()
	slices.SortStableFunc(all, func(a, b segmentFile) int { return b.info.ModTime().Compare(a.info.ModTime()) })
	processes := make(map[lot.Host]bool)
	var size int64
	for _, s := range all {
		processes[s.host] = true
		size += s.info.Size()
		if len(processes) <= maxProcesses && size <= maxTotalSize {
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

// Stored implements Archive. The result includes the logs of processes that still run.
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

// readLog returns the written parts of a log's segments.
func readLog(files []segmentFile) (segments []string) {
	for _, s := range files {
		if text := s.read(); text != "" {
			segments = append(segments, text)
		}
	}
	// An empty last file means that records are missing, even if the log could not count them in its head.
	if last := len(segments) - 1; last >= 0 && files[len(files)-1].info.Size() == 0 {
		dropped := binary.LittleEndian.Uint64([]byte(segments[last][droppedOffset:headerSize]))
		segments[last] = withHeaderField(segments[last], droppedOffset, max(dropped, 1))
	}
	return segments
}

// isLocked reports whether the process that writes the segment still runs.
func (s segmentFile) isLocked() bool {
	f, err := os.OpenFile(s.path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(tryLock(f, syscall.LOCK_SH), syscall.EWOULDBLOCK)
}

// read returns the written part of the segment, or "" if there is none.
func (s segmentFile) read() string {
	b, _ := os.ReadFile(s.path) // this fails if another process has removed the segment
	return string(b[:min(len(b), writtenLength(b))])
}
