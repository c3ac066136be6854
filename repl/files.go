package repl

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"parking/lot"
	"parking/repl/safefile"
)

// streamName is the file name that makes "save" write to standard output, and "load" read standard input.
const streamName = "-"

// expandHome expands ~ in a file argument. As in a Unix shell, quoting suppresses the expansion.
func (s *Shell) expandHome(name string, isQuoted bool) (string, error) {
	if s.Expand == nil || isQuoted {
		return name, nil
	}
	return s.Expand(name)
}

// locate returns path, unless the file is missing and one of the fallback directories has it.
func (s *Shell) locate(path string) string {
	if _, err := os.Stat(path); err == nil || filepath.IsAbs(path) {
		return path
	}
	for _, dir := range s.FallbackDirs {
		candidate := filepath.Join(dir, path)
		if _, err := os.Stat(candidate); err == nil {
			return candidate
		}
	}
	return path
}

// OpenText opens path for reading. Its errors are user-facing, and mention the expected content and the name as typed.
// Pipes and other special files can block, so they are rejected unless canWait is set.
func OpenText(content, name, path string, canWait bool) (*os.File, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case info.IsDir():
		err = syscall.EISDIR
	case !canWait && !info.Mode().IsRegular():
		err = errors.New("it is not a regular file")
	}
	var f *os.File
	if err == nil {
		f, err = os.Open(path)
	}
	if err != nil {
		return nil, lot.Refuse(lot.Usage, "cannot read %s in %q: %v", content, name, safefile.Cause(err))
	}
	return f, nil
}

// openPipe is OpenText for a named pipe. It waits until the pipe has a writer or ctx is done.
func openPipe(ctx context.Context, content, name, path string) (*os.File, error) {
	opened := make(chan struct{})
	defer close(opened)
	stop := context.AfterFunc(ctx, func() {
		if writer, err := os.OpenFile(path, os.O_RDWR, 0); err == nil { // nothing else ends the wait
			<-opened
			_ = writer.Close()
		}
	})
	defer stop()
	return OpenText(content, name, path, true)
}

// IsStdin reports whether path leads to standard input, as /dev/stdin does.
func IsStdin(path string) bool {
	in, _ := os.Stdin.Stat()
	file, _ := os.Stat(path)
	return os.SameFile(in, file)
}
