package repl

import (
	"cmp"
	"errors"
	"io"
	"sync"
	"time"

	"parking/lot"
	"parking/repl/internal/lotfile"
	"parking/repl/internal/spelling"
)

const readStale = "read " + staleOption

// saveReading pipes the answer of a "read" command into file, without buffering the lot. The file is replaced only on
// success. The returned stream has been consumed, but still holds the header fields and the count.
func (c *call) saveReading(file lotFile, command string) (*readingStream, error) {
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
	head := lotfile.Lot{
		Format:  lotfile.Format,
		Version: lotfile.Version,
		Saved:   time.Now().UTC().Truncate(time.Second),
		Ledger:  r.ledger,
		Spaces:  r.spaces.Total,
		Gates:   file.gates,
	}
	b := &backup{path: file.path}
	err = streamToFile(file.path, 0o600, func(w io.Writer) error { // only the user may read the plates
		reason, err := file.write(w, head, r)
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
	if r.err != nil {
		return nil, r.err
	}
	if errors.Is(err, errDoubtful) {
		return nil, lot.Refuse(lot.Unreachable, "cannot save the lot in %q: this node %s, "+
			"so it won't replace a saved lot; choose a new file", file.name, file.doubt)
	}
	if err != nil {
		return nil, lot.Refuse(lot.Refused, "cannot save the lot in %q: %v", file.name, err)
	}
	return r, nil
}

// write streams the lot to w, and returns the decision of a [saveGuard]. On error, the output must be discarded.
func (f lotFile) write(w io.Writer, head lotfile.Lot, r *readingStream) (backupReason string, err error) {
	guard, err := f.newGuard(head)
	if err != nil {
		return "", err
	}
	vehicles := func(yield func(lot.Vehicle) bool) {
		for v := range r.vehicles {
			guard.observe(v)
			if !yield(v) {
				return
			}
		}
	}
	writeErr := head.Write(w, vehicles, lotfile.MaxSize)
	if err := cmp.Or(writeErr, r.err); err != nil {
		return "", err
	}
	return guard.decide()
}
