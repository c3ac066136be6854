package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"parking/node/disk"
	"parking/repl"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// A refusedLotError means that the node can't open its existing directory under --data. Another name may work.
type refusedLotError struct{ error }

func (e refusedLotError) Unwrap() error { return e.error }

func isRefusedLot(err error) bool {
	_, ok := errors.AsType[refusedLotError](err)
	return ok
}

// checkData returns an error if the node's data directory neither exists nor can be created.
func checkData(s *settings.Settings) error {
	path, err := s.DataDir()
	if path == "" || disk.HasJournal(path) {
		return err
	}
	if parent := filepath.Dir(path); disk.HasJournal(parent) { // "status" prints this path, so users paste it
		return fmt.Errorf("%s is a single node's directory, but --data expects its parent; pass --data %s",
			parent, filepath.Dir(parent))
	}
	return disk.CheckCreatable(path)
}

// openData opens and locks the node's data directory, if --data is set.
func (h *Node) openData() (err error) {
	path, _ := h.settings.DataDir() // checkData reports the error
	if err := checkData(h.settings); err != nil || path == "" {
		return err
	}
	_, err = os.Lstat(path)
	h.hadData = err == nil
	h.isDataNew = !disk.HasJournal(path)
	h.data, err = disk.OpenDir(path)
	return h.wrapDataError(err)
}

// wrapDataError wraps a non-nil err in a refusedLotError if the node's data directory already existed.
func (h *Node) wrapDataError(err error) error {
	if err != nil && h.hadData {
		return refusedLotError{err}
	}
	return err
}

// DataLine returns a message saying which data directory the node opened or created, and how many vehicles it held. It
// returns "" without --data. Call it before [Node.Start].
func (h *Node) DataLine() string {
	if h.data == nil {
		return ""
	}
	if !h.isDataNew {
		return fmt.Sprintf("%s has read %s, with %s", h.Name(), h.data, repl.Count(h.Replica.Spaces().Taken, "vehicle"))
	}
	line := fmt.Sprintf("%s has created %s, with 0 vehicles", h.Name(), h.data)
	if names := h.idleLots(); len(names) > 0 {
		line += fmt.Sprintf("; the same --data also has the lot of %s, which --sname chooses", abbreviateNames(names))
	}
	return line
}

// idleLots returns the names of the other lots under --data whose nodes aren't running on this host.
func (h *Node) idleLots() []string {
	running, _ := rundir.List(h.directory.path) // at worst, the user gets an unnecessary hint
	return slices.DeleteFunc(storedLots(h.settings), func(name string) bool {
		return name == h.Name() || slices.ContainsFunc(running, func(n rundir.LiveNode) bool { return n.Name == name })
	})
}

// storedLots returns the names of the nodes that have a lot under --data.
func storedLots(s *settings.Settings) []string {
	parent, _ := s.Expand(s.Data) // openData reports the error
	return disk.Lots(parent)
}
