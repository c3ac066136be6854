package repl

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"parking/lot"
	"parking/node/core/wait"
	"parking/node/lab/saved"
	"parking/repl/internal/lotfile"
	"parking/repl/internal/spelling"
)

// This file decides when "save" may replace a file. It refuses if:
//
//   - the file is neither empty nor a saved lot ([checkSaveTarget]);
//   - the node has no majority and its own copy is empty ([checkReading]);
//   - the node has a reason to doubt its copy ([call.doubtAboutLot]), and the file would lose something ([lotFile.platesToKeep]).
//
// Otherwise it replaces the file, but first makes a backup if:
//
//   - the file is damaged, or shares no entry with the lot ([lotFile.newGuard]);
//   - the file is from the same lot, and has changes that the node has missed ([isBehind]).

func checkSaveTarget(path string) error {
	return CheckReplaceable(path, "a saved lot", lotfile.Recognize)
}

var errEmptyCopy = errors.New("the node's own copy of the lot is empty")

// checkReading rejects the answer to a "read" command if it is both stale and empty. The node may never have had the lot.
func checkReading(command string, r *readingStream) error {
	if command == readStale && !r.hasVehicle() {
		return errEmptyCopy
	}
	return nil
}

// These results of doubtAboutLot mark a save as stale. Terminals of other versions compare against them, so the wording
// must never change.
const (
	isCutOff       = "is cut off from the lot"
	mayHaveOldData = "found only itself at --join and may have an old copy in --data"
)

// doubtAboutLot returns a reason to suspect that this replica isn't the lot the user wants to save, or "".
func (c *call) doubtAboutLot() string {
	status := c.node.Status()
	foundOnlyItself := c.engine.FoundOnlyItself != nil && c.engine.FoundOnlyItself()
	mayBeBehind := foundOnlyItself && status.Group.Leader == "" // a Raft leader vouches for the read
	switch {
	case mayBeBehind && status.Data != "":
		return mayHaveOldData
	case status.IsCutOff:
		return isCutOff
	case c.engine.HasSkippedLot:
		return "was started without --sname and has skipped a lot in --data"
	case mayBeBehind:
		return "found only itself at --join"
	}
	return ""
}

// errDoubtful aborts a save in which a suspect replica would overwrite data that it doesn't have.
var errDoubtful = errors.New("the file has more than this copy")

// platesToKeep returns the plates in the existing file if the replica is suspect, and none otherwise. A suspect replica
// gets errDoubtful if the file is damaged, its settings differ from head's, or it may be newer than the replica.
func (f lotFile) platesToKeep(head lotfile.Lot) (map[lot.Plate]bool, error) {
	plates := make(map[lot.Plate]bool)
	info, err := os.Stat(f.path)
	hasContent := err == nil && info.Size() > 0
	if f.doubt == "" || !hasContent {
		return plates, nil
	}
	if f.doubt == mayHaveOldData { // an old copy would also bring back vehicles that have left
		return nil, errDoubtful
	}
	content, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	old, err := lotfile.Read(f.name, content)
	if err != nil || old.Spaces != head.Spaces || old.Gates != head.Gates {
		return nil, errDoubtful
	}
	for _, v := range old.Vehicles {
		plates[v.Plate] = true
	}
	return plates, nil
}

// sampleSize is how many of the old file's vehicles save looks at. It bounds the memory that a large save needs.
const sampleSize = 1000

// A saveGuard compares the old file with the new lot, one vehicle at a time.
//
// A single shared entry proves that the two are related. That rule ignores the node's state, because a node that has
// restarted empty can't tell that anything is missing.
type saveGuard struct {
	missing   map[lot.Plate]bool // plates that must survive and haven't turned up yet
	sample    map[entryKey]bool  // entries from the old file
	unrelated string             // why the old file seems unrelated, for the user; empty if it doesn't
	isNewer   bool               // the old file has changes that the new lot may be missing
}

