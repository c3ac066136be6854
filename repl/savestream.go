package repl

import (
	"cmp"
	"errors"
	"io"
	"sync"
	"time"

	"parking/lot"
	"parking/node"
	"parking/repl/internal/lotfile"
	"parking/repl/internal/spelling"
)

const readStale = "read " + staleOption

// saveReading pipes the answer of a "read" command into file, without buffering the lot. The file is replaced only on
// success. The returned stream has been consumed, but still holds the header fields and the count.
func (c *call) saveReading(file lotFile, command string) (*readingStream, error) {
	// "read" doesn't report its version vector, so bracket its snapshot. The old file is compared with the lower bound, and
	// the new one gets the upper bound. Either way, a change that arrives in between can only cause a spare backup.
	included, err := c.queryVersion()
	if err != nil {
		return nil, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	document, out := io.Pipe()
	defer document.Close() // unblocks the writer, so it must run before Wait
	running.Go(func() {
		err := c.shell.Session.Exec(c.ctx, Parse(command), Options{Format: JSON}, out, io.Discard)
		out.CloseWithError(err)
	})
	r, err := openReading(document)
	if err != nil {
		return nil, err
	}
	if err := checkReading(command, r); err != nil {
		return nil, err
	}
	seen, err := c.queryVersion()
	if err != nil {
		return nil, err
	}
	if r.ledger == node.RaftLedger && command != readStale {
		included = seen // a linearizable read has fetched whatever this log had committed when the old file was saved
	}
	head := lotfile.Lot{
		Format:  lotfile.Format,
		Version: lotfile.Version,
		Saved:   time.Now().UTC().Truncate(time.Second),
		Ledger:  r.ledger,
		Seen:    seen,
		Spaces:  r.spaces.Total,
		Gates:   file.gates,
	}
	if err := c.replaceSavedLot(file, head, included, r); err != nil {
		return nil, err
	}
	return r, nil
}

// replaceSavedLot writes head and r's vehicles to file, with a backup if the file's guard asks for one.
func (c *call) replaceSavedLot(file lotFile, head lotfile.Lot, included lotfile.VersionVector, r *readingStream) error {
	b := &backup{path: file.path}
	err := streamToFile(file.path, 0o600, func(w io.Writer) error { // only the user may read the plates
		guard, err := file.newGuard(head, included)
		if err != nil {
			return err
		}
		if err := writeLot(w, head, r, guard); err != nil {
			return err
		}
		reason, err := guard.decide()
		if err != nil || reason == "" {
			return err
		}
		return b.create(reason)
	})
	if err != nil {
		b.discard()
	}
	if b.suffix != "" {
		kept := cmp.Or(b.target, file.name) + b.suffix
		c.printRemark("note: kept the old file as %s because it %s", spelling.Printable(kept), b.reason)
	}
	switch {
	case r.err != nil:
		return r.err
	case errors.Is(err, errDoubtful):
		return lot.Refuse(lot.Unreachable, "cannot save the lot in %q: this node %s, "+
			"so it won't replace a saved lot; choose a new file", file.name, file.doubt)
	case err != nil:
		return lot.Refuse(lot.Refused, "cannot save the lot in %q: %v", file.name, err)
	}
	return nil
}

// writeLot streams the lot to w, showing each vehicle to guard. On error, the output must be discarded.
func writeLot(w io.Writer, head lotfile.Lot, r *readingStream, guard *saveGuard) error {
	vehicles := func(yield func(lot.Vehicle) bool) {
		for v := range r.vehicles {
			guard.observe(v)
			if !yield(v) {
				return
			}
		}
	}
	writeErr := head.Write(w, vehicles, lotfile.MaxSize)
	return cmp.Or(writeErr, r.err)
}
