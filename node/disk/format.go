package disk

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// formatVersion is the version of the files that this program writes. Each later release must still read all earlier
// versions. docs/disk.md lists the files.
//
// In format 1, segments and snapshots are sequences of records, and numbers are little-endian. A record consists of the
// CRC-32C of its other fields (4 bytes), the length of its data (4 bytes), its kind (1 byte), and the data:
//
//	kind  ledger  data
//	s     both    how many bytes of this segment are synced (8 bytes). This record follows each sync.
//	e     both    none. This record ends each complete snapshot, and each segment but the latest.
//	D     crdt    changes, encoded as between nodes: see lot/crdt/pack.go.
//	C     crdt    a StateChunk of lot/wire/parking.proto. The chunks of a snapshot make up the whole lot.
//	R     raft    the node's ID, former ID and group ID (8 bytes each), its restarts (4 bytes), and whether the group
//	              may have accepted requests (1 byte). Then a Message of go.etcd.io/raft with the term, the vote, the
//	              commit index, and any new snapshot and entries. A new ID begins an empty log.
//	N     raft    the ID of a member (8 bytes), and the name of its node.
const formatVersion = 1

// The file formatFile says which version the other files have, and whose they are. It is plain text. All versions must
// begin with the first line of formatText.
const (
	formatFile = "format"
	formatText = "parking data %d\ncluster %s\nnode %s\nledger %s\n"
)

// encodeFormat returns the content of formatFile for a new directory.
func (j *Journal) encodeFormat() []byte {
	return fmt.Appendf(nil, formatText, formatVersion, j.Cluster, j.Node, j.Ledger)
}

// checkVersion returns an error if the text of formatFile comes from a newer version of this program.
func (j *Journal) checkVersion(text []byte) error {
	words := append(strings.Fields(string(text)), "", "", "")
	version, _ := strconv.Atoi(words[2])
	if words[0] == "parking" && words[1] == "data" && version > formatVersion {
		return fmt.Errorf("a newer parking has written %s in format %d, and this one reads only format %d; "+
			"upgrade parking, or give --data another directory",
			j.FS, version, formatVersion)
	}
	return nil
}

// checkOwner returns an error unless the text of formatFile names the cluster, the node and the ledger of this journal.
func (j *Journal) checkOwner(text []byte) error {
	var version int
	var cluster, node, ledger string
	_, err := fmt.Sscanf(string(text), formatText, &version, &cluster, &node, &ledger)
	switch {
	case err != nil || version != formatVersion:
		return j.damageError("its file %s is missing or unreadable", formatFile)
	case cluster != j.Cluster:
		return fmt.Errorf("%s belongs to the cluster %.40q, and not to %q; give --cluster %.40[2]s, or give --data another directory",
			j.FS, cluster, j.Cluster)
	case node != j.Node:
		return fmt.Errorf("%s belongs to the node %.40q, and not to %q; "+
			"give the directory its old name, or, if it is a copy, start %[3]s with an empty one",
			j.FS, node, j.Node)
	case ledger != j.Ledger:
		return fmt.Errorf("%s has a lot of the ledger %.40q, and not of %q; give --ledger %.40[2]s, or give --data another directory",
			j.FS, ledger, j.Ledger)
	}
	return nil
}

// damageError returns the error for a directory whose files are damaged.
func (j *Journal) damageError(format string, args ...any) error {
	return fmt.Errorf("%s is damaged: %s; keep it, and start %s with an empty directory, "+
		"so that it copies the lot from other nodes if they have it",
		j.FS, fmt.Sprintf(format, args...), j.Node)
}

// HasJournal reports whether a node keeps its journal in the directory with this path.
func HasJournal(path string) bool {
	text, _ := os.ReadFile(filepath.Join(path, formatFile))
	return bytes.HasPrefix(text, []byte("parking data "))
}

// Lots returns the names of the directories in parent whose journals have ever held a record. A damaged journal counts.
func Lots(parent string) (names []string) {
	entries, _ := os.ReadDir(parent) // Open reports errors
	for _, e := range entries {
		path := filepath.Join(parent, e.Name())
		firstSegment := filepath.Join(path, fileName(1, segmentExt))
		if HasJournal(path) && !isBlank(firstSegment) {
			names = append(names, e.Name())
		}
	}
	return names
}

// ForeignLots returns those of Lots whose formatFile doesn't fit a node with this cluster and ledger.
func ForeignLots(parent, cluster, ledger string) []string {
	return slices.DeleteFunc(Lots(parent), func(name string) bool {
		text, _ := os.ReadFile(filepath.Join(parent, name, formatFile))
		return string(text) == fmt.Sprintf(formatText, formatVersion, cluster, name, ledger)
	})
}

// isBlank reports whether a segment exists, and has only the records that follow syncs.
func isBlank(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	for {
		var next, zeros [dataOffset + 8]byte
		_, _ = io.ReadFull(f, next[:]) // the end of the file counts as zeros
		if r, _ := decodeRecord(next[:]); r.Kind != kindSynced {
			return next == zeros
		}
	}
}

// The name of a segment or a snapshot consists of its number and one of these extensions. Snapshot N has the effect of
// all segments before segment N.
const (
	segmentExt  = ".segment"
	snapshotExt = ".snapshot"
)

func fileName(number int, ext string) string { return fmt.Sprintf("%08d%s", number, ext) }

// parseFileName returns the number and the extension of a segment or a snapshot. For other files, the number is 0.
func parseFileName(name string) (number int, ext string) {
	for _, ext := range []string{segmentExt, snapshotExt} {
		if n, _ := strconv.Atoi(strings.TrimSuffix(name, ext)); n > 0 && name == fileName(n, ext) {
			return n, ext
		}
	}
	return 0, ""
}
