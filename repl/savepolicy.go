package repl

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"parking/lot"
	"parking/node/saved"
	"parking/node/wait"
	"parking/repl/lotfile"
)

// "save" keeps the old file as a backup unless it can show that nothing is lost; see [call.whyKeep]. It refuses if:
//
//   - the file is neither empty nor a saved lot, or is read-only;
//   - the node has no Raft majority and its copy is empty, so it may never have had the lot;
//   - the node is cut off from the lot, and the file has vehicles.

// A loadedFile records that a terminal has loaded a file into one process of a node.
type loadedFile struct {
	hash        lotfile.Hash
	incarnation string
}

// whyKeep returns the reason to back up file before replacing it with a lot that has at least the changes in ours, or "" if
// there is none.
func (c *call) whyKeep(file lotFile, ours nodeVersion) string {
	if file.isEmpty() {
		return ""
	}
	hash, changes, _ := lotfile.Inspect(file.path) // the backup will report a read error
	switch {
	case slices.Contains(c.shell.loaded, loadedFile{hash, ours.Incarnation}):
		return ""
	case len(changes) == 0:
		return "may have been edited or damaged, or saved by an earlier version"
	case !ours.changes().Covers(changes):
		return "has changes that this node has missed"
	}
	return ""
}

// isEmpty reports whether the file is missing or has no content.
func (f lotFile) isEmpty() bool {
	info, err := os.Stat(f.path)
	return os.IsNotExist(err) || err == nil && info.Size() == 0
}

// mayHaveVehicles reports whether the file has vehicles, or is too damaged to tell.
func (f lotFile) mayHaveVehicles() bool {
	if f.isEmpty() {
		return false
	}
	content, err := os.Open(f.path)
	if err != nil {
		return true
	}
	defer content.Close()
	old, err := lotfile.Read(f.name, content)
	return err != nil || len(old.Vehicles) > 0
}

const (
	// catchUpTimeout is how long save waits for the changes that the old file has. After a save on another node, they are
	// usually still in flight, and without the wait, routine saves would pile up backups.
	catchUpTimeout  = 2 * time.Second
	catchUpInterval = 50 * time.Millisecond
)

// awaitChanges waits until the node has the file's changes, or for catchUpTimeout. It doesn't wait for another lot's.
func (c *call) awaitChanges(file lotFile) error {
	_, theirs, _ := lotfile.Inspect(file.path)
	deadline := time.Now().Add(catchUpTimeout)
	for len(theirs) > 0 && time.Now().Before(deadline) {
		version, err := c.queryVersion()
		ours := version.changes()
		if err != nil || ours.Covers(theirs) || !shareProcess(ours, theirs) {
			return err
		}
		if !wait.For(c.ctx, catchUpInterval) {
			return interruptedError(c.ctx)
		}
	}
	return nil
}

// shareProcess reports whether a and b have changes by the same process. The authors that "load" makes up don't count, since
// all lots that load a file get the same ones.
func shareProcess(a, b lotfile.Changes) bool {
	for replica := range b {
		name, hex, _ := strings.Cut(replica, "/")
		incarnation, _ := strconv.ParseUint(hex, 16, 64)
		if len(a[replica]) > 0 && !saved.IsAuthor(lot.Host{Node: name, Incarnation: incarnation}) {
			return true
		}
	}
	return false
}
