package repl

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"parking/lot"
	"parking/repl/spelling"
)

// maxSourceDepth stops runaway recursion, as when a file sources itself.
const maxSourceDepth = 8

var sourceCommand = &Command{
	Name:          "source",
	Args:          "FILE",
	Help:          "run commands from a file",
	Example:       "source commands.txt",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       1,
	runAtTerminal: sourceFile,
}

func sourceFile(c *call) (answer, error) {
	s := c.shell
	name := c.Args[0]
	if s.sourceDepth == maxSourceDepth {
		return answer{}, lot.Refuse(lot.Usage, "%s: files source files more than %d deep", name, maxSourceDepth)
	}
	path, err := s.expandHome(name, c.lastArgQuoted())
	if err != nil {
		return answer{}, lot.Refuse(lot.Usage, "cannot read the commands in %q: %v", name, err)
	}
	f, err := OpenText("the commands", name, s.locate(path), false)
	if err != nil {
		return answer{}, err
	}
	defer f.Close()
	s.sourceDepth++
	defer func() { s.sourceDepth-- }()
	endScope := s.scopeVisits() // a bare "gary>" lasts only to the end of the file
	defer endScope()
	return answer{}, s.Run(c.ctx, name, f)
}

// A LineError annotates an error with its position in a script.
type LineError struct {
	Source string
	Line   int
	Err    error
}

func (e *LineError) Error() string { return fmt.Sprintf("%s:%d: %s", e.Source, e.Line, Plain(e.Err)) }

// Unwrap returns the underlying error.
func (e *LineError) Unwrap() error { return e.Err }

// Run executes lines from r as they arrive, until EOF or the first error. Failures are wrapped in a [*LineError] that
// names source, but [ErrQuit] and [ErrDie] are returned as is. Cancelling ctx doesn't interrupt a read, so close r too.
func (s *Shell) Run(ctx context.Context, source string, r io.Reader) error {
	lines := scanLines(r)
	n := 1
	for ; lines.Scan(); n++ {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		err := s.Exec(ctx, lines.Text())
		switch {
		case errors.Is(err, ErrQuit), errors.Is(err, ErrDie):
			return err
		case err != nil:
			return &LineError{source, n, err}
		}
	}
	err := lines.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		err = lot.Refuse(lot.Usage, "the line has more than %d bytes", maxLine)
	}
	if err != nil {
		err = &LineError{source, n, err}
	}
	return err
}

// AwaitCommand reads r until it finds a line that is neither blank nor a comment, and reports whether there was one. replay
// yields all of r, including what has been read.
func AwaitCommand(r io.Reader) (replay io.Reader, found bool) {
	var read bytes.Buffer
	lines := scanLines(io.TeeReader(r, &read))
	for !found && lines.Scan() {
		line := Parse(lines.Text())
		found = line.Command != nil || line.Err != nil
	}
	return io.MultiReader(&read, r), found
}

// scanLines splits r at LF, CR or CRLF, without waiting to see whether an LF follows a CR. It rejects invalid UTF-8,
// except in comments.
func scanLines(r io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(spelling.DecodeText(r))
	lines.Buffer(nil, maxLine+2) // room for the longest line and for \r\n
	afterCR := false             // the previous line ended in \r, so skip a leading \n
	lines.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		begin := 0
		if afterCR && len(data) > 0 && data[0] == '\n' {
			begin = 1
		}
		length := bytes.IndexAny(data[begin:], "\r\n")
		switch {
		case length >= 0:
			advance = begin + length + 1
			afterCR = data[advance-1] == '\r'
			line = data[begin : advance-1]
		case atEOF && len(data) > begin:
			advance = len(data)
			line = data[begin:]
		default:
			return 0, nil, nil // request more data
		}
		command, _, _ := bytes.Cut(line, []byte("#"))
		return advance, line, spelling.CheckText(command)
	})
	return lines
}
