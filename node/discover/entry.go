package discover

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

// An ID identifies a node in a runtime directory, through which the nodes of one host find each other.
type ID struct {
	Name        string `json:"name"`        // 1 to 32 of a-z, 0-9 and -
	Cluster     string `json:"cluster"`     // 1 to 32 of a-z, 0-9 and -
	Fingerprint string `json:"fingerprint"` // identifies the cookie, the cluster's secret: 16 hexadecimal digits
}

// A LiveNode describes a node that has published its address.
type LiveNode struct {
	ID
	Addr        string    `json:"addr"` // HOST:PORT for other nodes
	Socket      string    `json:"-"`    // path of the unix socket for terminals
	PID         int       `json:"pid"`
	Incarnation uint64    `json:"incarnation,string"` // a new random number at each start
	Started     time.Time `json:"started"`
	Ledger      string    `json:"ledger,omitempty"`  // empty before version 0.5.0
	Retired     []string  `json:"retired,omitempty"` // fingerprints of the node's latest former cookies
	Second      string    `json:"second,omitempty"`  // fingerprint of the other cookie that it accepts during a rotation
	IsApart     bool      `json:"apart,omitempty"`   // it does not join the nodes of this directory by itself
}

const (
	maxRetired    = 4    // limits the fingerprints of former cookies in an entry
	maxFileSize   = 4096 // limits the size of each file in bytes; an entry has about 300
	maxSocketPath = 103  // limits the path of a unix socket in bytes, as macOS does; Linux allows 107
)

// MaxDirPath is the length in bytes up to which the path of a runtime directory leaves room for the socket of any node.
const MaxDirPath = maxSocketPath - len("/") - 32 - len("-1a2b3c4d.sock") // a name has up to 32 bytes

var (
	namePattern        = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)
	fingerprintPattern = regexp.MustCompile(`^[0-9a-f]{16}$`)
	hostPattern        = regexp.MustCompile(`^[A-Za-z0-9.:%_-]{1,255}$`)
	fileNamePattern    = regexp.MustCompile(`^([a-z0-9-]{1,32}-[0-9a-f]{8})\.(lock|json|sock|port|tmp)$`)
)

// validate returns an error if a part of the ID is malformed.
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

// fileStem returns the common part of the names of a node's files. It is short, because the path of a socket is
// limited. It starts with the name of the node, so that people find the files.
func (id ID) fileStem() string {
	sum := sha256.Sum256([]byte(id.Cluster + "/" + id.Fingerprint + "/" + id.Name))
	return id.Name + "-" + hex.EncodeToString(sum[:4])
}

// parsePort returns the port of an address HOST:PORT. It returns an error if HOST could garble a terminal.
func parsePort(addr string) (port int, err error) {
	host, digits, err := net.SplitHostPort(addr)
	if err != nil || !hostPattern.MatchString(host) {
		return 0, fmt.Errorf("address %.80q: want HOST:PORT", addr)
	}
	return parseNumber(digits, 16)
}

// parseNumber parses a positive number that fits into the given number of bits.
func parseNumber(digits string, bits int) (int, error) {
	n, err := strconv.ParseUint(digits, 10, bits)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%.20q: want a number from 1 to %d", digits, 1<<bits-1)
	}
	return int(n), nil
}

// decodeEntry parses the entry in the file with the given stem. It accepts only entries that Publish could write.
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

// paths has the paths of a node's files.
type paths struct{ stem, lock, entry, socket, port, temp string }

func pathsOf(dir, stem string) paths {
	base := filepath.Join(dir, stem)
	return paths{stem, base + ".lock", base + ".json", base + ".sock", base + ".port", base + ".tmp"}
}

// readEntry returns the node's entry, even if the node is dead.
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

// readNumber reads a process ID of 31 bits from a lock file, or a port of 16 bits from a port file.
func readNumber(path string, bits int) (int, error) {
	data, err := readFile(path)
	if err != nil {
		return 0, err
	}
	return parseNumber(strings.TrimSuffix(string(data), "\n"), bits)
}

// readFile reads a small regular file of this user. It does not follow a symbolic link, and does not block.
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

// ReplaceFile writes data to the file temp, and then moves it to path, so that readers always find a complete file. The
// caller must lock the directory first. ReplaceFile does not wait for the disk, because the file is of little use after
// a crash of the system.
func ReplaceFile(path, temp string, data []byte) error {
	// An interrupted close may have lost the data, so the whole write is repeated.
	err := mapped.Retry(func() error {
		_ = os.Remove(temp) // a killed process may have left this file
		// With O_EXCL, the data goes to no file or link that another user has put there.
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