// newGuard reads as much of the old file as the rules need. head describes the new lot, which includes at least the
// changes in included.
func (f lotFile) newGuard(head lotfile.Lot, included lotfile.VersionVector) (*saveGuard, error) {
	missing, err := f.platesToKeep(head)
	if err != nil {
		return nil, err
	}
	g := &saveGuard{missing: missing, sample: make(map[entryKey]bool), isNewer: isBehind(included, f.seen)}
	_, vehicles, err := lotfile.Sample(f.path, sampleSize)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		g.unrelated = "appears to be damaged"
	case len(vehicles) >= sampleSize:
		g.unrelated = fmt.Sprintf("shares none of its first %d entries with the current lot", sampleSize)
	case len(vehicles) > 0:
		g.unrelated = "shares no entry with the current lot"
	}
	for _, v := range vehicles {
		for _, key := range entryKeys(v) {
			g.sample[key] = true
		}
	}
	return g, nil
}

// observe must be called for every vehicle in the new lot.
func (g *saveGuard) observe(v lot.Vehicle) {
	delete(g.missing, v.Plate)
	if g.unrelated == "" {
		return
	}
	for _, key := range entryKeys(v) {
		if g.sample[key] {
			g.unrelated = ""
		}
	}
}

// decide returns errDoubtful if the old file must stay. Otherwise it returns why the file needs a backup, or "".
func (g *saveGuard) decide() (backupReason string, err error) {
	if len(g.missing) > 0 {
		return "", errDoubtful
	}
	var reasons []string
	if g.unrelated != "" {
		reasons = append(reasons, g.unrelated)
	}
	if g.isNewer {
		reasons = append(reasons, "has changes that this node has missed")
	}
	return strings.Join(reasons, " and "), nil
}

// An entryKey identifies an entry in a way that survives load, which normalizes plates and truncates times.
type entryKey struct {
	plate     string
	unixMilli int64
}

func entryKeys(v lot.Vehicle) []entryKey {
	plate := strings.TrimSpace(spelling.NormalizePlate(string(v.Plate), func(string) bool { return false }))
	keys := []entryKey{{plate, v.Since.UnixMilli()}}
	for _, conflict := range v.Conflicts {
		keys = append(keys, entryKey{plate, conflict.Since.UnixMilli()})
	}
	return keys
}

const (
	// catchUpTimeout is how long save waits for the changes that the old file has. After a save on another node, they are
	// usually still in flight, and without the wait, routine saves would pile up backups.
	catchUpTimeout  = 2 * time.Second
	catchUpInterval = 50 * time.Millisecond
)

// versionOf returns the version vector of the saved lot at path, if it has one.
func versionOf(path string) lotfile.VersionVector {
	seen, _, _ := lotfile.Sample(path, sampleSize) // newGuard deals with a damaged file
	return seen
}

// awaitChanges waits until the node isn't behind seen, or for catchUpTimeout.
func (c *call) awaitChanges(seen lotfile.VersionVector) error {
	deadline := time.Now().Add(catchUpTimeout)
	for len(seen) > 0 && time.Now().Before(deadline) {
		ours, err := c.queryVersion()
		if err != nil || !isBehind(ours, seen) {
			return err
		}
		if !wait.For(c.ctx, catchUpInterval) {
			return interruptedError(c.ctx)
		}
	}
	return nil
}

// isBehind reports whether two version vectors are from the same lot, and theirs has a change that ours doesn't.
//
// They are from the same lot if they have changes from the same process. A cluster that has merely loaded the file shares
// none, so it isn't behind. Nor do the authors that "load" makes up count, since lots that load one file get the same ones.
func isBehind(ours, theirs lotfile.VersionVector) bool {
	isSameLot, missesChange := false, false
	for replica, seq := range theirs {
		if ours[replica] > 0 && !isLoadAuthor(replica) {
			isSameLot = true
		}
		if ours[replica] < seq {
			missesChange = true
		}
	}
	return isSameLot && missesChange
}

// isLoadAuthor applies [saved.IsAuthor] to a key of a version vector, which has the form NAME/INCARNATION.
func isLoadAuthor(replica string) bool {
	name, hex, _ := strings.Cut(replica, "/")
	incarnation, err := strconv.ParseUint(hex, 16, 64)
	return err == nil && saved.IsAuthor(lot.Host{Node: name, Incarnation: incarnation})
}
