package repl

import (
	"cmp"
	"io"
	"sync"
	"time"

	"parking/lot"
	"parking/repl/lotfile"
	"parking/repl/safefile"
)

// saveReading pipes the node's copy of the lot into file, without buffering it. The file is replaced only on success. The
// returned stream has been consumed, but still holds the header fields and the count. If the copy is empty, a non-nil
// noMajority is returned instead.
func (c *call) saveReading(file lotFile, noMajority error) (*readingStream, error) {
	var gates struct{ Gates []struct{} }
	if err := c.query("gates", &gates); err != nil {
		return nil, err
	}
	// "read" doesn't report its version, so bracket its snapshot. The old file is compared with the lower bound, and the new
	// one gets the upper bound. Either way, a change that arrives in between can only cause a spare backup.
	before, err := c.queryVersion()
	if err != nil {
		return nil, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	document, out := io.Pipe()
	defer document.Close() // unblocks the writer, so it must run before Wait
	running.Go(func() {
		err := c.shell.Session.Exec(c.ctx, Parse("read "+staleOption), Options{Format: JSON}, out, io.Discard)
		out.CloseWithError(err)
	})
	r, err := openReading(document)
	if err != nil {
		return nil, err
	}
	if noMajority != nil && !r.hasVehicle() {
		return nil, noMajority
	}
	after, err := c.queryVersion()
	if err != nil {
		return nil, err
	}

	head := lotfile.Lot{
		Saved:    time.Now().UTC().Truncate(time.Second),
		Ledger:   r.ledger,
		Coverage: after.coverage(),
		Spaces:   r.spaces.Total,
		Gates:    len(gates.Gates),
	}
	write := func(w io.Writer) error {
		err := head.Write(w, r.vehicles, lotfile.MaxSize)
		return cmp.Or(err, r.err)
	}
	whyKeep := func() string { return c.whyKeep(file, before) }
	note, err := safefile.StreamWithBackup(file.name, file.path, 0o600, write, whyKeep) // only the user may read the plates
	if note != "" {
		c.printRemark("%s", note)
	}
	switch {
	case r.err != nil:
		return nil, r.err
	case err != nil:
		return nil, lot.Refuse(lot.Refused, "cannot save the lot in %q: %v", file.name, err)
	}
	return r, nil
}

// WriteLot writes n's own copy as a saved lot, even after n has stopped. It leaves out the time and the version, so equal copies
// yield the same bytes. Write errors are left for the caller to detect.
func WriteLot(w io.Writer, n Node) error {
	r := n.Read()
	vehicles := func(yield func(lot.Vehicle) bool) {
		for v := range r.Vehicles("") {
			if !yield(vehicleDocument(v)) {
				return
			}
		}
	}
	return lotfile.Lot{Ledger: r.Ledger, Spaces: r.Spaces.Total, Gates: n.Gates()}.Write(w, vehicles, lotfile.MaxSize)
}
