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

// formatVersion is the version of the on-disk format that this release writes. Every future release must be able to
// read all earlier versions. docs/disk.md lists the files in a data directory.
//
// In format 1, a segment or snapshot is a sequence of records, which in a segment may be followed by zero padding.
// Integers are little-endian. Each record consists of a CRC-32C checksum of the remaining fields (4 bytes), the length
// of the data (4 bytes), the kind (1 byte) and the data:
//
//	kind  ledger  data
//	s     both    Sync marker: the length of the segment's durable prefix (8 bytes). Written after each sync.
//	e     both    End record, with no data. Seals every complete snapshot, and every segment but the last.
//	D     crdt    Mutations in their wire encoding (see lot/crdt/pack.go).
//	C     crdt    A StateChunk (see lot/wire/parking.proto). A snapshot's chunks add up to the full state.
//	R     raft    The member's ID, former ID and group ID (8 bytes each), its restart count (4 bytes), and whether
//	              the group may have accepted requests (1 byte). A raftpb.Message follows, with the term, the vote,
//	              the commit index, and any new snapshot and entries. A new ID starts an empty log.
//	N     raft    A member's ID (8 bytes), followed by its node's name.
const formatVersion = 1

// The format file is plain text and identifies the directory's format version and owner. Its first line must keep this
// form, so that older releases can recognise newer formats.
const (
	formatFile = "format"
	formatText = "parking data %d\ncluster %s\nnode %s\nledger %s\n"
)

func (j *Journal) encodeFormat() []byte {
	return fmt.Appendf(nil, formatText, formatVersion, j.Cluster, j.Node, j.Ledger)
}

// checkVersion rejects a formatFile that declares a newer format than this release can read.
func (j *Journal) checkVersion(text []byte) error {
	words := append(strings.Fields(string(text)), "", "", "")
	version, _ := strconv.Atoi(words[2])
	if words[0] == "parking" && words[1] == "data" && version > formatVersion {
		return fmt.Errorf("%s was written by a newer version of parking (format %d, but this version reads only format %d); "+
			"upgrade parking, or use a different --data directory",
			j.FS, version, formatVersion)
	}
	return nil
}

func (j *Journal) checkOwner(text []byte) error {
	var version int
	var cluster, node, ledger string
	_, err := fmt.Sscanf(string(text), formatText, &version, &cluster, &node, &ledger)
	switch {
	case err != nil || version != formatVersion:
		return j.damageError("its %q file is missing or unreadable", formatFile)
	case cluster != j.Cluster:
		return fmt.Errorf("%s belongs to cluster %.40q, not %q; pass --cluster %.40[2]s, or use a different --data directory",
			j.FS, cluster, j.Cluster)
	case node != j.Node:
		return fmt.Errorf("%s belongs to node %.40q, not %q; "+
			"rename the directory back to %.40[2]s or, if it is a copy, start %[3]s with an empty one",
			j.FS, node, j.Node)
	case ledger != j.Ledger:
		return fmt.Errorf("%s was created with ledger %.40q, not %q; pass --ledger %.40[2]s, or use a different --data directory",
			j.FS, ledger, j.Ledger)
	}
	return nil
}

func (j *Journal) damageError(format string, args ...any) error {
	return fmt.Errorf("%s is damaged: %s; move the whole directory aside and restart %s, "+
		"which will copy the lot from the other nodes if they have it",
		j.FS, fmt.Sprintf(format, args...), j.Node)
}

// HasJournal reports whether path is a node's data directory. It looks only at the start of the format file.
func HasJournal(path string) bool {
	text, _ := os.ReadFile(filepath.Join(path, formatFile))
	return bytes.HasPrefix(text, []byte("parking data "))
}

// Lots returns the names of the data directories in parent whose journals are corrupt or have ever held a record.
func Lots(parent string) (names []string) {
	entries, _ := os.ReadDir(parent) // best effort, since Open reports an unreadable directory
	for _, e := range entries {
		path := filepath.Join(parent, e.Name())
		firstSegment := filepath.Join(path, fileName(1, segmentExt))
		if HasJournal(path) && !isBlank(firstSegment) {
			names = append(names, e.Name())
		}
	}
	return names
}

// ForeignLots returns the subset of [Lots] that a node with the given cluster and ledger couldn't open under the
// directory's name, judging by the format file.
func ForeignLots(parent, cluster, ledger string) []string {
	return slices.DeleteFunc(Lots(parent), func(name string) bool {
		text, _ := os.ReadFile(filepath.Join(parent, name, formatFile))
		return string(text) == fmt.Sprintf(formatText, formatVersion, cluster, name, ledger)
	})
}

// isBlank reports whether the segment at path exists and contains no records other than sync markers.
func isBlank(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	for {
		var next, zeros [dataOffset + 8]byte
		_, _ = io.ReadFull(f, next[:]) // a short read leaves zeros, which count as padding
		if r, _ := decodeRecord(next[:]); r.Kind != kindSynced {
			return next == zeros
		}
	}
}

// Segments and snapshots are named by an eight-digit number and one of these extensions. Snapshot N supersedes all
// files with lower numbers.
const (
	segmentExt  = ".segment"
	snapshotExt = ".snapshot"
)

func fileName(number int, ext string) string { return fmt.Sprintf("%08d%s", number, ext) }

// parseFileName is the inverse of fileName. It returns 0 and "" for anything other than a segment or a snapshot.
func parseFileName(name string) (number int, ext string) {
	for _, ext := range []string{segmentExt, snapshotExt} {
		if n, _ := strconv.Atoi(strings.TrimSuffix(name, ext)); n > 0 && name == fileName(n, ext) {
			return n, ext
		}
	}
	return 0, ""
}
