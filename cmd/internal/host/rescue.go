package host

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"parking/node/core/lifecycle"
	"parking/repl"
	"parking/repl/safefile"
	"parking/repl/settings"
)

// A node without --data can't know that its lot will outlive it: the members it sees may be stopping too. So it always
// leaves a copy in the state directory, and these limits keep the copies from piling up.
const (
	rescueDir      = "lots"
	maxRescues     = 200
	maxRescueBytes = 256 << 20
)

// Rescue saves the lot of a node that has no --data, and returns a line for the user if that may be the only copy. Call it
// after the node has left, so that it doesn't delay failover.
func (h *Node) Rescue() (line string) {
	vehicles := h.Spaces().Taken
	hasHandedOver := h.HasHandedOver()
	if h.data != nil || vehicles == 0 {
		return ""
	}
	if hasHandedOver && h.settings.IsScript() { // or every read-only script would leave a copy
		return ""
	}
	path, err := h.writeRescue()
	count := repl.Count(vehicles, "vehicle")
	switch {
	case hasHandedOver || h.Life.Since(lifecycle.Ready).IsZero():
		return ""
	case err != nil:
		return fmt.Sprintf("%s may have had the only copy of %s, and could not save it: %v; "+
			"next time, pass --data DIR or set XDG_STATE_HOME to a writable directory", h.Name(), count, err)
	}
	return fmt.Sprintf("%s has saved its %s; to bring the lot back, type: load %s", h.Name(), count, repl.Quote(path))
}

// writeRescue writes the node's lot to a file that is named after its content, so that equal copies share one.
func (h *Node) writeRescue() (path string, err error) {
	state, _, err := h.settings.StateDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(state, rescueDir)
	if err := settings.MakeUserDir(dir); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, ".partial-") // with mode 0600
	if err != nil {
		return "", err
	}
	defer os.Remove(f.Name())
	settings.InheritOwner(f.Name())

	hash := sha256.New()
	w := bufio.NewWriterSize(io.MultiWriter(f, hash), 64<<10)
	if err := cmp.Or(repl.WriteLot(w, h.Internals), w.Flush(), f.Sync(), f.Close()); err != nil {
		return "", err
	}
	path = filepath.Join(dir, fmt.Sprintf("%s-%.6x.json", h.Cluster(), hash.Sum(nil)))
	if err := os.Rename(f.Name(), path); err != nil {
		return "", err
	}
	safefile.SyncParent(path)
	pruneRescues(path, maxRescues, maxRescueBytes)
	return path, nil
}

// pruneRescues deletes the oldest files beside latest until the directory is within both limits. It never deletes latest,
// even if the clock has been set back.
func pruneRescues(latest string, maxFiles int, maxBytes int64) {
	dir, name := filepath.Split(latest)
	entries, _ := os.ReadDir(dir)
	var others []fs.FileInfo
	var size int64
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !rescueName.MatchString(e.Name()) {
			continue
		}
		size += info.Size()
		if e.Name() != name {
			others = append(others, info)
		}
	}
	slices.SortFunc(others, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for len(others) > 0 && (len(others) >= maxFiles || size > maxBytes) {
		_ = os.Remove(filepath.Join(dir, others[0].Name()))
		size -= others[0].Size()
		others = others[1:]
	}
}

// rescueName matches the files that writeRescue creates, including those that a kill has left unfinished. The user may keep
// others in the same directory.
var rescueName = regexp.MustCompile(`^([a-z0-9-]+-[0-9a-f]{12}\.json|\.partial-\d+)$`)
