package repl

import (
	"cmp"
	"io"
	"sync"
	"time"

	"parking/lot"
	"parking/repl/lotfile"
)

// saveReading pipes the node's copy of the lot to store, without buffering it. store gets a function that writes the saved
// lot, and a version whose changes that lot has. The returned stream has been consumed, but still holds the header fields and
// the count. If the copy is empty, a non-nil noMajority is returned instead.
func (c *call) saveReading(noMajority error, store func(write func(io.Writer) error, ours nodeVersion) error) (*readingStream, error) {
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
	if noMajority != nil && r.isEmpty() {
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
	err = store(func(w io.Writer) error { return head.Write(w, r.vehicles, lotfile.MaxSize) }, before)
	return r, cmp.Or(r.err, err)
}

// WriteLot writes n's own copy as a saved lot, even after n has stopped. It leaves out the time and the version, so equal copies
// yield the same bytes. Write errors are left for the caller to detect.
func WriteLot(w io.Writer, n Node) error {
	r := n.Read()
	vehicles := func(yield func(lot.Vehicle, error) bool) {
		for v := range r.Vehicles("") {
			if !yield(v, nil) {
				return
			}
		}
	}
	return lotfile.Lot{Ledger: r.Ledger, Spaces: r.Spaces.Total, Gates: n.Gates()}.Write(w, vehicles, lotfile.MaxSize)
}
