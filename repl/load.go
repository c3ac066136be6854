package repl

import (
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"os"
	"strconv"
	"strings"

	"parking/lot"
	"parking/repl/lotfile"
	"parking/repl/safefile"
	"parking/repl/spelling"
)

// inlineFilePrefix marks an argument of "load" as the file's contents, gzipped and base64-encoded, rather than its name.
// The terminal sends the contents because the node may not have access to the file. The two may run different versions,
// so the prefix must never change.
const inlineFilePrefix = "gzip:"

// placeholderFileName stands in for the file's name in the node's errors, until the terminal substitutes the real one.
// Terminals of every version expect it, quoted, at the start of the message.
const placeholderFileName = "the file"

// sendSavedLot is the terminal side of "load". It only checks the file's size and type; the node validates the contents.
func sendSavedLot(c *call) (answer, error) {
	s := c.shell
	name := c.Args[0]
	path, err := s.savedLotPath(name, c.lastArgQuoted)
	if err != nil {
		return answer{}, lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, safefile.Cause(err))
	}
	// Fall back from SaveDir to the current directory.
	if _, statErr := os.Stat(path); statErr != nil && s.SaveDir != "" {
		path = name
	}
	path = s.locate(path)
	switch info, err := os.Stat(path); {
	case err != nil: // reported by OpenText below
	case info.IsDir():
		return answer{}, lot.Refuse(lot.Usage, `%q is a directory; name a file that "save" has written`, name)
	case info.Size() > lotfile.MaxSize:
		return answer{}, lotfile.TooLarge(name)
	}
	f, err := OpenText("the lot", name, path, false)
	if err != nil {
		return answer{}, err
	}
	defer f.Close()
	content := func() io.Reader { return io.NewSectionReader(f, 0, lotfile.MaxSize+1) }
	if !lotfile.Recognize(spelling.DecodeText(content())) {
		_, err := lotfile.Read(name, content()) // only to get a specific error
		return answer{}, err
	}
	var b strings.Builder
	b.WriteString("load " + inlineFilePrefix)
	encoder := base64.NewEncoder(base64.RawStdEncoding, &b)
	compressor, _ := gzip.NewWriterLevel(encoder, gzip.BestSpeed) // fails only for an invalid level
	hash := sha256.New()
	_, err = io.Copy(io.MultiWriter(compressor, hash), content())
	if err := cmp.Or(err, compressor.Close(), encoder.Close()); err != nil {
		return answer{}, lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, safefile.Cause(err))
	}
	target, err := c.queryVersion()
	if err == nil {
		err = s.Session.Exec(c.ctx, Parse(b.String()), s.Options, s.Out, s.Remarks)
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

// loadLot is the node side of "load". It adds the file's vehicles to those already parked.
func loadLot(c *call) (answer, error) {
	encoded, isContent := strings.CutPrefix(c.Args[0], inlineFilePrefix)
	if !isContent {
		return answer{}, lot.Refuse(lot.Usage,
			`"load" reads a file, which only a prompt in a terminal can do; type "parking attach %s" there`, c.node.Name())
	}
	decompressor, err := gzip.NewReader(base64.NewDecoder(base64.RawStdEncoding, strings.NewReader(encoded)))
	if err != nil {
		return answer{}, lot.Refuse(lot.Usage, "the terminal has sent a damaged file: %v", err)
	}
	saved, err := lotfile.Read(placeholderFileName, decompressor)
	if err != nil {
		return answer{}, err
	}
	isParked := func(plate string) bool {
		_, in := c.node.Vehicle(lot.Plate(plate))
		return in
	}
	vehicles := lotfile.Normalize(saved.Vehicles, isParked)
	r, err := c.node.Load(c.ctx, vehicles, saved.Spaces, saved.Gates)
	if err != nil {
		return answer{}, err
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
