package repl

import (
	"context"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"strconv"
	"strings"

	"parking/lot"
	"parking/node/wait"
	"parking/repl/lotfile"
	"parking/repl/safefile"
)

// placeholderFileName stands in for the file's name in the node's errors, until the terminal substitutes the real one.
// Terminals of every version expect it, quoted, at the start of the message.
const placeholderFileName = "the file"

// sendSavedLot is the terminal side of "load".
func sendSavedLot(c *call) (answer, error) {
	s := c.shell
	name := c.Args[0]
	var line strings.Builder
	hash := sha256.New()
	open, err := c.savedLotSource(name)
	if err != nil {
		return answer{}, err
	}
	err = wait.Abandon(c.ctx, 0, func() error { // a pipe may block forever
		f, err := open()
		if err != nil {
			return err
		}
		defer f.Close()
		stop := context.AfterFunc(c.ctx, func() { _ = f.Close() }) // so that it can't take input from a later command
		defer stop()
		return writeLoadLine(&line, name, io.TeeReader(f, hash))
	})
	if c.ctx.Err() != nil {
		return answer{}, interruptedError(c.ctx)
	}
	if err != nil {
		return answer{}, err
	}
	target, err := c.queryVersion()
	if err == nil {
		err = s.Session.Exec(c.ctx, Parse(line.String()), s.Options, s.Out, s.Remarks)
	}
	if err == nil {
		s.loaded = append(s.loaded, loadedFile{lotfile.Hash(hash.Sum(nil)), target.Incarnation})
	}
	if lot.CodeOf(err) == lot.Usage {
		if problem, isAboutFile := strings.CutPrefix(err.Error(), strconv.Quote(placeholderFileName)); isAboutFile {
			err = lot.Refuse(lot.Usage, "%q%s", name, problem)
		}
	}
	return answer{}, err
}

// savedLotSource returns a function that opens what "load" is to read: a file, a pipe or standard input.
func (c *call) savedLotSource(name string) (open func() (io.ReadCloser, error), err error) {
	s := c.shell
	if name == streamName {
		return s.stdinSource(name)
	}
	path, err := s.savedLotPath(name, c.lastArgQuoted())
	if err != nil {
		return nil, lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, safefile.Cause(err))
	}
	// Fall back from SaveDir to the current directory.
	if _, statErr := os.Stat(path); statErr != nil && s.SaveDir != "" {
		path = name
	}
	path = s.locate(path)
	switch info, err := os.Stat(path); {
	case err != nil: // reported by OpenText
	case info.IsDir():
		return nil, lot.Refuse(lot.Usage, `%q is a directory; name a file that "save" has written`, name)
	case info.Size() > lotfile.MaxSize:
		return nil, lotfile.TooLarge(name)
	case !info.Mode().IsRegular() && IsStdin(path): // opening a named pipe again would wait for another writer
		return s.stdinSource(name)
	case info.Mode()&fs.ModeNamedPipe != 0:
		return func() (io.ReadCloser, error) { return openPipe(c.ctx, "the lot", name, path) }, nil
	}
	return func() (io.ReadCloser, error) { return OpenText("the lot", name, path, false) }, nil
}

func (s *Shell) stdinSource(name string) (open func() (io.ReadCloser, error), err error) {
	if s.Stdin == nil {
		return nil, lot.Refuse(lot.Usage, `"load %s" needs standard input, but the commands come from there; `+
			`name a file, or run: parking attach %s -c 'load -' < FILE`, name, s.Name)
	}
	return func() (io.ReadCloser, error) { return io.NopCloser(s.Stdin), nil }, nil
}

var loadCommand = &Command{
	Name:    "load",
	Args:    "FILE",
	Help:    "restore a saved lot",
	Example: "load lot.json",
	More: `"load" does not change vehicles that are in the lot already. The others come back with the gate, the node and ` +
		"the time of each entry.",
	group:         manageLot,
	minArgs:       1,
	maxArgs:       1,
	run:           loadLot,
	runAtTerminal: sendSavedLot,
}

// largeLoad is the number of vehicles above which "load" collects its garbage at once. It leaves three times the lot's own size
// behind, and the heap would otherwise keep growing while the other nodes fetch the lot.
const largeLoad = 200_000

// loadLot is the node side of "load". It adds the file's vehicles to those already parked.
func loadLot(c *call) (answer, error) {
	encoded, isContent := strings.CutPrefix(c.Args[0], inlineFilePrefix)
	if !isContent {
		return answer{}, lot.Refuse(lot.Usage,
			`"load" reads a file, which only a prompt in a terminal can do; type "parking attach %s" there`, c.node.Name())
	}
	saved, err := readInlineLot(placeholderFileName, encoded)
	if err != nil {
		return answer{}, err
	}
	isParked := func(plate string) bool {
		_, in := c.node.Vehicle(lot.Plate(plate))
		return in
	}
	lotfile.Normalize(saved.Vehicles, isParked)
	r, err := c.node.Load(c.ctx, saved.Vehicles, saved.Spaces, saved.Gates)
	if err != nil {
		return answer{}, err
	}
	if r.Loaded > largeLoad {
		debug.FreeOSMemory()
	}
	if r.Dropped > 0 {
		c.printRemark("note: the ledger raft keeps only one entry of each vehicle; conflicting entries left out: %d", r.Dropped)
	}
	c.warnIfOver(r.Spaces)
	text := Count(r.Loaded, "vehicle") + " loaded"
	if r.Present > 0 {
		text += ", " + Count(r.Present, "vehicle") + " already in the lot"
	}
	fields := object{{"loaded", r.Loaded}, {"present", r.Present}, {"left_out", r.Dropped}}
	return c.answerWith(fields, nil, "%s; %s", text, describeFreeSpaces(r.Spaces))
}
