package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"parking/node/discover"
	"parking/node/disk"
	"parking/repl"
	"parking/repl/settings"
)

// A refusedLotError means that the node can't open its existing directory under --data. Another name may work.
type refusedLotError struct{ error }

func (e refusedLotError) Unwrap() error { return e.error }

func isRefusedLot(err error) bool {
	_, ok := errors.AsType[refusedLotError](err)
	return ok
}

// mayStartOver reports whether a node that can't open s.Name's lot may start an empty one under another name. Only a
// foreign lot, such as another cluster's, qualifies. A damaged or locked lot is probably the one that the user wants, and
// an empty one would hide the problem. Without a prompt, the default name's lot never qualifies, since the note about
// skipping it may go unread.
func mayStartOver(s *settings.Settings) bool {
	parent, _ := s.Expand(s.Data)
	isForeign := slices.Contains(disk.ForeignLots(parent, s.Cluster, s.Ledger), s.Name)
	if !isForeign {
		return false
	}
	return s.Interactive() || !isDefaultName(s.Name)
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
	h.hadLot = slices.Contains(storedLots(h.settings), h.settings.Name)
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
	running, _ := discover.List(h.directory.path) // at worst, the user gets an unnecessary hint
	return slices.DeleteFunc(storedLots(h.settings), func(name string) bool {
		return name == h.Name() || slices.ContainsFunc(running, func(n discover.LiveNode) bool { return n.Name == name })
	})
}

// storedLots returns the names of the nodes that have a lot under --data.
func storedLots(s *settings.Settings) []string {
	parent, _ := s.Expand(s.Data) // openData reports the error
	return disk.Lots(parent)
}

// fallbackFile marks a lot that a node created after skipping another, perhaps because of a wrong --cluster or --ledger.
// Until the user chooses that lot with --sname, opening it counts as another skip.
const fallbackFile = "fallback"

func isFallback(s *settings.Settings, name string) bool {
	parent, _ := s.Expand(s.Data)
	_, err := os.Stat(filepath.Join(parent, name, fallbackFile))
	return s.Data != "" && err == nil
}

// updateFallback creates, reports or removes the node's fallbackFile.
func (h *Node) updateFallback(note func(string)) error {
	dir, _ := h.settings.DataDir() // openData reports the error
	path := filepath.Join(dir, fallbackFile)
	switch {
	case h.data == nil:
	case !h.settings.HasSkippedLot:
		_ = os.Remove(path) // usually there is none
	case !h.hadLot:
		return os.WriteFile(path, nil, 0o600)
	case isFallback(h.settings, h.Name()):
		note(fmt.Sprintf("note: %s was created because another lot in --data could not be opened; "+
			"check --cluster and --ledger, or start once with --sname %[1]s to keep this lot", h.Name()))
	}
	return nil
}

// preferredLots returns the stored lots that a node without --sname tries first. Once the user has corrected the flags,
// a fallback for the wrong ones must not hide the real lot.
func preferredLots(s *settings.Settings) []string {
	parent, _ := s.Expand(s.Data)
	lots := disk.Lots(parent)
	foreign := disk.ForeignLots(parent, s.Cluster, s.Ledger)
	if len(foreign) == len(lots) {
		return lots
	}
	return slices.DeleteFunc(lots, func(name string) bool { return slices.Contains(foreign, name) && isFallback(s, name) })
}
