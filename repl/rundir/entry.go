package rundir

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"parking/node/disk/mapped"
)

// An ID identifies a node within a runtime directory. Two nodes may share a name if their clusters or cookies differ.
type ID struct {
	Name        string `json:"name"`        // 1 to 32 lowercase letters, digits or hyphens
	Cluster     string `json:"cluster"`     // 1 to 32 lowercase letters, digits or hyphens
	Fingerprint string `json:"fingerprint"` // 16 hex digits that identify the cookie, the cluster's secret
}

// A LiveNode is the entry that a running node publishes in the runtime directory.
type LiveNode struct {
	ID
	Addr         string    `json:"addr"` // HOST:PORT that peers dial
	Socket       string    `json:"-"`    // path of the Unix socket that terminals attach to
	PID          int       `json:"pid"`
	Incarnation  uint64    `json:"incarnation,string"` // chosen at random on each start
	Started      time.Time `json:"started"`
	Ledger       string    `json:"ledger,omitempty"`
	Retired      []string  `json:"retired,omitempty"`       // fingerprints of the most recently retired cookies
	Second       string    `json:"second,omitempty"`        // fingerprint of the other cookie accepted during a rotation
	IsApart      bool      `json:"apart,omitempty"`         // the node doesn't join others in this directory automatically
	IsTransient  bool      `json:"transient,omitempty"`     // the node is only a guest, so it leaves the port file alone
	NeedsCompany bool      `json:"needs_company,omitempty"` // the node is a script that has yet to find a lot among the others
}

const (
	maxRetired    = 4    // maximum length of LiveNode.Retired
	maxFileSize   = 4096 // in bytes; a typical entry needs about 300
	maxSocketPath = 103  // macOS's limit in bytes; Linux allows 107
)

// MaxDirPath is the length in bytes of the longest runtime directory path that leaves room for any node's socket.
const MaxDirPath = maxSocketPath - len("/") - 32 - len("-1a2b3c4d.sock") // 32 is the maximum length of a name

var (
	namePattern        = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)
	fingerprintPattern = regexp.MustCompile(`^[0-9a-f]{16}$`)
	hostPattern        = regexp.MustCompile(`^[A-Za-z0-9.:%_-]{1,255}$`)
	fileNamePattern    = regexp.MustCompile(`^([a-z0-9-]{1,32}-[0-9a-f]{8})\.(lock|json|sock|port|tmp)$`)
)

func (id ID) validate() error {
	switch {
	case !namePattern.MatchString(id.Name):
		return fmt.Errorf("name %.40q: use 1 to 32 of a-z, 0-9 and -", id.Name)
	case !namePattern.MatchString(id.Cluster):
		return fmt.Errorf("cluster %.40q: use 1 to 32 of a-z, 0-9 and -", id.Cluster)
	case !fingerprintPattern.MatchString(id.Fingerprint):
		return fmt.Errorf("fingerprint %.40q: want 16 hexadecimal digits", id.Fingerprint)
	}
	return nil
}

// fileStem returns the base name shared by a node's files. It starts with the node's name so that people can find them,
// and hashes the rest of the ID to keep the socket path short.
func (id ID) fileStem() string {
	sum := sha256.Sum256([]byte(id.Cluster + "/" + id.Fingerprint + "/" + id.Name))
	return id.Name + "-" + hex.EncodeToString(sum[:4])
}

func nameInStem(stem string) string { return stem[:len(stem)-len("-1a2b3c4d")] }

// parsePort validates a HOST:PORT address and returns its port. It rejects hosts that could garble a terminal.
func parsePort(addr string) (port int, err error) {
	host, digits, err := net.SplitHostPort(addr)
	if err != nil || !hostPattern.MatchString(host) {
		return 0, fmt.Errorf("address %.80q: want HOST:PORT", addr)
	}
	return parseNumber(digits, 16)
}

// parseNumber parses a positive decimal integer that fits in the given number of bits.
func parseNumber(digits string, bits int) (int, error) {
	n, err := strconv.ParseUint(digits, 10, bits)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%.20q: want a number from 1 to %d", digits, 1<<bits-1)
	}
	return int(n), nil
}

// decodeEntry parses an entry file. It rejects entries that are malformed or whose ID doesn't match the file's stem.
func decodeEntry(stem string, data []byte) (LiveNode, error) {
	var e LiveNode
	if err := json.Unmarshal(data, &e); err != nil {
		return LiveNode{}, fmt.Errorf("entry %s: %w", stem, err)
	}
	if !e.isWellFormed() || e.fileStem() != stem {
		return LiveNode{}, fmt.Errorf("entry %s is malformed", stem)
	}
	return e, nil
}

func (e LiveNode) isWellFormed() bool {
	if _, err := parsePort(e.Addr); err != nil {
		return false
	}
	if e.validate() != nil || e.PID <= 0 {
		return false
	}
	malformed := func(f string) bool { return !fingerprintPattern.MatchString(f) }
	return len(e.Retired) <= maxRetired && !slices.ContainsFunc(e.Retired, malformed)
}

// paths holds the locations of one node's files, which the package comment describes.
type paths struct{ stem, lock, entry, socket, port, temp string }

func pathsOf(dir, stem string) paths {
	base := filepath.Join(dir, stem)
	return paths{stem, base + ".lock", base + ".json", base + ".sock", base + ".port", base + ".tmp"}
}

// readEntry reads and validates the node's entry. It doesn't check that the node is alive.
func (p paths) readEntry() (LiveNode, error) {
	data, err := readFile(p.entry)
	if err != nil {
		return LiveNode{}, err
	}
	if !hasSameOwner(p.entry, p.socket) {
		return LiveNode{}, fmt.Errorf("%s belongs to another user", p.socket)
	}
	e, err := decodeEntry(p.stem, data)
	e.Socket = p.socket
	return e, err
}

// readNumber reads the PID in a lock file (31 bits) or the port in a port file (16 bits).
func readNumber(path string, bits int) (int, error) {
	data, err := readFile(path)
	if err != nil {
		return 0, err
	}
	return parseNumber(strings.TrimSuffix(string(data), "\n"), bits)
}

// readFile reads a file that anyone may have planted. It never follows a symlink or blocks on a FIFO, and accepts only
// small regular files that pass checkOwner.
func readFile(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileSize {
		return nil, fmt.Errorf("%s is not a small regular file", path)
	}
	if err := checkOwner(path, info); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(f, maxFileSize))
}

// ReplaceFile writes data to temp and atomically renames it to path, so that readers never see a partial file. The
// caller must ensure that nobody else is using temp, typically by locking the directory. ReplaceFile doesn't fsync,
// because these files are of little use after a system crash.
func ReplaceFile(path, temp string, data []byte) error {
	// Retry the whole write on EINTR, because an interrupted close may have lost data.
	err := mapped.Retry(func() error {
		_ = os.Remove(temp) // a killed process may have left this file
		// O_EXCL avoids writing to a file or symlink planted by another user.
		f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(data)
		closeErr := f.Close()
		return cmp.Or(err, closeErr)
	})
	if err == nil {
		err = os.Rename(temp, path)
	}
	if err != nil {
		_ = os.Remove(temp)
	}
	return err
}
